/// The API endpoint to which an input file is uploaded.
enum UploadTarget {
  /// A new batch.
  case batches
  /// The batch of a schedule.
  case schedule(SchedulePlan)
  /// An existing open batch.
  case tasks(batch: String)
  case queue(String)
  /// A pool: a named collection of items (values) from which batches build tasks.
  case items(pool: String)

  var path: String {
    switch self {
    case .batches: "/batches"
    case .schedule(let schedule): schedule.path
    case .tasks(let batch): "/batches/\(batch)/tasks"
    case .queue(let name): "/queues/\(name)/tasks"
    case .items(let pool): "/pools/\(pool)/items"
    }
  }

  /// Whether the uploaded lines are complete tasks that can be validated on their own. An existing batch or queue adds
  /// its own defaults, and pool items are not tasks.
  var takesCompleteTasks: Bool {
    switch self {
    case .batches, .schedule: true
    case .tasks, .queue, .items: false
    }
  }

  var schedule: SchedulePlan? { if case .schedule(let schedule) = self { schedule } else { nil } }

  /// Returns a task as it is validated: for a schedule, with a time instead of `{{$tick}}`.
  func sample(of task: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    schedule == nil ? task : SampleTick.inserted(into: task)
  }

  /// Returns a task as it is sent, and shown to the user.
  func original(of task: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    schedule == nil ? task : SampleTick.removed(from: task)
  }
}
