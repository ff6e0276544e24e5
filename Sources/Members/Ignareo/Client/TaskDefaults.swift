internal import Clockwork
internal import HTTP
internal import JSON
internal import Messages

/// The task fields that a request sets for all of its tasks. A task's own value takes precedence.
struct TaskDefaults {
  var attempts: Int?
  var timeout: Duration?
  var priority: Int?
  /// In the syntax of `--limit`.
  var limit: String?
  var key: String?

  /// Returns `path` with these fields, and a batch's `name`, as its query.
  func appended(to path: String, name: String? = nil) throws(ClusterError) -> String {
    let limit = try limitJSON
    let parameters: KeyValuePairs = [
      "name": name, "attempts": attempts?.description, "timeout_s": timeout?.inSeconds.description,
      "priority": priority?.description, "limit": limit?.text, "key": key ?? limit.map { _ in "@host" },
    ]
    let query = parameters.compactMap { name, value in value.map { "\(name)=\(PercentEncoding.encoded($0))" } }
    return query.isEmpty ? path : "\(path)?\(query.joined(separator: "&"))"
  }

  private var limitJSON: JSONValue? {
    get throws(ClusterError) {
      guard let text = limit else { return nil }
      let limit: TaskLimit
      do { limit = try TaskLimit(parsing: text) } catch {
        throw ClusterError(.invalidInput, "limit: \(error.message(quoting: text))")
      }
      return limit == TaskLimit() ? nil : .object { limit.write(into: &$0) }
    }
  }
}
