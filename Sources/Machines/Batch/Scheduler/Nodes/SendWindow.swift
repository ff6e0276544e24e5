import Clockwork

/// An adaptive limit on the number of tasks that may be in flight to a node without being acknowledged.
///
/// Tasks that the node does not read promptly wait in sockets and event loops, where no other batch can overtake them.
/// By Little's law, the acknowledgment delay is proportional to the backlog, so each acknowledgment shows what size of
/// backlog would meet the target delay. Tasks that wait on the node for DNS or for a rate limit are already
/// acknowledged, and so do not affect the window.
struct SendWindow: Sendable {
  /// The window's state right after a shard was sent.
  struct Mark: Sendable {
    /// The number of unacknowledged tasks, including the shard's own.
    fileprivate let backlog: Int
    fileprivate let drained: Int
  }

  private(set) var size = SchedulerLimits.initialWindow
  private(set) var unacknowledged = 0
  /// The estimated network round-trip time to the node, which a smaller window cannot reduce.
  private var pathDelay: Duration?
  /// The total number of tasks that have left the window.
  private var drained = 0

  var mark: Mark { Mark(backlog: unacknowledged, drained: drained) }

  mutating func add(_ tasks: Int) { unacknowledged += tasks }

  mutating func remove(_ tasks: Int) {
    unacknowledged -= tasks
    drained += tasks
  }

  /// Restores the initial size after an idle period, because older measurements say nothing about the next batch.
  mutating func reset() { size = SchedulerLimits.initialWindow }

  mutating func observe(roundTrip: Duration) { pathDelay = min(pathDelay ?? roundTrip, max(.zero, roundTrip)) }

  /// Adjusts the size after a shard was acknowledged.
  mutating func adapt(toDelay delay: Duration, since mark: Mark, capacity: Int) {
    let target = SchedulerLimits.acknowledgementDelay + min(pathDelay ?? .zero, SchedulerLimits.maxRoundTrip) * 2
    /// The backlog that would have been acknowledged in exactly the target delay.
    func fitting(_ backlog: Int) -> Int {
      Int(min(Double(backlog) * target.inSeconds / max(delay.inSeconds, 1e-6), 1e9))
    }
    if delay <= target {
      // A small batch overtakes the backlog on the node, so count only the tasks that were acknowledged meanwhile.
      size = max(size, min(fitting(min(mark.backlog, drained - mark.drained)), size * 2, capacity))
    } else if size > SchedulerLimits.minWindow || mark.backlog > size {
      size = max(SchedulerLimits.minWindow, min(size, (size + fitting(mark.backlog)) / 2))
    } else {
      // The delay is too long even with the minimum window, so the network itself must have become slower.
      pathDelay = delay / 2
    }
  }
}
