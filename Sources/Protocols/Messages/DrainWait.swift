package import Clockwork
package import JSON

/// The tasks that a draining node still waits for: `drain_wait` in `GET /status` and `GET /nodes`.
package struct DrainWait: Equatable, Sendable {
  package static let name = "drain_wait"

  package let tasks: Int
  /// When the wait ends at the latest, by the node's clock. A flow that begins a write can postpone it.
  package let until: Timestamp

  package init(tasks: Int, until: Timestamp) {
    self.tasks = tasks
    self.until = until
  }

  package init?(_ json: JSONValue?) {
    guard let tasks = json?["tasks"]?.int, let until = json?["until"]?.string.flatMap(Timestamp.init(rfc3339:))
    else { return nil }
    self.init(tasks: max(0, min(tasks, 1 << 32)), until: until)
  }

  package func write(into object: inout JSONWriter) {
    object.object(Self.name) {
      $0.member("tasks", tasks)
      $0.member("until", until.rfc3339)
    }
  }

  /// Selects the waits that a log or a terminal shows: the first one, and then a change every few seconds.
  package struct Throttle: Sendable {
    private static let interval = Duration.seconds(10)
    /// `until` is computed again for each report, so it varies slightly.
    private static let tolerance = Duration.seconds(2)

    private var shown: (wait: DrainWait, at: Instant)?

    package init() {}

    package mutating func admits(_ wait: DrainWait, at now: Instant) -> Bool {
      if let shown {
        let hasChanged = wait.tasks != shown.wait.tasks || shown.wait.until.duration(to: wait.until) > Self.tolerance
        guard hasChanged, now - shown.at >= Self.interval else { return false }
      }
      shown = (wait, now)
      return true
    }
  }
}
