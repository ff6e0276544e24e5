import Clockwork
import Messages

/// Suspends a node for a kind of task that it fails while other nodes (its peers) do not, and later restores the node.
/// The scope of a suspension defines which tasks avoid the node.
///
/// | scope | the node is suspended when |
/// | --- | --- |
/// | `type` | the peers' `FailureRates` cannot explain the node's consecutive failures |
/// | `http` | the `OutlierDetector` finds that the node's requests hang (get no response) |
/// | `program` | the node declines a task because it cannot load the batch's program; see `Declines` |
///
/// `NodePreference` then keeps those tasks off the node, and `Prober` occasionally sends it one as a test (a probe). A
/// success restores the node. So does a task that runs much longer than the failed ones did, because a healthy task may
/// take hours to finish. At most half of the nodes are suspended for one `type` or `http` scope.
///
/// The suspensions themselves are stored in the ledger (the scheduler's state). A streak is a run of consecutive
/// failures on one node.
struct Suspender: Sendable {
  /// If false, the feature is off and no node is ever suspended.
  private let suspendsNodes: Bool
  /// Each node's recent outcomes, by task type and tags, for comparing a node with its peers. An entry is created at
  /// the first failure, so that a cluster without failures tracks nothing.
  private var rates: [NodeConstraint: FailureRates] = [:]
  /// Suspended nodes for which no peer has succeeded since the suspension began, by task type and tags. Until a peer
  /// succeeds, the tasks may be to blame instead of the node.
  private var awaitingPeerSuccess: [NodeConstraint: Set<NodeID>] = [:]

  init(suspendsNodes: Bool) { self.suspendsNodes = suspendsNodes }

  // MARK: Evidence

  /// Classifies a finished attempt as a success, failure or decline of its node, for `record`. Returns nil if the
  /// attempt cannot affect any suspension.
  @inline(__always) func evidence(in result: AttemptResult, of shard: ShardID, _ ledger: borrowing Ledger)
    -> TypedAttempt?
  {
    if case .ok = result.outcome, rates.isEmpty, ledger.suspensions.isEmpty, ledger.failingTypes.isEmpty { return nil }
    return suspendsNodes ? TypedAttempt(result, of: shard, ledger) : nil
  }

  /// Whether the attempt's duration should be left out of speed estimates because the node may be broken. Quick
  /// failures would make the node look fast, and it would get a long queue just before its suspension.
  func shouldIgnoreDuration(_ attempt: TypedAttempt, _ ledger: borrowing Ledger) -> Bool {
    guard attempt.scope != .http, ledger.nodes[attempt.type].nodes.count > 1 else { return false }
    switch attempt.outcome {
    case .failure:
      let rate = rates[attempt.constraint]?.rate(ofPeersOf: attempt.node, busyPeers: attempt.busyPeers(ledger))
      return rate ?? 0 < SuspensionLimits.commonFailureRate
    case .decline: return Declines.shouldRetryElsewhere(attempt, ledger)
    case .success, .workerStartFailure, .inconclusive: return false
    }
  }

  /// Records an attempt's outcome. Call this after the task has been removed from its shard.
  mutating func record(_ attempt: TypedAttempt, _ ledger: inout Ledger) {
    if case .decline(let error) = attempt.outcome { return Declines.record(attempt, error, &ledger) }
    if ledger.suspensions.declineCount > 0 { Declines.recordLoad(attempt, &ledger) }
    switch attempt.outcome {
    case .success:
      rates[attempt.constraint]?.recordSuccess(on: attempt.node)
      restoreAndResetStreak(attempt.node, for: attempt.scope, &ledger)
      if !ledger.failingTypes.isEmpty { ledger.failingTypes.remove(attempt.constraint.type, on: attempt.node) }
      if !awaitingPeerSuccess.isEmpty { recordPeerSuccess(attempt, &ledger) }
    case .failure(let error):
      SuspensionControl.recordFailure(attempt.scope, by: attempt, error, &ledger)
      if attempt.scope != .http { recordFailure(attempt, error, &ledger) }
    case .workerStartFailure(let error):
      ledger.failingTypes.record(.workerStart, error, of: attempt)
    case .decline, .inconclusive: break
    }
  }

  /// Restores a suspended node and resets its failure streak, so that its next failure does not suspend it again.
  private mutating func restoreAndResetStreak(_ node: NodeID, for scope: SuspensionScope, _ ledger: inout Ledger) {
    guard let suspension = ledger.suspensions[scope, node] else { return }
    if case .type = scope { rates[suspension.constraint]?.endStreak(of: node) }
    restore(node, for: scope, &ledger)
  }

  /// Records a success in the suspensions that were waiting for a peer to succeed, and reports each node that is
  /// thereby proven broken.
  private mutating func recordPeerSuccess(_ success: TypedAttempt, _ ledger: inout Ledger) {
    let sentAt = ledger.shards[success.shard].sentAt
    for node in awaitingPeerSuccess.removeValue(forKey: success.constraint)?.sorted(by: { $0.slot < $1.slot }) ?? [] {
      // `isProof` is true if this success completes the proof that the node is broken: a probe failed on the node while
      // a peer succeeded.
      let isProof = ledger.suspensions.update(node, for: success.scope) { $0.peerSucceeded(dispatchedAt: sentAt) }
      if isProof == true { SuspensionControl.report(node, &ledger) }
    }
  }

  // MARK: Failures and hangs

  /// Counts a failure against its node, which may suspend that node. The failure also raises the peer failure rate of
  /// nodes that are already suspended, which may restore them. It is ignored if no other node can run such a task.
  private mutating func recordFailure(_ attempt: TypedAttempt, _ error: AttemptError, _ ledger: inout Ledger) {
    let node = attempt.node
    let scope = attempt.scope
    let constraint = attempt.constraint
    let nodes = ledger.nodes[attempt.type].nodes.count
    let busyPeers = attempt.busyPeers(ledger)
    ledger.failingTypes.remove(constraint.type, on: node)
    guard nodes > 1 else { return }
    ledger.nodes[node].failedAt = ledger.now
    rates[constraint, default: FailureRates()].recordFailure(attempt, dispatchedAt: ledger.shards[attempt.shard].sentAt)
    guard let rates = rates[constraint] else { return }
    for peer in ledger.suspensions.all(for: scope)
    where peer.constraint == constraint && !rates.isOutlier(peer.node, busyPeers: busyPeers) {
      restore(peer.node, for: scope, &ledger)
    }
    guard rates.isOutlier(node, busyPeers: busyPeers), !ledger.suspensions.contains(node, for: scope) else { return }
    guard maySuspend(node, for: scope, among: nodes, ledger) else {
      // A proven suspension shows that such tasks succeed on some node.
      guard ledger.suspensions.all(for: scope).contains(where: { $0.isProven && $0.constraint == constraint }) else {
        return
      }
      return ledger.failingTypes.record(.tooManySuspended, error, of: attempt)
    }
    let streak = rates.streak(of: node)
    let failure = FailureSummary(error, of: attempt.task, longest: streak.longest)
    suspend(
      Suspension(of: node, for: scope, among: constraint, failure, watchedSince: streak.since, at: ledger.now), &ledger)
  }

  /// Suspends the node for `http` tasks. Only requests that start after the suspension can restore the node, because
  /// requests that are already running could outlast the hangs merely by having a longer timeout.
  mutating func suspendForHangs(_ node: NodeID, _ hangs: FailureSummary, _ ledger: inout Ledger) {
    guard suspendsNodes, maySuspend(node, for: .http, among: ledger.nodes.ids.count, ledger) else { return }
    let firstProbe = ledger.now + SuspensionLimits.firstProbeDelay
    suspend(Suspension(of: node, for: .http, among: .anyHTTP, hangs, watchedSince: firstProbe, at: ledger.now), &ledger)
  }

  /// Whether the node is not yet suspended for the scope, and suspending it would leave at least half of `nodes` in
  /// service.
  private func maySuspend(_ node: NodeID, for scope: SuspensionScope, among nodes: Int, _ ledger: borrowing Ledger)
    -> Bool
  {
    !ledger.suspensions.contains(node, for: scope) && ledger.suspensions.count(for: scope) < nodes / 2
  }

  // MARK: Running tasks

  /// Handles the timer that reviews a suspended node's running tasks. Restores the node if one of them has run long
  /// enough to count as a success. Otherwise schedules another review while such a task or a probe is outstanding.
  mutating func timerFired(for node: NodeID, _ ledger: inout Ledger) {
    let now = ledger.now
    for suspension in ledger.suspensions.all(where: { $0.node == node && $0.reviewAt ?? .distantFuture <= now }) {
      ledger.suspensions.update(node, for: suspension.scope) { $0.reviewAt = nil }
      let start = suspension.earliestStart(ledger)
      if let start, now - start >= suspension.survivalThreshold {
        restoreAndResetStreak(node, for: suspension.scope, &ledger)
      } else if start != nil || suspension.awaitsProbe(ledger.shards) {
        SuspensionControl.scheduleReview(node, for: suspension.scope, startedAt: start ?? now, &ledger)
      }
    }
  }

  // MARK: Nodes and batches

  /// Clears the node's failure history and suspensions when it restarts or leaves. A restart usually follows a repair.
  mutating func forget(_ node: NodeID, _ ledger: inout Ledger) {
    for constraint in rates.keys { rates[constraint]?.remove(node) }
    ledger.failingTypes.remove(node)
    for suspension in ledger.suspensions.all(where: { $0.node == node }) {
      restore(node, for: suspension.scope, &ledger)
    }
  }

  /// Forgets a node that has left, and restores other nodes as needed so that at most half of a type's nodes stay
  /// suspended.
  mutating func nodeLeft(_ node: NodeID, _ ledger: inout Ledger) {
    forget(node, &ledger)
    for suspension in ledger.suspensions.all(where: { $0.scope.batch == nil }).reversed() {
      let scope = suspension.scope
      let name = suspension.scope.typeName
      let nodes = ledger.nodes.ids.count { scope == .http || ledger.nodes[$0].hasType(name) }
      if ledger.suspensions.count(for: scope) > nodes / 2 { restore(suspension.node, for: scope, &ledger) }
    }
  }

  /// Called when the last batch that uses `constraint` has ended with `errors` errors. Discards the constraint's
  /// failure rates, so that failures from a job with bad input do not hide a broken node in the next job. A streak is
  /// kept if the batch had few errors, so that the failures of small batches add up.
  mutating func lastBatchEnded(with constraint: NodeConstraint, errors: Int, _ ledger: borrowing Ledger) {
    // Discard the rates if no node has a streak of failures, if the batch had many errors, or if too many entries are
    // stored. Never discard them while a node is suspended on their basis.
    guard let hasStreak = rates[constraint]?.hasStreak,
      !hasStreak || errors >= SuspensionLimits.failuresToSuspend
        || rates.count > SuspensionLimits.maxRetainedFailureRates,
      !ledger.suspensions.all(for: .type(constraint.type)).contains(where: { $0.constraint == constraint })
    else { return }
    rates[constraint] = nil
  }

  // MARK: Decisions

  private mutating func suspend(_ suspension: Suspension, _ ledger: inout Ledger) {
    SuspensionControl.begin(suspension, &ledger)
    awaitingPeerSuccess[suspension.constraint, default: []].insert(suspension.node)
  }

  private mutating func restore(_ node: NodeID, for scope: SuspensionScope, _ ledger: inout Ledger) {
    guard let constraint = ledger.suspensions[scope, node]?.constraint else { return }
    SuspensionControl.end(of: node, for: scope, &ledger)
    guard scope.batch == nil else { return }
    awaitingPeerSuccess[constraint]?.remove(node)
    if awaitingPeerSuccess[constraint]?.isEmpty == true { awaitingPeerSuccess[constraint] = nil }
  }
}
