import Clockwork

/// How many tasks may be on their way to a node without its acknowledgement.
///
/// Tasks beyond what the node picks up promptly wait in sockets and event loops, where no other batch can overtake
/// them. By Little's law the acknowledgement delay is proportional to the backlog, so each acknowledgement shows which
/// backlog would meet the target delay. Tasks that a node holds for DNS or at its gate are acknowledged, and so do not
/// affect the window.
struct SendWindow: Sendable {
  private(set) var size = SchedulerLimits.initialWindow
  private(set) var unacknowledged = 0
  /// The round trip to the node, which no window can shorten.
  private var pathDelay: Duration?

  mutating func add(_ tasks: Int) { unacknowledged += tasks }

  /// Measurements from before an idle period say nothing about the next batch.
  mutating func reset() { size = SchedulerLimits.initialWindow }

  mutating func observe(roundTrip: Duration) { pathDelay = min(pathDelay ?? roundTrip, max(.zero, roundTrip)) }

  /// - Parameter backlog: the unacknowledged tasks right after the shard was sent.
  mutating func adapt(toDelay delay: Duration, backlog: Int, capacity: Int) {
    let target = SchedulerLimits.acknowledgementDelay + min(pathDelay ?? .zero, SchedulerLimits.longestPath) * 2
    let fitting = Int(min(Double(backlog) * target.inSeconds / max(delay.inSeconds, 1e-6), 1e9))
    if delay <= target {
      size = max(size, min(fitting, size * 2, capacity))
    } else if size > SchedulerLimits.smallestWindow || backlog > size {
      size = max(SchedulerLimits.smallestWindow, min(size, (size + fitting) / 2))
    } else {
      // The smallest window did not help, so the path has become this slow.
      pathDelay = delay / 2
    }
  }
}
