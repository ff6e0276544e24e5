import Clockwork

/// Nodes that come, leave in good order, or are gone.
extension DispatchMachine {
  mutating func see(_ report: NodeReport, at now: Instant, into effects: inout [Effect]) {
    markReachable(report.name, into: &effects)
    if nodes[report.name] == nil {
      nodes[report.name] = KnownNode(report: report)
    } else {
      // An intent names the process that was known then, so its shard must not go to another.
      if nodes[report.name]?.report.shardHistory != report.shardHistory {
        withdrawUnsent(from: report.name, into: &effects)
      }
      nodes[report.name]?.report = report
      nodes[report.name]?.leavesBy = nil
    }
    describe(report.name)
    // A repetition of this report would not prove that the process is still alive.
    nodes[report.name]?.report.process = nil
    attachUnseen(of: report.name, at: now, into: &effects)
    ask(report.name, at: now, into: &effects)
  }

  /// Ends what it runs, for a while: it is gone when nothing of it is out.
  mutating func letLeave(_ report: NodeReport, at now: Instant, into effects: inout [Effect]) {
    var report = report
    report.availability = .draining
    see(report, at: now, into: &effects)
    guard hasShardOut(report.name) else { return endLeave(of: report.name, into: &effects) }
    nodes[report.name]?.leavesBy = now + DispatchLimits.leaveDeadline
    timers.add(now + DispatchLimits.leaveDeadline, .leave(report.name))
  }

  mutating func endLeave(of name: String, into effects: inout [Effect]) {
    forget(name, into: &effects)
    effects.append(.nodeForgotten(name))
  }

  mutating func forget(_ name: String, into effects: inout [Effect]) {
    takeover.forget(name)
    guard nodes.removeValue(forKey: name) != nil else { return }
    withdrawUnsent(from: name, into: &effects)
    tell(.nodeGone(name: name))
  }

  mutating func withdrawUnsent(from name: String, into effects: inout [Effect]) {
    let unsent = ways.filter { $0.value.shard.node == name && $0.value.isUnsent }
    for (id, way) in unsent.sorted(by: { $0.key.slot < $1.key.slot }) {
      ways[id] = nil
      effects.append(.breakOff(id))
      takeBack(way.shard, into: &effects)
      tell(.shardEnded(id, .refused(retryAfter: .zero)))
    }
  }

  /// The nodes whose tasks may still turn out lost: they have left with shards, or a shard's exchange has broken.
  package var unsettledNodes: Set<String> {
    let leaving = nodes.filter { $0.value.leavesBy != nil }.keys
    return Set(ways.values.lazy.filter(\.outage.isTold).map(\.shard.node)).union(leaving)
  }

  func hasShardOut(_ node: String) -> Bool { ways.values.contains { $0.shard.node == node && $0.isOut } }

  // MARK: A node that is being reached again

  mutating func noteDetached(_ shard: ShardID, from node: String) {
    let isFirst = nodes[node]?.detached.isEmpty ?? false
    nodes[node]?.detached.insert(shard)
    if isFirst { describe(node) }
  }

  mutating func noteAttached(_ shard: ShardID, to node: String) {
    guard nodes[node]?.detached.remove(shard) != nil, nodes[node]?.detached.isEmpty == true else { return }
    describe(node)
  }

  /// Tells the scheduler what to think of a node: while the exchange of a shard is broken it gets nothing new.
  mutating func describe(_ name: String) {
    guard let node = nodes[name] else { return }
    var report = node.report
    if !node.detached.isEmpty, report.availability == .open { report.availability = .suspect }
    // Batches must not count on it for their task types.
    if node.isUnreachable { (report.availability, report.taskTypes) = (.suspect, []) }
    tell(.node(report))
  }
}
