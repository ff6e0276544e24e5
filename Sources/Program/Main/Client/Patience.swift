import Clockwork
import Loop

/// Exponential backoff with a deadline. Used to retry a request while the coordinator is unavailable or is still
/// processing an earlier attempt of the same submission.
struct Patience: Sendable {
  /// The default time for which a command keeps retrying.
  static let limit = Duration.seconds(60)
  private static let longestPause = Duration.seconds(1)

  private let loop: EventLoop
  private let deadline: Instant
  private var next: Duration

  /// - Parameter first: the delay before the first retry.
  init(_ client: ClusterClient, first: Duration = .milliseconds(100), since start: Instant = MonotonicClock.now) {
    (loop, next, deadline) = (client.loop, first, start + client.group.patience)
  }

  /// Sleeps before the next attempt.
  /// - Throws: `failure`, if the deadline has passed or the command is already cancelled.
  mutating func wait(after failure: Failure) async throws(Failure) {
    guard MonotonicClock.now < deadline, !Task.isCancelled else { throw failure }
    try await pause()
  }

  /// Sleeps without checking the deadline, and doubles the next delay up to `longestPause`.
  mutating func pause() async throws(Failure) {
    do {
      try await loop.sleep(for: next)
    } catch {
      throw Failure("interrupted", status: .interrupted)
    }
    next = min(next * 2, Self.longestPause)
  }
}
