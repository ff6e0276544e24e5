import HTTP
import JSON

/// The API endpoint to which an input file is uploaded.
enum UploadTarget: Equatable {
  /// A new batch. An open batch accepts more tasks later, and may start empty.
  ///
  /// - Parameters:
  ///   - resultsTo: the pool that receives the values of successful tasks.
  ///   - limit: the `limit` object that applies to each host.
  ///   - stopAfter: the number of consecutive 401, 402 or 403 responses that pauses the batch.
  ///   - inherit: the id of the batch whose deduplication keys and context the new batch starts with.
  ///   - hasLinks: whether the body also lists the earlier tasks that the new ones retry.
  case batches(
    isOpen: Bool, resultsTo: String? = nil, limit: JSONValue? = nil, stopAfter: Int? = nil, inherit: String? = nil,
    hasLinks: Bool = false)
  /// An existing open batch.
  case tasks(batch: String)
  case queue(String)
  /// A pool: a named collection of items (values) from which batches build tasks. `reuse` is the number of tasks that
  /// may hold a reusable item at once, or nil if each item is used only once.
  case items(pool: String, reuse: Int?)

  var path: String {
    switch self {
    case .batches: "/batches"
    case .tasks(let batch): "/batches/\(batch)/tasks"
    case .queue(let name): "/queues/\(name)/tasks"
    case .items(let pool, _): "/pools/\(pool)/items"
    }
  }

  /// The query parameters, other than `name`.
  var parameters: [String] {
    switch self {
    case .batches(let isOpen, let pool, let limit, let stopAfter, let inherit, let hasLinks):
      [
        isOpen ? "open=true" : nil, pool.map { "results_to=\(PercentEncoding.encoded($0))" },
        // The rate-limit key "@host" applies the limit to each host separately.
        limit.map { "key=%40host&limit=\(PercentEncoding.encoded($0.text))" }, stopAfter.map { "stop_after=\($0)" },
        inherit.map { "inherit=\($0)" }, hasLinks ? "retries=true" : nil,
      ].compactMap(\.self)
    case .tasks, .queue: []
    case .items(_, let reuse): reuse.map { ["reuse=\($0)"] } ?? []
    }
  }

  func pathAndQuery(name: String?) -> String {
    let all = parameters + (name.map { ["name=\(PercentEncoding.encoded($0))"] } ?? [])
    return path + (all.isEmpty ? "" : "?" + all.joined(separator: "&"))
  }

  var mayBeEmpty: Bool { if case .batches(isOpen: true, _, _, _, _, _) = self { true } else { false } }

  /// Whether the uploaded lines are complete tasks that can be validated on their own. An existing batch or queue adds
  /// its own defaults, and pool items are not tasks.
  var takesCompleteTasks: Bool { if case .batches = self { true } else { false } }
}
