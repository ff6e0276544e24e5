package import Clockwork
package import JSON

/// The errors of a batch's recent failed attempts whose tasks will be retried. These errors do not appear in any result
/// yet.
package struct FailingAttempts: Sendable {
  private static let window: Duration = .seconds(60)

  /// Two overlapping time windows that start half a window apart. The older one is reported, so that the counts do not
  /// drop to zero when the windows rotate.
  private var older = ErrorGroups()
  private var newer = ErrorGroups()
  private var newerSince = Instant.zero
  private var lastFailureAt: Instant?

  package init() {}

  package mutating func add(_ error: JSONValue, of index: Int, on node: String, at time: Timestamp, now: Instant)
    -> ErrorSource
  {
    if now - newerSince >= Self.window / 2 {
      older = now - newerSince < Self.window ? newer : ErrorGroups()
      newer = ErrorGroups()
      newerSince = now
    }
    lastFailureAt = now
    newer.add(error, of: index, on: node, at: time)
    return older.add(error, of: index, on: node, at: time)
  }

  /// Returns the recent errors, or nil if no attempt has failed in the last minute.
  ///
  /// - Parameter isBackingOff: whether tasks are still in backoff after these failures. If so, the errors are returned
  ///   regardless of their age.
  package func groups(at now: Instant, isBackingOff: Bool) -> ErrorGroups? {
    lastFailureAt.flatMap { isBackingOff || now - $0 < Self.window ? older : nil }
  }
}
