import Clockwork

/// Tracks and limits the tasks on one node that need a resource with a fixed number of slots: the processes of one
/// worker type, or the connections to one host.
///
/// The node gets enough tasks to keep the slots busy, plus a short queue. The other tasks stay on the coordinator,
/// where more urgent tasks can overtake them, they can go to another node, and they are not lost if this node fails.
struct Backlog: Sendable {
  private(set) var occupancy = Occupancy()
  /// The moving average of attempt durations; negative until an attempt has ended.
  private var averageSeconds: Float = -1
  /// Whether the most recent attempt failed.
  private var lastAttemptFailed = false
  /// Whether tasks may queue on the node. False from when queued tasks are moved to a node with free slots until an
  /// attempt ends on this node.
  private var acceptsQueue = true

  /// The number of tasks that use a slot or wait for one. Tasks that wait at the node's rate limiter (`gated`) are
  /// excluded.
  var active: Int { occupancy.outstanding - occupancy.gated }

  mutating func apply(_ transition: Transition) {
    occupancy.apply(transition)
    guard let milliseconds = transition.milliseconds else { return }
    let sample = Float(max(0, min(milliseconds, 1e9)) / 1e3)
    averageSeconds = averageSeconds < 0 ? sample : (averageSeconds * 7 + sample) / 8
    acceptsQueue = true
    lastAttemptFailed = transition.isFailure
  }

  /// Returns how many more tasks may be sent to the node.
  ///
  /// - Parameters:
  ///   - initialQueue: how many tasks may queue before any has ended.
  ///   - trustsReports: whether to also measure the queue by the tasks that the node has not started. If the node
  ///     starts more tasks than it has `slots`, its queue is then still refilled.
  func credit(slots: Int, initialQueue: Int, trustsReports: Bool = false) -> Int {
    guard acceptsQueue else { return max(0, slots - active) }
    let queue = Self.targetQueueLength(slots: slots, seconds: averageSeconds, initial: initialQueue)
    // Reported queue length: the tasks that have not started, except those that wait at the rate limiter.
    let credit = max(slots + queue - active, trustsReports ? queue - (occupancy.unstarted - occupancy.gated) : 0)
    // Wait until half of the queue is free, because refilling it task by task would cost one HTTP request per task.
    return credit * 2 >= queue ? credit : 0
  }

  /// Shrinks the queue after tasks have waited far longer than intended, which shows that they are slower than the
  /// average suggests.
  ///
  /// - Returns: how many tasks to take back from the node; 0 if there are too few to justify a request.
  mutating func shedSurplus(slots: Int, initialQueue: Int, after wait: Duration) -> Int {
    let revised = max(averageSeconds, Float(wait.inSeconds))
    let wanted = max(Self.targetQueueLength(slots: slots, seconds: revised, initial: 0), initialQueue)
    guard active - slots > 2 * wanted else { return 0 }
    averageSeconds = revised
    return active - slots - wanted
  }

  /// Call this when the resource gets new work after an idle period. It discards an average that ended with a failure,
  /// because quick failures would give a broken node a long queue.
  mutating func resumeAfterIdle() { if lastAttemptFailed, occupancy.outstanding == 0 { averageSeconds = -1 } }

  mutating func refuseQueue() { acceptsQueue = false }

  /// Returns the target queue length: the number of tasks that the slots finish within `targetShardDuration`.
  ///
  /// - Parameters:
  ///   - seconds: the average attempt duration; negative if it is unknown.
  ///   - initial: the length to use while the duration is unknown.
  private static func targetQueueLength(slots: Int, seconds: Float, initial: Int) -> Int {
    let bySpeed = Double(slots) * SchedulerLimits.targetShardDuration.inSeconds / Double(max(seconds, 1e-4))
    return max(1, slots / SchedulerLimits.slotsPerQueuedTask, seconds < 0 ? initial : Int(min(bySpeed, 1e6)))
  }
}
