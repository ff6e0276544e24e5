import Clockwork

/// Tracks nodes as they join, leave gracefully or disappear, and keeps the scheduler informed. `transfers` holds the
/// state of each shard in flight. A shard is detached while its connection is broken and the coordinator is trying to
/// resume its result stream.
extension DispatchMachine {
  /// Adds a node or updates its status.
  mutating func updateNode(_ report: NodeReport, at now: Instant, into effects: inout [Effect]) {
    markReachable(report.name, into: &effects)
    if nodes[report.name] == nil {
      nodes[report.name] = KnownNode(report: report)
    } else {
      // `shardHistory` identifies the node's process, so a different value means that the node has restarted. The
      // journal's record of an unsent shard names the old process, so the shard must not go to the new one.
      if nodes[report.name]?.report.shardHistory != report.shardHistory {
        withdrawUnsent(from: report.name, into: &effects)
      }
      nodes[report.name]?.report = report
      nodes[report.name]?.leavesBy = nil
    }
    reportNodeToScheduler(report.name)
    // The stored report is passed to the scheduler again later. Clear its process ID, so that the scheduler does not
    // take it as new proof that the process is alive.
    nodes[report.name]?.report.process = nil
    // Resume the shards that an earlier coordinator process sent to this node.
    attachUnseen(of: report.name, at: now, into: &effects)
    requestShardList(report.name, at: now, into: &effects)
  }

  /// Handles a graceful leave. The node gets until a deadline to finish its shards, and is removed as soon as none is
  /// left.
  mutating func beginLeave(_ report: NodeReport, at now: Instant, into effects: inout [Effect]) {
    var report = report
    report.availability = .draining
    updateNode(report, at: now, into: &effects)
    guard hasSentShards(report.name) else { return endLeave(of: report.name, into: &effects) }
    nodes[report.name]?.leavesBy = now + DispatchLimits.leaveDeadline
    timers.add(now + DispatchLimits.leaveDeadline, .leave(report.name))
  }

  /// Removes the node and emits `Effect.nodeForgotten`.
  mutating func endLeave(of name: String, into effects: inout [Effect]) {
    removeNode(name, into: &effects)
    effects.append(.nodeForgotten(name))
  }

  /// Removes the node, requeues the tasks of its unsent shards, and reports it to the scheduler as gone.
  mutating func removeNode(_ name: String, into effects: inout [Effect]) {
    takeover.forget(name)
    guard nodes.removeValue(forKey: name) != nil else { return }
    withdrawUnsent(from: name, into: &effects)
    notifyScheduler(.nodeGone(name: name))
  }

  /// Ends the node's shards that have not been sent yet, so that the scheduler queues their tasks again.
  mutating func withdrawUnsent(from name: String, into effects: inout [Effect]) {
    let unsent = transfers.filter { $0.value.shard.node == name && $0.value.isUnsent }
    for (id, transfer) in unsent.sorted(by: { $0.key.slot < $1.key.slot }) {
      transfers[id] = nil
      effects.append(.abortRequest(id))
      retractIntent(transfer.shard, into: &effects)
      notifyScheduler(.shardEnded(id, .refused(retryAfter: .zero)))
    }
  }

  /// The nodes whose tasks may still turn out to be lost: nodes that have left with unfinished shards, and nodes with a
  /// detached shard.
  package var unsettledNodes: Set<String> {
    let leaving = nodes.filter { $0.value.leavesBy != nil }.keys
    // A shard's `outage.isLogged` is true for as long as the shard is detached.
    return Set(transfers.values.lazy.filter(\.outage.isLogged).map(\.shard.node)).union(leaving)
  }

  func hasSentShards(_ node: String) -> Bool { transfers.values.contains { $0.shard.node == node && $0.isSent } }

  // MARK: Detached shards

  mutating func markDetached(_ shard: ShardID, from node: String) {
    let isFirst = nodes[node]?.detached.isEmpty ?? false
    nodes[node]?.detached.insert(shard)
    if isFirst { reportNodeToScheduler(node) }
  }

  mutating func markAttached(_ shard: ShardID, to node: String) {
    guard nodes[node]?.detached.remove(shard) != nil, nodes[node]?.detached.isEmpty == true else { return }
    reportNodeToScheduler(node)
  }

  /// Reports the node's status to the scheduler. A node with a detached shard is reported as suspect, so that it gets
  /// no new tasks.
  mutating func reportNodeToScheduler(_ name: String) {
    guard let node = nodes[name] else { return }
    var report = node.report
    if !node.detached.isEmpty, report.availability == .open { report.availability = .suspect }
    // Batches must not rely on an unreachable node to run their task types.
    if node.isUnreachable {
      report.availability = .suspect
      report.taskTypes = []
    }
    notifyScheduler(.node(report))
  }
}
