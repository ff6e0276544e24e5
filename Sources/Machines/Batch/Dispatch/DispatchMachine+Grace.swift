import Clockwork

/// Nodes that cannot be reached, but whose process may be alive.
extension DispatchMachine {
  /// Whether gossip has declared the node dead, and shards are waiting for its return.
  package func awaitsReturn(of node: String) -> Bool { nodes[node]?.isUnreachable == true }

  /// Repeatable tasks are queued again at once. The node stays known while a shard waits for it.
  mutating func markUnreachable(_ name: String, at now: Instant, into effects: inout [Effect]) {
    let out = shardsOut(on: name)
    let awaited = out.filter { isWorthWaiting(for: $0) }
    let givenUp = out.filter { !awaited.contains($0) }
    abandoned.add(givenUp.compactMap { ways[$0]?.wireID }, of: name, until: now + grace * 2, at: now)
    guard !awaited.isEmpty else { return endLeave(of: name, into: &effects) }
    takeover.forget(name)
    nodes[name]?.isUnreachable = true
    describe(name)
    withdrawUnsent(from: name, into: &effects)
    for id in givenUp { give(up: id, .broken, "gossip has declared its node dead", into: &effects) }
    for id in awaited {
      tell(.shardStranded(id))
      beginOutage(of: id, at: now)
    }
  }

  /// The node has responded. Tries that began during the outage may hang for many seconds, so they start over.
  mutating func markReachable(_ name: String, into effects: inout [Effect]) {
    for wireID in abandoned.remove(of: name) { effects.append(.forget(wireID: wireID, node: name)) }
    guard awaitsReturn(of: name) else { return }
    nodes[name]?.isUnreachable = false
    for id in shardsOut(on: name) where ways[id]?.outage.deadline != nil { reattach(id, into: &effects) }
  }

  /// Starts the grace period, unless it is running.
  mutating func beginOutage(of id: ShardID, at now: Instant) {
    guard ways[id]?.outage.deadline == nil else { return }
    let wait = isWorthWaiting(for: id) ? grace : min(grace, DispatchLimits.defaultGrace)
    if let deadline = ways[id]?.outage.begin(at: now, grace: wait) { timers.add(deadline, .graceEnds(id)) }
  }

  mutating func endGrace(of id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard let way = ways[id], let deadline = way.outage.deadline, deadline <= now else { return }
    guard let extended = ways[id]?.outage.extend(at: now) else {
      let end: ShardEnd = nodes[way.shard.node]?.leavesBy == nil ? .broken : .left
      return give(up: id, end, "its node was unreachable for longer than --grace", into: &effects)
    }
    timers.add(extended, .graceEnds(id))
    reattach(id, into: &effects)
  }

  private mutating func reattach(_ id: ShardID, into effects: inout [Effect]) {
    if ways[id]?.isOpen == true { effects.append(.breakOff(id)) }
    attach(id, into: &effects)
  }

  /// Whether giving the shard up could end a task as `unknown` or `rejected`.
  func isWorthWaiting(for id: ShardID) -> Bool {
    ways[id]?.shard.entries.contains { !$0.isRepeatable } == true || scheduler.isDecisiveTrial(id)
  }

  private func shardsOut(on node: String) -> [ShardID] {
    ways.filter { $0.value.shard.node == node && $0.value.isOut }.keys.sorted { $0.slot < $1.slot }
  }
}
