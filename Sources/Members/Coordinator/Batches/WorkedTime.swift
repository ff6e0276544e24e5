import Clockwork
import Loop

/// How long coordinators have worked with a journal, all of them together, in milliseconds: what ended batches are as
/// old by. A calendar may jump, and a folder may lie still for a year; neither is a reason to delete anything.
///
/// Guarded by: the loop's thread.
final class WorkedTime {
  /// A batch that is further ahead was copied from another journal, and must not age the others.
  private static let longestLag: Int64 = 600_000

  private var before: Int64
  private let loop: EventLoop
  private let since: Instant

  init(before: Int64 = 0, on loop: EventLoop) { (self.before, self.loop, since) = (before, loop, loop.now) }

  var instant: Instant { loop.now }
  var now: Int64 { before + (loop.now - since).inNanoseconds / 1_000_000 }

  /// The time is stored only once a minute, so after a crash a batch may have finished later than the stored time.
  /// Batches that finish from now on must not appear older than that one.
  func advance(past time: Int64) {
    let now = now
    if (now..<now + Self.longestLag).contains(time) { before += time - now + 1 }
  }
}
