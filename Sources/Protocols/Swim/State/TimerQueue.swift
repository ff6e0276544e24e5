import Clockwork

/// An action that `Swim`, the cluster membership state machine, has scheduled. Timers are not canceled individually:
/// the handler of an obsolete timer ignores it when it fires.
enum Timer: Sendable, Equatable {
  /// Starts the next periodic probe, which pings one member to detect its failure.
  case probe
  /// Ends the wait for a direct ack to the probe with this sequence number, and starts the indirect probe, in which
  /// other members ping the target.
  case probeTimeout(UInt32)
  /// Ends the probe with this sequence number.
  case probeDeadline(UInt32)
  /// Sends the nack for the relayed ping with this sequence number, or stops waiting for its ack. A relayed ping is one
  /// sent on behalf of another member's indirect probe.
  case relayTimeout(UInt32)
  /// Runs the next gossip round.
  case gossip
  /// Starts the next periodic push/pull, an exchange of member lists over TCP.
  case pushPull
  /// Times out a push/pull that the local member started.
  case exchangeTimeout(Swim.OutgoingExchange)
  /// Declares the named suspect dead, unless the suspicion with this ID has already ended.
  case suspicion(name: String, id: UInt64)
  /// Runs the next round of join attempts, unless a timer with a later `generation` has replaced this one.
  case join(generation: UInt64)
  /// Starts the next periodic attempt to reconnect to dead members.
  case reconnect
  /// Repeats the attempt to reconnect to a member that responded but is still listed as dead.
  case retryReconnect(name: String, address: Swim.Address, triesLeft: Int)
  /// Repeats the `MemberEvent.joinFailing` event while joining keeps failing. Each period of consecutive failures gets
  /// a new `series` number, so that a timer left over from an earlier period is ignored.
  case reportJoinFailure(series: UInt64)
  /// Announces the local member again after it restarted at a new address, because peers still list its name at the old
  /// one.
  case reclaimName
  /// Checks whether the graceful leave is complete.
  case leave
  /// Stops listing the members that died or left more than `Swim.Limits.tombstoneListingTime` ago.
  case housekeeping
}

/// A priority queue of timers, implemented as a binary min-heap by deadline. Timers with equal deadlines fire in the
/// order in which they were set.
struct TimerQueue: Sendable {
  private struct Entry: Sendable {
    let deadline: Instant
    let sequence: UInt64
    let timer: Timer

    func isBefore(_ other: Entry) -> Bool { (deadline, sequence) < (other.deadline, other.sequence) }
  }

  private var heap: [Entry] = []
  private var lastSequence: UInt64 = 0
  private static let minCompactionThreshold = 1024
  private var compactionThreshold = minCompactionThreshold

  var count: Int { heap.count }
  var nextDeadline: Instant? { heap.first?.deadline }

  mutating func schedule(_ timer: Timer, at deadline: Instant) {
    lastSequence += 1
    heap.append(Entry(deadline: deadline, sequence: lastSequence, timer: timer))
    var child = heap.count - 1
    while child > 0, heap[child].isBefore(heap[(child - 1) / 2]) {
      heap.swapAt(child, (child - 1) / 2)
      child = (child - 1) / 2
    }
  }

  /// Removes and returns the earliest timer if it is due at `now`, and otherwise returns nil.
  mutating func pop(until now: Instant) -> Timer? {
    guard let first = heap.first, first.deadline <= now else { return nil }
    heap.swapAt(0, heap.count - 1)
    heap.removeLast()
    var parent = 0
    while true {
      var smallest = parent
      for child in [2 * parent + 1, 2 * parent + 2] where child < heap.count {
        if heap[child].isBefore(heap[smallest]) { smallest = child }
      }
      guard smallest != parent else { return first.timer }
      heap.swapAt(parent, smallest)
      parent = smallest
    }
  }

  mutating func removeAll() {
    heap.removeAll()
    compactionThreshold = Self.minCompactionThreshold
  }

  /// Whether the heap has grown enough that obsolete timers should be dropped with `compact`. Every suspect that proves
  /// to be alive leaves an obsolete timer in the heap, and forged messages can cause thousands of those per second.
  var needsCompaction: Bool { heap.count > compactionThreshold }

  /// Drops the timers for which `isPending` returns false. Then sets `compactionThreshold` to twice the number of
  /// remaining timers, or to its minimum if that is larger. The doubling ensures that each timer is examined an
  /// amortized constant number of times.
  mutating func compact(_ isPending: (Timer) -> Bool) {
    // A sorted array is a valid heap.
    heap = heap.filter { isPending($0.timer) }.sorted { $0.isBefore($1) }
    compactionThreshold = max(Self.minCompactionThreshold, 2 * heap.count)
  }
}
