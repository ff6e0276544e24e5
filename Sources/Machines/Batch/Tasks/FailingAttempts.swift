package import Clockwork
package import JSON

/// A batch's recent failed attempts whose tasks are retried. No result shows them yet.
package struct FailingAttempts: Sendable {
  private static let window: Duration = .seconds(60)

  /// Two overlapping windows, half a window apart. The older one is reported, so the counts never drop to zero.
  private var older = ErrorGroups()
  private var newer = ErrorGroups()
  private var newerSince = Instant.zero
  private var lastAt: Instant?

  package init() {}

  package mutating func add(_ error: JSONValue, of index: Int, on node: String, at time: Timestamp, now: Instant)
    -> ErrorSource
  {
    if now - newerSince >= Self.window / 2 {
      (older, newer, newerSince) = (now - newerSince < Self.window ? newer : ErrorGroups(), ErrorGroups(), now)
    }
    lastAt = now
    newer.add(error, of: index, on: node, at: time)
    return older.add(error, of: index, on: node, at: time)
  }

  /// Nil if no attempt has failed for a minute.
  ///
  /// - Parameter isBackingOff: tasks still wait because of them, so they are reported however old they are.
  package func groups(at now: Instant, isBackingOff: Bool) -> ErrorGroups? {
    lastAt.flatMap { isBackingOff || now - $0 < Self.window ? older : nil }
  }
}
