package import JSON

/// The state and the task counts in a batch's document, such as the response to `GET /batches/{id}`.
package struct BatchCounts: Equatable, Sendable {
  package private(set) var id = ""
  package let state: String
  package var total = 0
  package var ok = 0
  package var error = 0
  package var cancelled = 0
  /// The number of tasks whose outcome is unknown: they may or may not have run.
  package var unknown = 0
  package var running = 0
  package var queued = 0

  package init(state: String) { self.state = state }

  /// Returns nil unless `json` is an object with an `id` and a `state`. A missing count is zero.
  package init?(_ json: JSONValue) {
    guard let id = json["id"]?.string, let state = json["state"]?.string else { return nil }
    func count(_ key: String) -> Int { json[key]?.int ?? 0 }
    self.id = id
    self.state = state
    total = count("total")
    ok = count("ok")
    error = count("error")
    cancelled = count("cancelled")
    unknown = count("unknown")
    running = count("running")
    queued = count("queued")
  }

  /// Whether the batch has ended. A cancelled batch ends only when none of its tasks is running or queued.
  package var hasEnded: Bool { state != "running" && running == 0 && queued == 0 }
  /// The number of tasks that have a result.
  package var done: Int { ok + notOK }
  /// The number of tasks that ended without success.
  package var notOK: Int { error + cancelled + unknown }
}
