import Clockwork
import Loop

/// The total uptime, in milliseconds, of all coordinators that have used a journal. Retention measures the age of ended
/// batches by this clock, so that nothing is deleted just because the wall clock jumped or the journal was unused for a
/// year.
///
/// Guarded by: the loop's thread.
final class CumulativeUptime {
  /// A batch whose end time is further ahead than this (10 minutes) was copied from another journal. It must not
  /// advance the clock, which would age the other batches.
  private static let maxLagMilliseconds: Int64 = 600_000

  /// The clock's value at the instant `since`.
  private var baseMilliseconds: Int64 = 0
  private let loop: EventLoop
  private var since: Instant

  init(on loop: EventLoop) {
    self.loop = loop
    since = loop.now
  }

  var now: Int64 { baseMilliseconds + (loop.now - since).inNanoseconds / 1_000_000 }

  /// Continues from the value that an earlier coordinator saved.
  func resume(at time: Int64) {
    baseMilliseconds = time
    since = loop.now
  }

  /// Moves the clock past the end time of a restored batch, so that batches that end later do not appear older. The
  /// clock is saved only once a minute, so after a crash it may lag that end time.
  func advance(past time: Int64) {
    let now = now
    if (now..<now + Self.maxLagMilliseconds).contains(time) { baseMilliseconds += time - now + 1 }
  }
}
