import Clockwork

/// Handles nodes that are unreachable but whose process may still be alive. A shard on such a node waits for a grace
/// period (`--grace`) while the coordinator tries to re-attach to it (resume its result stream). This matters most for
/// non-repeatable tasks, which must not run twice and so cannot be sent elsewhere. `transfers` holds the state of each
/// shard in flight.
extension DispatchMachine {
  /// Whether gossip has declared the node dead, and shards are waiting for its return.
  package func awaitsReturn(of node: String) -> Bool { nodes[node]?.isUnreachable == true }

  /// Handles gossip declaring the node dead. Shards that are not worth waiting for are abandoned, so their tasks are
  /// queued again at once. The node stays in `nodes` while a shard waits for it.
  mutating func markUnreachable(_ name: String, at now: Instant, into effects: inout [Effect]) {
    let sent = sentShards(on: name)
    let awaited = sent.filter { isWorthWaiting(for: $0) }
    let givenUp = sent.filter { !awaited.contains($0) }
    // Remember the abandoned shards, so that the node can be asked to discard them if it returns.
    abandoned.add(givenUp.compactMap { transfers[$0]?.wireID }, of: name, until: now + grace * 2, at: now)
    // If no shard is worth waiting for, remove the node at once.
    guard !awaited.isEmpty else { return endLeave(of: name, into: &effects) }
    takeover.forget(name)
    nodes[name]?.isUnreachable = true
    reportNodeToScheduler(name)
    withdrawUnsent(from: name, into: &effects)
    for id in givenUp { abort(shard: id, .broken, "gossip has declared its node dead", into: &effects) }
    for id in awaited {
      notifyScheduler(.shardStranded(id))
      beginOutage(of: id, at: now)
    }
  }

  /// Handles a response from the node. Re-attach requests that began during the outage may hang for many seconds, so
  /// they are restarted.
  mutating func markReachable(_ name: String, into effects: inout [Effect]) {
    for wireID in abandoned.remove(of: name) { effects.append(.forget(wireID: wireID, node: name)) }
    guard awaitsReturn(of: name) else { return }
    nodes[name]?.isUnreachable = false
    for id in sentShards(on: name) where transfers[id]?.outage.deadline != nil { reattach(id, into: &effects) }
  }

  /// Starts the shard's grace period, unless it has already started. A shard that is not worth waiting for gets at most
  /// the default period.
  mutating func beginOutage(of id: ShardID, at now: Instant) {
    guard transfers[id]?.outage.deadline == nil else { return }
    let wait = isWorthWaiting(for: id) ? grace : min(grace, DispatchLimits.defaultGrace)
    if let deadline = transfers[id]?.outage.begin(at: now, grace: wait) { timers.add(deadline, .graceEnds(id)) }
  }

  /// Called when the grace period expires. Allows one last try to re-attach, and abandons the shard if that try also
  /// times out.
  mutating func endGrace(of id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard let transfer = transfers[id], let deadline = transfer.outage.deadline, deadline <= now else { return }
    guard let extended = transfers[id]?.outage.extend(at: now) else {
      // `leavesBy` is set only for a node that has left the cluster gracefully.
      let end: ShardEnd = nodes[transfer.shard.node]?.leavesBy == nil ? .broken : .left
      return abort(shard: id, end, "its node was unreachable for longer than --grace", into: &effects)
    }
    timers.add(extended, .graceEnds(id))
    reattach(id, into: &effects)
  }

  private mutating func reattach(_ id: ShardID, into effects: inout [Effect]) {
    if transfers[id]?.hasActiveRequest == true { effects.append(.abortRequest(id)) }
    attach(id, into: &effects)
  }

  /// Whether abandoning the shard could cost a task its result. A non-repeatable task would end as `unknown`. A task
  /// that is suspected of crashing nodes would end as `rejected`, if one more lost node is enough to confirm the
  /// suspicion.
  func isWorthWaiting(for id: ShardID) -> Bool {
    transfers[id]?.shard.entries.contains { !$0.isRepeatable } == true || scheduler.isDecisiveTrial(id)
  }

  /// The shards that have been sent to the node and have not ended.
  private func sentShards(on node: String) -> [ShardID] {
    transfers.filter { $0.value.shard.node == node && $0.value.isSent }.keys.sorted { $0.slot < $1.slot }
  }
}
