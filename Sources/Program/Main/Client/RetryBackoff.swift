import Clockwork
import Loop

/// Exponential backoff with a deadline. Used to retry a request while the coordinator is unavailable or is still
/// processing an earlier attempt of the same submission.
struct RetryBackoff: Sendable {
  /// The default time for which a command keeps retrying.
  static let defaultTimeout = Duration.seconds(60)
  private static let maxDelay = Duration.seconds(1)

  private let loop: EventLoop
  private let deadline: Instant
  private var nextDelay: Duration

  /// - Parameter initialDelay: the delay before the first retry.
  init(_ client: ClusterClient, initialDelay: Duration = .milliseconds(100), since start: Instant = MonotonicClock.now)
  {
    loop = client.loop
    nextDelay = initialDelay
    deadline = start + client.group.failoverTimeout
  }

  /// Sleeps before the next attempt.
  /// - Throws: `failure`, if the deadline has passed or the command is already cancelled.
  mutating func wait(after failure: Failure) async throws(Failure) {
    guard MonotonicClock.now < deadline, !Task.isCancelled else { throw failure }
    try await pause()
  }

  /// Sleeps without checking the deadline, and doubles the next delay up to `maxDelay`.
  mutating func pause() async throws(Failure) {
    do {
      try await loop.sleep(for: nextDelay)
    } catch {
      throw Failure("interrupted", status: .interrupted)
    }
    nextDelay = min(nextDelay * 2, Self.maxDelay)
  }
}
