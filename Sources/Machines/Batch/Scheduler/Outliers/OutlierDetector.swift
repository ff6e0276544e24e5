import Clockwork
import Messages

/// Finds nodes that cannot reach hosts that other nodes (their peers) can reach, like Envoy's outlier detection.
///
/// Only a peer's success is evidence against a node. When a connection fails on a node that has received no response
/// since the attempt began, the detector **moves** the host's tasks to another node (`HostMove`) and extends the node's
/// `FailureStreak`. The peers' outcomes decide whether that streak **ejects** the node. An ejected node is avoided,
/// apart from occasional test tasks (probes). Any response **restores** the node.
///
/// A hang (a sent request that gets no response) also moves the host. Hangs never eject a node, because the node may
/// still be able to run other task types. They extend the node's `HangStreak`. If the host then responds to a peer, the
/// detector **accuses** the node, and the `Suspender` may stop sending it `http` tasks.
///
/// This is a pure state machine. `Settlement` reports finished attempts to it, and task placement reads its decisions.
struct OutlierDetector: Sendable {
  /// A decision for the scheduler to act on, which it collects with `drainChanges`.
  enum Change: Sendable {
    case moved(HostAddress, from: NodeID)
    case ejected(NodeID)
    case restored(NodeID)
    case accusedOfHangs(NodeID, FailureSummary)
    /// Enough hosts have hung on the node and responded to its peers to prove that the node is the cause.
    case hanging(NodeID)
  }

  /// Overrides whether a failure counts against the task's attempts. Normally the node's gate (its per-host rate
  /// limiter) decides. The gate excuses (does not count) the failures that it attributes to an outage of the host.
  enum AttemptOverride {
    /// The failure does not count, because the gate on the host's previous node would have excused it.
    case hostOutage
    /// The failure does not count, because the node is ejected. This applies once per task.
    case ejectedNode
    /// The failure counts, because the gate on another node has already excused the task.
    case excuseSpent
  }

  private struct Health: Sendable {
    /// The node that occupies this slot; `.none` if the slot is vacant.
    var id = NodeID.none
    var streak = FailureStreak()
    var hangs = HangStreak()
    /// When the node last received a response from any host.
    var respondedAt: Instant?
    /// The node's latest DNS, connect or TLS failure.
    var lastFailure: AttemptError?
    var failedAt = Instant.zero
    var restoredAt = Instant.zero
  }

  private let ejectsNodes: Bool
  /// Indexed by `NodeID.slot`.
  private var health: [Health] = []
  private var nodeCount = 0
  /// One record (an incident) for each host that has recently failed: the nodes that it failed on, and its move.
  private var incidents = HostIncidents()
  /// When any node last received a response.
  private var respondedAt: Instant?
  /// Nodes that will qualify for ejection as soon as a peer reaches any host.
  private var suspects: [NodeID] = []
  /// The current ejections, oldest first.
  private(set) var ejections: [Ejection] = []
  private var changes: [Change] = []

  init(ejectsNodes: Bool) { self.ejectsNodes = ejectsNodes }

  private subscript(node: NodeID) -> Health {
    @inline(__always) _read { yield health[Int(node.slot)] }
    @inline(__always) _modify { yield &health[Int(node.slot)] }
  }

  // MARK: Reading

  func isEjected(_ node: NodeID) -> Bool { ejectionIndex(of: node) != nil }

  func lastFailure(of node: NodeID) -> AttemptError? { self[node].lastFailure }

  /// Summarizes the node's hangs. Returns nil unless they prove that the node is the cause.
  func hangs(of node: NodeID) -> FailureSummary? { self[node].hangs.isConclusive ? self[node].hangs.summary : nil }

  /// Whether a task should avoid the node because the node is ejected.
  ///
  /// - Parameter canProbe: whether the task can serve as a probe. Other tasks avoid the node only for a limited time.
  func shouldWithholdTasks(from node: NodeID, canProbe: Bool, at now: Instant) -> Bool {
    isEjected(node) && (canProbe || now - self[node].failedAt < OutlierLimits.unprobedEjectionDuration)
  }

  func move(of host: HostAddress, at now: Instant) -> HostMove? { incident(of: host, at: now)?.move }

  mutating func drainChanges() -> [Change] { exchange(&changes, with: []) }

  private func contains(_ node: NodeID) -> Bool { self[node].id == node }

  private func ejectionIndex(of node: NodeID) -> Int? { ejections.firstIndex { $0.node == node } }

  /// Returns the record of the host's recent failures, or nil if there is none or it is obsolete. Obsolete records are
  /// filtered out here, because there are too many to scan whenever a node leaves or is restored.
  private func incident(of host: HostAddress, at now: Instant) -> HostIncident? {
    guard let incident = incidents.incident(of: host, at: now) else { return nil }
    guard let move = incident.move else { return incident }
    // A move is obsolete if its origin has been restored since the move began, and the move is no longer recent.
    let isObsolete =
      self[move.origin].restoredAt > move.since && now - move.since > OutlierLimits.moveDurationAfterRestore
    return isObsolete || !contains(move.origin) ? nil : incident
  }

  // MARK: Nodes

  mutating func add(_ node: NodeID) {
    if Int(node.slot) == health.count { health.append(Health()) }
    self[node] = Health(id: node)
    nodeCount += 1
  }

  /// Restores a restarted node immediately, because there may be no task to probe it with.
  mutating func restarted(_ node: NodeID, at now: Instant) {
    self[node].hangs = HangStreak()
    restore(node, at: now)
  }

  mutating func remove(_ node: NodeID, at now: Instant) {
    self[node] = Health()
    nodeCount -= 1
    suspects.removeAll { $0 == node }
    ejections.removeAll { $0.node == node }
    // At most half of the nodes may be ejected.
    if ejections.count > nodeCount / 2, let newest = ejections.last { restore(newest.node, at: now) }
  }

  mutating func probeSent(to node: NodeID, at now: Instant) {
    if let index = ejectionIndex(of: node) { ejections[index].probeSent(at: now) }
  }

  mutating func probeEnded(on node: NodeID, hasRun: Bool, at now: Instant) {
    if let index = ejectionIndex(of: node) { ejections[index].probeEnded(hasRun: hasRun, at: now) }
  }

  // MARK: Evidence

  /// Takes a finished attempt as evidence about its node and host.
  ///
  /// - Returns: nil if the node's own decision on whether a failure counts stands.
  mutating func record(_ attempt: RequestAttempt, at now: Instant) -> AttemptOverride? {
    guard let failure = attempt.failure else {
      recordResponse(attempt, at: now)
      return nil
    }
    if attempt.isHang { return recordHang(attempt, failure, at: now) }
    self[attempt.node].lastFailure = failure
    self[attempt.node].failedAt = now
    if let host = attempt.host {
      var incident = incident(of: host, at: now) ?? HostIncident(at: now)
      if !incident.isStale(attempt) {
        incident.recordFailure(attempt, at: now)
        move(host, after: attempt, &incident, at: now)
        incidents.store(incident, of: host)
        if !isEjected(attempt.node) { updateStreaks(attempt, on: host, incident, at: now) }
      }
      if incident.excuses(attempt) { return .hostOutage }
    }
    // `isUnsent` means that the attempt failed before it sent any request.
    return isEjected(attempt.node) && attempt.isUnsent ? .ejectedNode : nil
  }

  /// Handles a hang. Unlike other failures, a hang does not add the node to the incident's failed nodes. Otherwise one
  /// slow URL could make the host look down, which would hide a node that cannot connect.
  private mutating func recordHang(_ attempt: RequestAttempt, _ failure: AttemptError, at now: Instant)
    -> AttemptOverride?
  {
    guard let host = attempt.host else { return nil }
    var incident = incident(of: host, at: now) ?? HostIncident(at: now)
    // The host has responded since the move, so this URL is the cause of the hang.
    if attempt.isExcused, incident.move?.voidsExcuse(of: attempt) == true { return .excuseSpent }
    if hasNoResponse(since: attempt) {
      self[attempt.node].hangs.recordHang(failure, lasting: attempt.endedAt - attempt.beganAt)
    }
    if !incident.isStale(attempt) { move(host, after: attempt, &incident, at: now) }
    if incident.move != nil { incidents.store(incident, of: host) }
    return incident.excuses(attempt) ? .hostOutage : nil
  }

  /// Whether the failed attempt got no response, and its node has had none from any host since the attempt began.
  private func hasNoResponse(since attempt: RequestAttempt) -> Bool {
    (attempt.isUnsent || attempt.isHang) && (self[attempt.node].respondedAt ?? .zero) <= attempt.beganAt
  }

  /// Starts or updates the move of the host's tasks after a failure. A retry that cannot connect moves its host even
  /// away from a node that receives other responses, because that node may lack just one route or CA certificate.
  private mutating func move(
    _ host: HostAddress, after attempt: RequestAttempt, _ incident: inout HostIncident, at now: Instant
  ) {
    let node = attempt.node
    let avoided = incident.move?.avoided
    // A failure on an ejected node (a failed probe) does not affect the host's existing move.
    guard avoided == nil || !isEjected(node) else { return }
    if let move = incident.move, !move.isSuperseded(by: attempt), !isEjected(move.origin) {
      incident.move?.recordFailure(attempt, respondedAt: self[node].respondedAt, at: now)
      // Start a new move if the node has had no response from any host, or if a retry failed to connect.
    } else if hasNoResponse(since: attempt) || attempt.isRetry && !attempt.isHang {
      incident.move = HostMove(after: attempt, respondedAt: self[node].respondedAt, at: now)
    }
    if incident.move?.avoided != avoided { changes.append(.moved(host, from: node)) }
  }

  /// Counts a failure against its node, and in favor of the other nodes that have failed on the same host.
  private mutating func updateStreaks(
    _ attempt: RequestAttempt, on host: HostAddress, _ incident: HostIncident, at now: Instant
  ) {
    let node = attempt.node
    let peers = incident.wasReachedByPeer ? [] : incident.failedNodes.filter { $0 != node && contains($0) }
    for peer in peers { update(peer, at: now) { $0.record(.failed, on: host) } }
    guard hasNoResponse(since: attempt) else { return }
    // What other nodes found on this host: one reached it, none has an outcome yet, or they failed too.
    let outcome: FailureStreak.PeerOutcome = incident.wasReachedByPeer ? .succeeded : peers.isEmpty ? .unknown : .failed
    // If the cluster's latest response is not this node's own, a peer received it.
    let peerResponse = respondedAt == self[node].respondedAt ? nil : respondedAt
    update(node, at: now) {
      $0.recordFailure(on: host, beganAt: attempt.beganAt, peers: outcome)
      if let peerResponse { $0.recordPeerSuccess(at: peerResponse) }
    }
    if !suspects.contains(node), self[node].streak.awaitsPeerSuccess { suspects.append(node) }
  }

  /// Handles an attempt that got a response. This restores its node, and may show whether earlier failures on the same
  /// host were caused by the host or by the nodes.
  private mutating func recordResponse(_ attempt: RequestAttempt, at now: Instant) {
    let node = attempt.node
    self[node].respondedAt = max(self[node].respondedAt ?? .zero, attempt.endedAt)
    respondedAt = max(respondedAt ?? .zero, attempt.endedAt)
    if !self[node].hangs.isEmpty { self[node].hangs = HangStreak() }
    restore(node, at: now)
    if !suspects.isEmpty { reviewSuspects(after: attempt, at: now) }
    guard let host = attempt.host, var incident = incident(of: host, at: now) else { return }
    if let move = incident.move, move.followsHang, node != move.origin { accuse(move, of: host) }
    switch incident.recordResponse(attempt, at: now) {
    case .nodesAtFault(let nodes): for peer in nodes { update(peer, at: now) { $0.record(.succeeded, on: host) } }
    case .hostWasDown(let nodes): for peer in nodes { update(peer, at: now) { $0.forget(host) } }
    case .inconclusive: break
    }
    incidents.store(incident, of: host)
  }

  /// Handles a peer's response from a host that hung on the move's origin node. This counts against the origin only if
  /// the origin has received no response since the move began.
  private mutating func accuse(_ move: HostMove, of host: HostAddress) {
    guard (self[move.origin].respondedAt ?? .zero) < move.since else { return }
    if let hangs = self[move.origin].hangs.takeSuspensionEvidence() {
      changes.append(.accusedOfHangs(move.origin, hangs))
    }
    if move.isUntried, self[move.origin].hangs.recordPeerResponse(host) { changes.append(.hanging(move.origin)) }
  }

  /// Records a peer's success in the streak of each suspect node. This is needed because failures arrive faster than
  /// responses, so a streak may be complete before any peer succeeds. An attempt that was dispatched after the node's
  /// last failure is ignored, because it may belong to a later job with different hosts.
  private mutating func reviewSuspects(after attempt: RequestAttempt, at now: Instant) {
    for node in exchange(&suspects, with: []) where attempt.dispatchedAt <= self[node].failedAt {
      update(node, at: now) { $0.recordPeerSuccess(at: now) }
    }
  }

  // MARK: Decisions

  /// Applies `change` to the node's streak, then ejects or restores the node if the streak justifies it.
  private mutating func update(_ node: NodeID, at now: Instant, _ change: (inout FailureStreak) -> Void) {
    // Once an ejection is proven (a peer has reached a host that the node could not), the streak is frozen.
    guard contains(node), ejectionIndex(of: node).map({ ejections[$0].isProven }) != true else { return }
    change(&self[node].streak)
    if ejectsNodes, !isEjected(node), ejections.count < nodeCount / 2, self[node].streak.justifiesEjection {
      ejections.append(Ejection(of: node, at: now))
      changes.append(.ejected(node))
    }
    guard let index = ejectionIndex(of: node) else { return }
    if self[node].streak.hasHostReachedByPeer { ejections[index].markProven() }
    if self[node].streak.peersFailedOnAllHosts { restore(node, at: now) }
  }

  /// Clears the node's failure streak, and ends its ejection if it has one.
  private mutating func restore(_ node: NodeID, at now: Instant) {
    if !self[node].streak.isEmpty { self[node].streak = FailureStreak() }
    guard let index = ejectionIndex(of: node) else { return }
    ejections.remove(at: index)
    self[node].restoredAt = now
    changes.append(.restored(node))
  }
}
