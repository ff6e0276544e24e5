import Clockwork
import Messages

/// Suspends a node for the tasks that only it fails, and restores it.
///
/// | scope | is suspended when |
/// | --- | --- |
/// | `type` | the peers' `FailureRates` cannot explain the node's streak of failures |
/// | `http` | the `OutlierDetector` accuses the node of hangs |
/// | `program` | the node declines a task |
///
/// `NodePreference` then keeps those tasks off the node, and `Prober` tests it. A success restores it, and so does a
/// task that outlasts the failures, because a good one may take hours.
struct Suspender: Sendable {
  private let suspendsNodes: Bool
  /// By type. A type gets its entry with its first failure, so that a job without failures pays for no record.
  private var rates: [String: FailureRates] = [:]
  /// Programs that every node has declined.
  private var unloadable: Set<SuspensionScope> = []

  init(suspendsNodes: Bool) { self.suspendsNodes = suspendsNodes }

  // MARK: Evidence

  /// Nil for an attempt that changes nothing.
  @inline(__always) func evidence(in end: AttemptEnd, of shard: ShardID, _ ledger: borrowing Ledger) -> TypedAttempt? {
    if case .ok = end.outcome, rates.isEmpty, ledger.suspensions.isEmpty { return nil }
    return suspendsNodes ? TypedAttempt(end, of: shard, ledger) : nil
  }

  /// Whether the attempt's duration may be that of a broken node. Quick failures would make the node look fast, and it
  /// would get a long queue just before its suspension.
  func distrusts(_ attempt: TypedAttempt, _ ledger: borrowing Ledger) -> Bool {
    guard case .type(let name) = attempt.scope, ledger.nodes[attempt.type].nodes.count > 1 else { return false }
    return switch attempt.outcome {
    case .failure: rates[name]?.rate(ofPeersOf: attempt.node) ?? 0 < SuspensionLimits.commonFailureRate
    case .decline: !isUnloadable(attempt, ledger)
    case .success, .neither: false
    }
  }

  /// Call it after the task has left its shard.
  mutating func record(_ attempt: TypedAttempt, _ ledger: inout Ledger) {
    if case .decline(let error) = attempt.outcome { return recordDecline(attempt, error, &ledger) }
    if ledger.suspensions.declines > 0 { recordLoad(attempt, &ledger) }
    switch attempt.outcome {
    case .success:
      recordSuccess(on: attempt.node, in: attempt.scope, &ledger)
      for proven in ledger.suspensions.recordPeerSuccess(in: attempt.scope) { report(proven.node, &ledger) }
    case .failure(let error):
      extendSuspension(for: attempt.scope, by: attempt, error, &ledger)
      if case .type(let name) = attempt.scope { weigh(attempt, error, ofType: name, &ledger) }
    case .decline, .neither: break
    }
  }

  private mutating func recordSuccess(on node: NodeID, in scope: SuspensionScope, _ ledger: inout Ledger) {
    if case .type(let name) = scope { rates[name]?.recordSuccess(on: node) }
    restore(node, for: scope, &ledger)
  }

  /// Has no effect on a node that is not suspended.
  private func extendSuspension(
    for scope: SuspensionScope, by attempt: TypedAttempt, _ error: AttemptError, _ ledger: inout Ledger
  ) {
    guard let old = ledger.suspensions[scope, attempt.node] else { return }
    ledger.suspensions.update(attempt.node, for: scope) { $0.recordFailure(lasting: attempt.duration) }
    guard old.probe == attempt.shard else { return }
    let (isConclusive, now) = (old.earliestStart(ledger) == nil, ledger.now)
    ledger.suspensions.update(attempt.node, for: scope) {
      $0.probeFailed(with: error, isConclusive: isConclusive, at: now)
    }
    if isConclusive, !old.hasFailedProbe, ledger.suspensions.hasPeerSuccess(since: old) {
      report(attempt.node, &ledger)
    }
  }

  // MARK: Failures and hangs

  /// A failure counts against its node, and in favor of those that are suspended. It says nothing if no other node may
  /// run such a task.
  private mutating func weigh(
    _ attempt: TypedAttempt, _ error: AttemptError, ofType name: String, _ ledger: inout Ledger
  ) {
    let (node, scope, nodes) = (attempt.node, attempt.scope, ledger.nodes[attempt.type].nodes.count)
    guard nodes > 1 else { return }
    rates[name, default: FailureRates()]
      .recordFailure(on: node, dispatchedAt: ledger.shards[attempt.shard].sentAt, lasting: attempt.duration)
    guard let rates = rates[name] else { return }
    for peer in ledger.suspensions.all(for: scope) where !rates.blames(peer.node) {
      restore(peer.node, for: scope, &ledger)
    }
    guard rates.blames(node), Self.maySuspend(node, for: scope, among: nodes, ledger) else { return }
    let streak = rates.streak(of: node)
    suspend(node, for: scope, FailureSummary(error, longest: streak.longest), watchingSince: streak.since, &ledger)
  }

  /// Requests that are already running are no test, since a longer timeout alone would let them outlast the hangs.
  func suspendForHangs(_ node: NodeID, _ hangs: FailureSummary, _ ledger: inout Ledger) {
    guard suspendsNodes, Self.maySuspend(node, for: .http, among: ledger.nodes.ids.count, ledger) else { return }
    suspend(node, for: .http, hangs, watchingSince: ledger.now + SuspensionLimits.firstProbeDelay, &ledger)
    _ = ledger.suspensions.recordPeerSuccess(in: .http)
  }

  private static func maySuspend(
    _ node: NodeID, for scope: SuspensionScope, among nodes: Int, _ ledger: borrowing Ledger
  )
    -> Bool
  {
    !ledger.suspensions.contains(node, for: scope) && ledger.suspensions.count(for: scope) < nodes / 2
  }

  // MARK: Declines

  /// Whether the attempt was declined, and another node may load its program.
  func sendsElsewhere(_ attempt: TypedAttempt, _ ledger: borrowing Ledger) -> Bool {
    if case .decline = attempt.outcome { !isUnloadable(attempt, ledger) } else { false }
  }

  /// Whether a declined task has no other node to go to, or the table cannot keep it off this one.
  private func isUnloadable(_ attempt: TypedAttempt, _ ledger: borrowing Ledger) -> Bool {
    guard let program = attempt.scope.program(of: ledger.shards[attempt.shard].batch) else { return true }
    let hasCapacity = ledger.suspensions.declines < SuspensionLimits.declinedPrograms
    guard hasCapacity || ledger.suspensions.contains(attempt.node, for: program) else { return true }
    return !ledger.nodes[attempt.type].nodes.contains {
      $0 != attempt.node && ledger.nodes[$0].report.availability != .draining
        && !ledger.suspensions.contains($0, for: program)
    }
  }

  private mutating func recordDecline(_ attempt: TypedAttempt, _ error: AttemptError, _ ledger: inout Ledger) {
    let (node, batch) = (attempt.node, ledger.shards[attempt.shard].batch)
    guard let program = attempt.scope.program(of: batch), ledger.nodes[attempt.type].nodes.count > 1 else { return }
    if ledger.suspensions.contains(node, for: program) {
      extendSuspension(for: program, by: attempt, error, &ledger)
    } else if ledger.suspensions.declines < SuspensionLimits.declinedPrograms {
      suspend(node, for: program, FailureSummary(error, longest: attempt.duration), watchingSince: ledger.now, &ledger)
    } else {
      return
    }
    if isUnloadable(attempt, ledger) { unloadable.insert(program) } else { unloadable.remove(program) }
  }

  /// A batch may have several functions, so a task that was dispatched before the decline restores nothing: the
  /// declined one would return at once. If all nodes have declined, their tasks were at fault.
  private mutating func recordLoad(_ attempt: TypedAttempt, _ ledger: inout Ledger) {
    guard let program = attempt.scope.program(of: ledger.shards[attempt.shard].batch) else { return }
    if unloadable.contains(program) {
      for suspension in ledger.suspensions.all(for: program) { restore(suspension.node, for: program, &ledger) }
    } else if let since = ledger.suspensions[program, attempt.node]?.watchedSince,
      ledger.shards[attempt.shard].sentAt > since
    {
      restore(attempt.node, for: program, &ledger)
    }
  }

  /// The declines of programs that other nodes may still load.
  func declines(_ ledger: borrowing Ledger) -> [Suspension] {
    ledger.suspensions.all { $0.scope.batch != nil && !unloadable.contains($0.scope) }
  }

  // MARK: Running tasks

  /// Restores the node if a task has outlasted its failures.
  mutating func timerFired(for node: NodeID, _ ledger: inout Ledger) {
    let now = ledger.now
    for suspension in ledger.suspensions.all(where: { $0.node == node && $0.reviewAt ?? .distantFuture <= now }) {
      ledger.suspensions.update(node, for: suspension.scope) { $0.reviewAt = nil }
      let start = suspension.earliestStart(ledger)
      if let start, now - start >= suspension.survival {
        recordSuccess(on: node, in: suspension.scope, &ledger)
      } else if start != nil || suspension.awaitsProbe(ledger.shards) {
        Self.watch(node, for: suspension.scope, startedAt: start ?? now, &ledger)
      }
    }
  }

  /// Sets the timer for a task that may outlast the failures.
  static func watch(_ node: NodeID, for scope: SuspensionScope, startedAt start: Instant, _ ledger: inout Ledger) {
    guard let suspension = ledger.suspensions[scope, node], suspension.reviewAt == nil else { return }
    let due = min(start + suspension.survival, ledger.now + SuspensionLimits.longestReviewDelay)
    ledger.suspensions.update(node, for: scope) { $0.reviewAt = due }
    ledger.timers.set(due, .suspendedNode(node))
  }

  // MARK: Nodes and batches

  /// A restart is the usual end of a repair.
  mutating func forget(_ node: NodeID, _ ledger: inout Ledger) {
    for name in rates.keys { rates[name]?.remove(node) }
    rates = rates.filter { !$0.value.isEmpty }
    for suspension in ledger.suspensions.all(where: { $0.node == node }) {
      restore(node, for: suspension.scope, &ledger)
    }
  }

  /// Keeps at most half of a type's nodes suspended after one has left.
  mutating func nodeLeft(_ node: NodeID, _ ledger: inout Ledger) {
    forget(node, &ledger)
    for suspension in ledger.suspensions.all(where: { $0.scope.batch == nil }).reversed() {
      let (scope, name) = (suspension.scope, suspension.scope.typeName)
      let nodes = ledger.nodes.ids.count { scope == .http || ledger.nodes[$0].hasType(name) }
      if ledger.suspensions.count(for: scope) > nodes / 2 { restore(suspension.node, for: scope, &ledger) }
    }
  }

  mutating func forget(_ batch: BatchID, _ ledger: inout Ledger) {
    guard ledger.suspensions.declines > 0 else { return }
    for suspension in ledger.suspensions.all(where: { $0.scope.batch == batch }) {
      ledger.suspensions.remove(suspension.node, for: suspension.scope)
      unloadable.remove(suspension.scope)
    }
  }

  /// The failures of a bad list must not excuse a broken node in the next job. Those of small batches add up.
  mutating func lastBatchEnded(ofType name: String, errors: Int, _ ledger: borrowing Ledger) {
    guard errors >= SuspensionLimits.failuresToSuspend, ledger.suspensions.count(for: .type(name)) == 0 else { return }
    rates[name] = nil
  }

  // MARK: Decisions

  private func suspend(
    _ node: NodeID, for scope: SuspensionScope, _ failure: FailureSummary, watchingSince since: Instant,
    _ ledger: inout Ledger
  ) {
    ledger.suspensions.insert(Suspension(of: node, for: scope, failure, watchedSince: since, at: ledger.now))
    ledger.agenda.add(.demoted(node))
    Self.watch(node, for: scope, startedAt: ledger.now, &ledger)
  }

  private mutating func restore(_ node: NodeID, for scope: SuspensionScope, _ ledger: inout Ledger) {
    guard ledger.suspensions.contains(node, for: scope) else { return }
    ledger.suspensions.remove(node, for: scope)
    unloadable.remove(scope)
    ledger.agenda.add(.nodesChanged(opened: true))
  }

  private func report(_ node: NodeID, _ ledger: inout Ledger) {
    ledger.effects.append(.nodeImpaired(ImpairedNode(node, ledger)))
  }
}
