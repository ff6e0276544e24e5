import Clockwork
import Loop

/// Backoff with a deadline, for a coordinator that is unavailable or busy with the same submission.
struct Patience: Sendable {
  static let limit = Duration.seconds(60)
  private static let longestPause = Duration.seconds(1)

  private let loop: EventLoop
  private let deadline: Instant
  private var next: Duration

  /// - Parameter first: the first pause.
  init(_ client: ClusterClient, first: Duration = .milliseconds(100), since start: Instant = MonotonicClock.now) {
    (loop, next, deadline) = (client.loop, first, start + client.group.patience)
  }

  /// Pauses before the next attempt, longer each time.
  /// - Throws: the failure itself once the limit is reached or the command is cancelled.
  mutating func wait(after failure: Failure) async throws(Failure) {
    guard MonotonicClock.now < deadline, !Task.isCancelled else { throw failure }
    try await pause()
  }

  mutating func pause() async throws(Failure) {
    do {
      try await loop.sleep(for: next)
    } catch {
      throw Failure("interrupted", status: .interrupted)
    }
    next = min(next * 2, Self.longestPause)
  }
}
