import Clockwork

/// Checks that the scheduler stops sending a node the kind of task that the node keeps failing, which is called
/// suspending it. There are two kinds: tasks without requests ("work"), and POSTs that hang although their host
/// responds to other nodes.
///
/// The node must soon get only probes (occasional single tasks that test for recovery) of that kind. The scheduler also
/// logs such a node as "impaired", which must never happen to a healthy node. The checker observes only attempts and
/// those log events.
struct SuspensionChecker {
  /// The failed attempts of one kind on the defective node since its last successful one.
  private struct Streak {
    var failures = 0
    /// The time from which the node may get only probes of this kind.
    var probesOnlyFrom = Instant.distantFuture
    var lastArrival = Instant.zero
  }

  /// The number of consecutive failures after which the node must be suspended.
  private static let failureThreshold = 5
  /// The time allowed for the coordinator to learn of an attempt's outcome.
  private static let detectionDelay = Duration.seconds(1)
  /// The minimum time between two probes.
  private static let probeInterval = Duration.milliseconds(900)

  private(set) var failures: [Finding] = []
  private var isWatching = false
  private var defectiveNode: String?
  private var workStreak = Streak()
  private var hangStreak = Streak()
  private var hungHosts: Set<UInt32> = []
  /// When the coordinator must have learned of enough hung requests to suspect the node.
  private var evidenceCompleteAt = Instant.distantFuture

  /// Enables the checker if the defects of one node are the scenario's only faults, and there are other nodes.
  mutating func watch(_ scenario: BatchScenario, nodes: Int) {
    isWatching = scenario.defectsOfOneNode != nil && nodes > 1
  }

  /// Must be called after the attempt's `serviceTime` has been set.
  mutating func began(_ run: VirtualRun, on worker: VirtualWorker, at now: Instant) {
    guard isWatching else { return }
    if worker.defect != nil { defectiveNode = worker.name }
    guard worker.name == defectiveNode else { return beganOnPeer(run, at: now) }
    if run.task.route.isEmpty { beganWork(run, on: worker, at: now) } else { beganRequest(run, on: worker, at: now) }
  }

  /// Records that the scheduler has reported a node as impaired.
  mutating func reportedImpaired(_ node: String, at now: Instant) {
    if isWatching, node != defectiveNode { reportViolation("\(node) works, and has a problem", at: now) }
  }

  /// A healthy node's request to a host that hung shows that the host is up, so the defective node must now be
  /// suspended.
  private mutating func beganOnPeer(_ run: VirtualRun, at now: Instant) {
    guard now > evidenceCompleteAt, run.task.route.first.map(hungHosts.contains) == true else { return }
    hangStreak.probesOnlyFrom = min(hangStreak.probesOnlyFrom, now + Self.detectionDelay)
  }

  private mutating func beganWork(_ run: VirtualRun, on worker: VirtualWorker, at now: Instant) {
    guard worker.defect == .failsWork, !Self.hasGoodRun(worker, withRequests: false) else {
      return workStreak = Streak()
    }
    workStreak = extended(workStreak, by: run, on: worker, at: now)
    if workStreak.failures == Self.failureThreshold { workStreak.probesOnlyFrom = now + Self.detectionDelay }
  }

  /// Counts only non-repeatable requests (POSTs). The node's rate limiter may attribute the first hang of a GET to an
  /// outage of the host, in which case the hang does not count against the node.
  private mutating func beganRequest(_ run: VirtualRun, on worker: VirtualWorker, at now: Instant) {
    guard worker.defect == .hangs, !Self.hasGoodRun(worker, withRequests: true) else {
      hangStreak = Streak()
      hungHosts = []
      evidenceCompleteAt = .distantFuture
      return
    }
    guard !run.task.isRepeatable else { return }
    hangStreak = extended(hangStreak, by: run, on: worker, at: now)
    hungHosts.insert(run.host)
    if hangStreak.failures == Self.failureThreshold { evidenceCompleteAt = now + run.serviceTime + Self.detectionDelay }
  }

  /// Whether an attempt that started before the defect will still succeed, which resets the scheduler's failure count
  /// for the node.
  private static func hasGoodRun(_ worker: VirtualWorker, withRequests: Bool) -> Bool {
    // A task with an empty `route` makes no requests. Only attempts of the kind that `withRequests` selects count.
    worker.runs.values.contains { if case .ok = $0.ending { $0.task.route.isEmpty != withRequests } else { false } }
  }

  /// Returns the streak with one more failure. Reports a violation if the attempt came too soon to be a probe.
  private mutating func extended(_ streak: Streak, by run: VirtualRun, on worker: VirtualWorker, at now: Instant)
    -> Streak
  {
    // If the previous attempt was already a probe, this one must come at least a probe interval later.
    if streak.lastArrival >= streak.probesOnlyFrom, run.arrivedAt - streak.lastArrival < Self.probeInterval {
      reportViolation("\(worker.name) gets more than probes after \(streak.failures) failures", at: now)
    }
    return Streak(failures: streak.failures + 1, probesOnlyFrom: streak.probesOnlyFrom, lastArrival: run.arrivedAt)
  }

  private mutating func reportViolation(_ text: String, at now: Instant) {
    if failures.count < 3 { failures.append(Finding(checker: "suspension", text: "\(text), at \(now.text)")) }
  }
}
