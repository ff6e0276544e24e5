import Clockwork
import Loop

/// How long coordinators have worked with a journal, all of them together, in milliseconds: what ended batches are as
/// old by. A calendar may jump, and a folder may lie still for a year; neither is a reason to delete anything.
///
/// Guarded by: the loop's thread.
final class WorkedTime {
  private let before: Int64
  private let loop: EventLoop
  private let since: Instant

  init(before: Int64 = 0, on loop: EventLoop) { (self.before, self.loop, since) = (before, loop, loop.now) }

  var instant: Instant { loop.now }
  var now: Int64 { before + (loop.now - since).inNanoseconds / 1_000_000 }
}
