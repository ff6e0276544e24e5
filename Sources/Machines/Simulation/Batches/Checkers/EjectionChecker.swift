import Clockwork

/// Checks that a node that cannot connect to any host is ejected: while other nodes are healthy, it soon gets only
/// probes (occasional single tasks that test whether it has recovered). After its repair, it must get regular work
/// again. The checker observes only attempts.
struct EjectionChecker {
  /// The node must be ejected after this many failures plus this delay, which lets other nodes show that the hosts are
  /// up.
  private static let evidence = (failures: 5, delay: Duration.seconds(3))
  /// The minimum and maximum time between two probes.
  private static let probeInterval = Duration.milliseconds(900)...Duration.seconds(31)
  /// If this many hosts per node in the cluster all go to other nodes, chance cannot explain that the repaired node got
  /// none.
  private static let hostsPerNode = 18

  private(set) var failures: [Finding] = []
  private var isWatching = false
  private var brokenNode: Int?
  private var failedAttempts = 0
  /// The time from which the broken node may get only probes.
  private var probesOnlyFrom = Instant.distantFuture
  private var lastFailure = Instant.zero
  private var attemptsSinceRepair = 0
  /// The time by which the node should get its next task.
  private var workDue = Instant.zero
  /// The hosts whose tasks have gone to other nodes since `workDue`.
  private var hostsElsewhere: Set<UInt32> = []

  /// Enables the checker if the scenario's only faults are defects of one node, exactly one of which is `noRoute`.
  mutating func watch(_ scenario: BatchScenario, nodes: Int) {
    isWatching = scenario.defectsOfOneNode?.count { $0 == .noRoute } == 1 && nodes > 1
  }

  mutating func began(_ run: VirtualRun, among workers: [VirtualWorker], at now: Instant) {
    guard isWatching, !run.task.route.isEmpty else { return }
    guard workers[run.node].defect != .noRoute else { return recordFailure(on: workers[run.node], at: now) }
    // The remaining checks apply only after the node has been repaired.
    guard let node = brokenNode, workers[node].defect != .noRoute else { return }
    // Stop checking if the node has a new defect, because that also keeps work away from it.
    guard workers[node].defect == nil else { return isWatching = false }
    if run.node == node {
      attemptsSinceRepair = attemptsSinceRepair + 1
      workDue = now + .seconds(1)
      hostsElsewhere = []
    }
    // Expect two attempts, because the first may be only a probe. Expect just one from a node with a single slot,
    // because other nodes take over the rest of its work.
    guard attemptsSinceRepair < min(2, workers[node].capacity), run.arrivedAt > workDue, workers[node].runs.isEmpty
    else { return }
    hostsElsewhere.insert(run.host)
    guard hostsElsewhere.count > Self.hostsPerNode * workers.count else { return }
    reportViolation("\(workers[node].name) is repaired, and got none of \(hostsElsewhere.count) hosts", at: now)
  }

  private mutating func recordFailure(on worker: VirtualWorker, at now: Instant) {
    if lastFailure >= probesOnlyFrom, now - lastFailure < Self.probeInterval.lowerBound {
      reportViolation("\(worker.name) gets more than probes after \(failedAttempts) failures", at: now)
    }
    brokenNode = worker.number
    lastFailure = now
    failedAttempts = failedAttempts + 1
    // A request that started before the defect still reaches its host, which resets the scheduler's failure count for
    // the node.
    // `acts` is true for a running attempt whose request reaches the host.
    if worker.runs.values.contains(where: { $0.ending?.acts == true }) { failedAttempts = 0 }
    workDue = now + Self.probeInterval.upperBound
    if failedAttempts == Self.evidence.failures { probesOnlyFrom = now + Self.evidence.delay }
  }

  private mutating func reportViolation(_ text: String, at now: Instant) {
    if failures.count < 3 { failures.append(Finding(checker: "ejection", text: "\(text), at \(now.text)")) }
  }
}
