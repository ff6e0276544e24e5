/// The API endpoint to which an input file is uploaded.
enum UploadTarget: Equatable {
  /// A new batch.
  case batches
  /// An existing open batch.
  case tasks(batch: String)
  case queue(String)
  /// A pool: a named collection of items (values) from which batches build tasks.
  case items(pool: String)

  var path: String {
    switch self {
    case .batches: "/batches"
    case .tasks(let batch): "/batches/\(batch)/tasks"
    case .queue(let name): "/queues/\(name)/tasks"
    case .items(let pool): "/pools/\(pool)/items"
    }
  }

  /// Whether the uploaded lines are complete tasks that can be validated on their own. An existing batch or queue adds
  /// its own defaults, and pool items are not tasks.
  var takesCompleteTasks: Bool { self == .batches }
}
