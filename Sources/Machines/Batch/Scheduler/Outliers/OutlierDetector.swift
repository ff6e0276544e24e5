import Clockwork
import Messages

/// Finds nodes that cannot reach hosts although their peers can, as Envoy's outlier detection finds broken upstreams.
///
/// Only success elsewhere is evidence against a node. A connect failure on a node that has had no response since the
/// attempt began **moves** the host (`HostMove`) and extends the node's `FailureStreak`. The peers' outcomes decide
/// whether that streak **ejects** the node. Any response **restores** it.
///
/// A hang moves the host too, but ejects nobody, because the node may still run other types. It extends the node's
/// `HangStreak`, with which a peer's response **accuses** the node to the `Suspender`.
///
/// A pure machine: `Settlement` feeds it, and `NodePreference` and `Prober` read it.
struct OutlierDetector: Sendable {
  enum Change: Sendable {
    case moved(HostAddress, from: NodeID)
    case ejected(NodeID)
    case restored(NodeID)
    case accusedOfHangs(NodeID, FailureSummary)
    /// The node's `HangStreak` has become conclusive.
    case hanging(NodeID)
  }

  /// Overrides the gate's decision whether a failure uses an attempt.
  enum Ruling {
    /// It uses none, because the gate of the host's previous node would have excused it.
    case hostOutage
    /// It uses none, once for each task.
    case ejectedNode
    /// It uses one, because the task has had the gate's excuse on another node.
    case excuseSpent
  }

  private struct Health: Sendable {
    var id = NodeID.none
    var streak = FailureStreak()
    var hangs = HangStreak()
    var respondedAt: Instant?
    var failure: AttemptError?
    var failedAt = Instant.zero
    var restoredAt = Instant.zero
  }

  private let ejectsNodes: Bool
  /// By node slot.
  private var health: [Health] = []
  private var nodeCount = 0
  private var incidents = HostIncidents()
  /// The last response of any node.
  private var respondedAt: Instant?
  /// Nodes whose streak lacks only a peer's success.
  private var suspects: [NodeID] = []
  /// The oldest first.
  private(set) var ejections: [Ejection] = []
  private var changes: [Change] = []

  init(ejectsNodes: Bool) { self.ejectsNodes = ejectsNodes }

  private subscript(node: NodeID) -> Health {
    @inline(__always) _read { yield health[Int(node.slot)] }
    @inline(__always) _modify { yield &health[Int(node.slot)] }
  }

  // MARK: Reading

  func isEjected(_ node: NodeID) -> Bool { ejection(of: node) != nil }

  func lastFailure(of node: NodeID) -> AttemptError? { self[node].failure }

  /// Nil unless the node's `HangStreak` is conclusive.
  func hangs(of node: NodeID) -> FailureSummary? { self[node].hangs.isConclusive ? self[node].hangs.summary : nil }

  /// Whether the node's ejection applies to a task.
  func withholds(from node: NodeID, canProbe: Bool, at now: Instant) -> Bool {
    isEjected(node) && (canProbe || now - self[node].failedAt < OutlierLimits.unprobedEjection)
  }

  func move(of host: HostAddress, at now: Instant) -> HostMove? { incident(of: host, at: now)?.move }

  mutating func drainChanges() -> [Change] { exchange(&changes, with: []) }

  private func contains(_ node: NodeID) -> Bool { self[node].id == node }

  private func ejection(of node: NodeID) -> Int? { ejections.firstIndex { $0.node == node } }

  /// Incidents are too many to visit when a node leaves or is restored, so they end here.
  private func incident(of host: HostAddress, at now: Instant) -> HostIncident? {
    guard let incident = incidents.incident(of: host, at: now) else { return nil }
    guard let move = incident.move else { return incident }
    let isObsolete = self[move.origin].restoredAt > move.since && now - move.since > OutlierLimits.moveFromRestored
    return isObsolete || !contains(move.origin) ? nil : incident
  }

  // MARK: Nodes

  mutating func add(_ node: NodeID) {
    if Int(node.slot) == health.count { health.append(Health()) }
    self[node] = Health(id: node)
    nodeCount += 1
  }

  /// There may be no task to probe with.
  mutating func restarted(_ node: NodeID, at now: Instant) {
    self[node].hangs = HangStreak()
    restore(node, at: now)
  }

  mutating func remove(_ node: NodeID, at now: Instant) {
    self[node] = Health()
    nodeCount -= 1
    suspects.removeAll { $0 == node }
    ejections.removeAll { $0.node == node }
    if ejections.count > nodeCount / 2, let newest = ejections.last { restore(newest.node, at: now) }
  }

  mutating func probeSent(to node: NodeID, at now: Instant) {
    if let index = ejection(of: node) { ejections[index].probeSent(at: now) }
  }

  mutating func probeEnded(on node: NodeID, hasRun: Bool, at now: Instant) {
    if let index = ejection(of: node) { ejections[index].probeEnded(hasRun: hasRun, at: now) }
  }

  // MARK: Evidence

  mutating func record(_ attempt: RequestAttempt, at now: Instant) -> Ruling? {
    guard let failure = attempt.failure else {
      recordResponse(attempt, at: now)
      return nil
    }
    if attempt.isHang { return recordHang(attempt, failure, at: now) }
    (self[attempt.node].failure, self[attempt.node].failedAt) = (failure, now)
    if let host = attempt.host {
      var incident = incident(of: host, at: now) ?? HostIncident(at: now)
      if !incident.isStale(attempt) {
        incident.recordFailure(attempt, at: now)
        move(host, after: attempt, &incident, at: now)
        incidents.store(incident, of: host)
        if !isEjected(attempt.node) { weigh(attempt, on: host, incident, at: now) }
      }
      if incident.excuses(attempt) { return .hostOutage }
    }
    return isEjected(attempt.node) && attempt.isUnsent ? .ejectedNode : nil
  }

  /// A hang stays out of the incident's failed nodes, so that one slow URL clears no node that cannot connect.
  private mutating func recordHang(_ attempt: RequestAttempt, _ failure: AttemptError, at now: Instant) -> Ruling? {
    guard let host = attempt.host else { return nil }
    var incident = incident(of: host, at: now) ?? HostIncident(at: now)
    // The host has responded since the move, so the URL is at fault.
    if attempt.isExcused, incident.move?.voidsExcuse(of: attempt) == true { return .excuseSpent }
    if hasNoResponse(since: attempt) {
      self[attempt.node].hangs.recordHang(failure, lasting: attempt.endedAt - attempt.beganAt)
    }
    if !incident.isStale(attempt) { move(host, after: attempt, &incident, at: now) }
    if incident.move != nil { incidents.store(incident, of: host) }
    return incident.excuses(attempt) ? .hostOutage : nil
  }

  private func hasNoResponse(since attempt: RequestAttempt) -> Bool {
    (attempt.isUnsent || attempt.isHang) && (self[attempt.node].respondedAt ?? .zero) <= attempt.beganAt
  }

  /// A retry that cannot connect moves its host even from a node that gets responses, which may lack just one route
  /// or CA.
  private mutating func move(
    _ host: HostAddress, after attempt: RequestAttempt, _ incident: inout HostIncident, at now: Instant
  ) {
    let (node, avoided) = (attempt.node, incident.move?.avoided)
    // A failed probe says nothing about the move that the host already has.
    guard avoided == nil || !isEjected(node) else { return }
    if let move = incident.move, !move.isSuperseded(by: attempt), !isEjected(move.origin) {
      incident.move?.recordFailure(attempt, respondedAt: self[node].respondedAt, at: now)
    } else if hasNoResponse(since: attempt) || attempt.isRetry && !attempt.isHang {
      incident.move = HostMove(after: attempt, respondedAt: self[node].respondedAt, at: now)
    }
    if incident.move?.avoided != avoided { changes.append(.moved(host, from: node)) }
  }

  /// A failure counts against its node, and in favor of the others that have failed on that host.
  private mutating func weigh(
    _ attempt: RequestAttempt, on host: HostAddress, _ incident: HostIncident, at now: Instant
  ) {
    let node = attempt.node
    let peers = incident.hasWitness ? [] : incident.failedNodes.filter { $0 != node && contains($0) }
    for peer in peers { update(peer, at: now) { $0.record(.failed, on: host) } }
    guard hasNoResponse(since: attempt) else { return }
    let outcome: FailureStreak.PeerOutcome = incident.hasWitness ? .succeeded : peers.isEmpty ? .unknown : .failed
    let peerResponse = respondedAt == self[node].respondedAt ? nil : respondedAt
    update(node, at: now) {
      $0.recordFailure(on: host, beganAt: attempt.beganAt, peers: outcome)
      if let peerResponse { $0.recordPeerSuccess(at: peerResponse) }
    }
    if !suspects.contains(node), self[node].streak.awaitsPeerSuccess { suspects.append(node) }
  }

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
    case .accuses(let nodes): for peer in nodes { update(peer, at: now) { $0.record(.succeeded, on: host) } }
    case .clears(let nodes): for peer in nodes { update(peer, at: now) { $0.forget(host) } }
    case .inconclusive: break
    }
    incidents.store(incident, of: host)
  }

  private mutating func accuse(_ move: HostMove, of host: HostAddress) {
    guard (self[move.origin].respondedAt ?? .zero) < move.since else { return }
    if let hangs = self[move.origin].hangs.takeAccusation() { changes.append(.accusedOfHangs(move.origin, hangs)) }
    if move.isUntried, self[move.origin].hangs.recordWitness(host) { changes.append(.hanging(move.origin)) }
  }

  /// Failures are quicker than responses, so a streak may be complete before the first peer succeeds. A later job
  /// says nothing about the hosts of an earlier one.
  private mutating func reviewSuspects(after attempt: RequestAttempt, at now: Instant) {
    for node in exchange(&suspects, with: []) where attempt.dispatchedAt <= self[node].failedAt {
      update(node, at: now) { $0.recordPeerSuccess(at: now) }
    }
  }

  // MARK: Decisions

  /// Changes a node's streak, and acts on the result.
  private mutating func update(_ node: NodeID, at now: Instant, _ change: (inout FailureStreak) -> Void) {
    guard contains(node), ejection(of: node).map({ ejections[$0].isProven }) != true else { return }
    change(&self[node].streak)
    if ejectsNodes, !isEjected(node), ejections.count < nodeCount / 2, self[node].streak.justifiesEjection {
      ejections.append(Ejection(of: node, at: now))
      changes.append(.ejected(node))
    }
    guard let index = ejection(of: node) else { return }
    if self[node].streak.hasWitness { ejections[index].prove() }
    if self[node].streak.blamesOnlyHosts { restore(node, at: now) }
  }

  private mutating func restore(_ node: NodeID, at now: Instant) {
    if !self[node].streak.isEmpty { self[node].streak = FailureStreak() }
    guard let index = ejection(of: node) else { return }
    ejections.remove(at: index)
    self[node].restoredAt = now
    changes.append(.restored(node))
  }
}
