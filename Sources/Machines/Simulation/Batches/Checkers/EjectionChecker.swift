import Clockwork

/// While one node of several cannot connect, it soon gets only probes, and it gets work again after its repair. It sees
/// only attempts.
struct EjectionChecker {
  /// After so many failures and this delay, peers have had the chance to show that the hosts are up.
  private static let evidence = (failures: 5, delay: Duration.seconds(3))
  private static let probeInterval = Duration.milliseconds(900)...Duration.seconds(31)
  /// A node that gets none of so many hosts per node is not just unlucky.
  private static let hostsPerNode = 18

  private(set) var failures: [Finding] = []
  private var isWatching = false
  private var brokenNode: Int?
  private var failedAttempts = 0
  private var probesOnlyFrom = Instant.distantFuture
  private var lastFailure = Instant.zero
  private var attemptsSinceRepair = 0
  /// When the node should get its next task, and the hosts that have gone to its peers since.
  private var workDue = Instant.zero
  private var hostsElsewhere: Set<UInt32> = []

  mutating func watch(_ scenario: BatchScenario, nodes: Int) {
    isWatching = scenario.defectsOfOneNode?.count { $0 == .noRoute } == 1 && nodes > 1
  }

  mutating func began(_ run: VirtualRun, among workers: [VirtualWorker], at now: Instant) {
    guard isWatching, !run.task.route.isEmpty else { return }
    guard workers[run.node].defect != .noRoute else { return fails(on: workers[run.node], at: now) }
    guard let node = brokenNode, workers[node].defect != .noRoute else { return }
    // Its next defect keeps work away too.
    guard workers[node].defect == nil else { return isWatching = false }
    if run.node == node {
      (attemptsSinceRepair, workDue, hostsElsewhere) = (attemptsSinceRepair + 1, now + .seconds(1), [])
    }
    // The first attempt may be only the probe. Peers relieve a node with one slot of everything else.
    guard attemptsSinceRepair < min(2, workers[node].capacity), run.arrivedAt > workDue, workers[node].runs.isEmpty
    else { return }
    hostsElsewhere.insert(run.host)
    guard hostsElsewhere.count > Self.hostsPerNode * workers.count else { return }
    complain("\(workers[node].name) is repaired, and got none of \(hostsElsewhere.count) hosts", at: now)
  }

  private mutating func fails(on worker: VirtualWorker, at now: Instant) {
    if lastFailure >= probesOnlyFrom, now - lastFailure < Self.probeInterval.lowerBound {
      complain("\(worker.name) gets more than probes after \(failedAttempts) failures", at: now)
    }
    (brokenNode, lastFailure, failedAttempts) = (worker.number, now, failedAttempts + 1)
    // A request from before the break still succeeds, which clears the node's record.
    if worker.runs.values.contains(where: { $0.ending?.acts == true }) { failedAttempts = 0 }
    workDue = now + Self.probeInterval.upperBound
    if failedAttempts == Self.evidence.failures { probesOnlyFrom = now + Self.evidence.delay }
  }

  private mutating func complain(_ text: String, at now: Instant) {
    if failures.count < 3 { failures.append(Finding(checker: "ejection", text: "\(text), at \(now.text)")) }
  }
}
