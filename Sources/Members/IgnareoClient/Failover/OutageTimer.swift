import Clockwork

/// Limits how long requests wait for an active coordinator. Requests that share a timer wait for one `timeout`
/// together, instead of one each.
///
/// Guarded by: the thread of the client's loop.
package final class OutageTimer: @unchecked Sendable {
  package static let defaultTimeout = Duration.seconds(60)

  package let timeout: Duration
  /// Called when requests begin to wait, with the reason.
  package var onWait: (ClientError) -> Void = { _ in }
  /// When the current outage began.
  private var start: Instant?

  package init(timeout: Duration = defaultTimeout) { self.timeout = timeout }

  /// Records that no coordinator served a request.
  ///
  /// - Returns: when the outage began.
  func recordOutage(_ cause: ClientError, at now: Instant) -> Instant {
    if let start { return start }
    start = now
    if timeout > .zero { onWait(cause) }
    return now
  }

  func endOutage() { start = nil }
}
