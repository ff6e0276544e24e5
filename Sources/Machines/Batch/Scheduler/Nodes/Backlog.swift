import Clockwork

/// A node's tasks for a resource of which it reports a fixed number of slots: the processes of a worker, or its
/// connections to one host.
///
/// The node gets enough to keep the slots busy and little more. The other tasks stay with the coordinator, where they
/// can be overtaken or go to another node, and are not lost with this one.
struct Backlog: Sendable {
  private(set) var occupancy = Occupancy()
  /// The moving average of an attempt's duration; negative until one has ended.
  private var seconds: Float = -1
  /// Whether the latest of those attempts has failed.
  private var endsWithFailure = false
  /// False after queued tasks were moved to a node with free slots, until an attempt ends here.
  private var acceptsQueue = true

  /// Tasks that use a slot or wait for one.
  var active: Int { occupancy.outstanding - occupancy.gated }

  mutating func apply(_ transition: Transition) {
    occupancy.apply(transition)
    guard let milliseconds = transition.milliseconds else { return }
    let sample = Float(max(0, min(milliseconds, 1e9)) / 1e3)
    (seconds, acceptsQueue) = (seconds < 0 ? sample : (seconds * 7 + sample) / 8, true)
    endsWithFailure = transition.isFailure
  }

  /// - Parameters:
  ///   - initialQueue: how many tasks may queue before any has ended.
  ///   - trustsReports: also allow a queue if the slots should be full but the node reports that nothing waits.
  func credit(slots: Int, initialQueue: Int, trustsReports: Bool = false) -> Int {
    guard acceptsQueue else { return max(0, slots - active) }
    let queue = Self.queue(slots: slots, seconds: seconds, initial: initialQueue)
    let credit = max(slots + queue - active, trustsReports ? queue - (occupancy.unstarted - occupancy.gated) : 0)
    // Refilling one by one would cost an exchange for each task.
    return credit * 2 >= queue ? credit : 0
  }

  /// Tasks have queued far longer than intended, so they are slower than the ones that set the average.
  ///
  /// - Returns: how many to recall. A few are not worth an exchange.
  mutating func shedSurplus(slots: Int, initialQueue: Int, after wait: Duration) -> Int {
    let revised = max(seconds, Float(wait.inSeconds))
    let wanted = max(Self.queue(slots: slots, seconds: revised, initial: 0), initialQueue)
    guard active - slots > 2 * wanted else { return 0 }
    seconds = revised
    return active - slots - wanted
  }

  /// An average from an earlier job's quick failures would give a broken node a long queue.
  mutating func jobBegan() { if endsWithFailure, occupancy.outstanding == 0 { seconds = -1 } }

  mutating func refuseQueue() { acceptsQueue = false }

  private static func queue(slots: Int, seconds: Float, initial: Int) -> Int {
    let bySpeed = Double(slots) * SchedulerLimits.shardWork.inSeconds / Double(max(seconds, 1e-4))
    return max(1, slots / SchedulerLimits.slotsPerQueuedTask, seconds < 0 ? initial : Int(min(bySpeed, 1e6)))
  }
}
