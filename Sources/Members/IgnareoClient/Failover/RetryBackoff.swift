import Clockwork
import Loop

/// Exponential backoff with a deadline. Used to retry a request while the coordinator is unavailable or is still
/// processing an earlier attempt of the same submission.
struct RetryBackoff: Sendable {
  private static let maxDelay = Duration.seconds(1)

  private let loop: EventLoop
  private let deadline: Instant
  private var nextDelay: Duration

  /// - Parameter initialDelay: the delay before the first retry.
  init(
    _ client: CoordinatorClient, initialDelay: Duration = .milliseconds(100), since start: Instant = MonotonicClock.now
  ) {
    loop = client.loop
    nextDelay = initialDelay
    deadline = start + client.outages.timeout
  }

  /// Sleeps before the next attempt.
  /// - Throws: `failure`, if the deadline has passed or the Swift task is already cancelled.
  mutating func wait(after failure: ClientError) async throws(ClientError) {
    guard MonotonicClock.now < deadline, !Task.isCancelled else { throw failure }
    try await pause()
  }

  /// Sleeps without checking the deadline, and doubles the next delay up to `maxDelay`.
  mutating func pause() async throws(ClientError) {
    do {
      try await loop.sleep(for: nextDelay)
    } catch {
      throw .cancelled
    }
    nextDelay = min(nextDelay * 2, Self.maxDelay)
  }
}
