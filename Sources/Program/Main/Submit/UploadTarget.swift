import HTTP
import JSON

/// Where a file goes.
enum UploadTarget: Equatable {
  /// A batch of its own; an open one may begin with nothing.
  ///
  /// - Parameter limit: the `limit` object for each host.
  case batches(
    isOpen: Bool, resultsTo: String? = nil, limit: JSONValue? = nil, stopAfter: Int? = nil, inherit: String? = nil,
    hasLinks: Bool = false)
  /// An open batch.
  case tasks(batch: String)
  case queue(String)
  /// A pool; so many tasks at a time may hold an item that is put back, and nil is for items that are used once.
  case items(pool: String, reuse: Int?)

  var path: String {
    switch self {
    case .batches: "/batches"
    case .tasks(let batch): "/batches/\(batch)/tasks"
    case .queue(let name): "/queues/\(name)/tasks"
    case .items(let pool, _): "/pools/\(pool)/items"
    }
  }

  /// What stands in the query beside a name.
  var parameters: [String] {
    switch self {
    case .batches(let isOpen, let pool, let limit, let stopAfter, let inherit, let hasLinks):
      [
        isOpen ? "open=true" : nil, pool.map { "results_to=\(PercentEncoding.encoded($0))" },
        limit.map { "key=%40host&limit=\(PercentEncoding.encoded($0.text))" }, stopAfter.map { "stop_after=\($0)" },
        inherit.map { "inherit=\($0)" }, hasLinks ? "retries=true" : nil,
      ].compactMap(\.self)
    case .tasks, .queue: []
    case .items(_, let reuse): reuse.map { ["reuse=\($0)"] } ?? []
    }
  }

  func address(name: String?) -> String {
    let all = parameters + (name.map { ["name=\(PercentEncoding.encoded($0))"] } ?? [])
    return path + (all.isEmpty ? "" : "?" + all.joined(separator: "&"))
  }

  var mayBeEmpty: Bool { if case .batches(isOpen: true, _, _, _, _, _) = self { true } else { false } }

  /// An open batch has defaults of its own, and items are no tasks.
  var takesWholeTasks: Bool { if case .batches = self { true } else { false } }
}
