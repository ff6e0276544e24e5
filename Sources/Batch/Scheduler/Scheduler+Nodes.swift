import Clockwork

extension Scheduler {
  mutating func take(_ report: NodeReport, at now: Instant) {
    wakeHedgeSeekers(at: now)
    guard let node = nodeSlots[report.name] else {
      addNode(report)
      return
    }
    let old = nodes[node].report
    nodes[node].take(report)
    let hasOtherTypes = old.taskTypes != report.taskTypes || old.tags != report.tags
    if hasOtherTypes {
      setTypes(of: node)
    } else if old.places != report.places || old.connectionsPerHost != report.connectionsPerHost {
      setPlaces(of: node)
    }
    if old.repeatableTypes != report.repeatableTypes {
      for type in nodes[node].types { types[type].isRepeatable = nil }
    }
    // Most reports say only how much a node has: of a thousand nodes, one comes each millisecond.
    guard old.availability != report.availability || hasOtherTypes else { return touch(node) }
    mustDispatchAll = true
    switch (old.availability == .open, report.availability == .open) {
    case (false, true): for type in nodes[node].types { replaceLanes(ofType: type) }
    case (true, false): for queue in homes.queues(at: node) { replaceLanes(of: queue) }
    case (true, true) where hasOtherTypes:
      for type in nodes[node].types { replaceLanes(ofType: type) }
    default: break
    }
  }

  mutating func addNode(_ report: NodeReport) {
    let node = Int(nodes.insert(NodeState(report: report, life: quarantine.nextLife())).slot)
    nodeSlots[report.name] = node
    nodeList.append(node)
    setTypes(of: node)
    if report.availability == .open {
      for type in nodes[node].types { replaceLanes(ofType: type) }
    }
    mustDispatchAll = true
  }

  /// Takes over the types of the node's report; lanes at home on it whose type it lost move on.
  private mutating func setTypes(of node: Int) {
    let old = nodes[node].types
    var new: [Int] = []
    let report = nodes[node].report
    let tagged = types.slots.filter { !types[$0].wish.tags.isEmpty && types[$0].wish.isMet(by: report) }
    for type in report.taskTypes.map({ type(for: NodeWish(type: $0)) }) + tagged where !new.contains(type) {
      types[type].references += 1
      new.append(type)
    }
    nodes[node].types = new
    for type in old + new { types[type].isRepeatable = nil }
    setPlaces(of: node)
    for type in old where !new.contains(type) { closeOwnQueue(ofNode: node, type: type) }
    for type in old { releaseType(type) }
  }

  private mutating func setPlaces(of node: Int) {
    nodes[node].narrow.set(nodes[node].report.places, toHost: nodes[node].report.connectionsPerHost)
  }

  /// Whether tasks of a type may run twice whose submitters have not said so: every node that has it says that. Nodes
  /// of the first release never do.
  mutating func isRepeatable(type: Int) -> Bool {
    if let known = types[type].isRepeatable { return known }
    let those = nodeList.filter { nodes[$0].types.contains(type) }
    let name = types[type].wish.type
    let known = !those.isEmpty && those.allSatisfy { nodes[$0].report.repeatableTypes.contains(name) }
    types[type].isRepeatable = known
    return known
  }

  mutating func closeOwnQueue(ofNode node: Int, type: Int) {
    guard let queue = homes.close(at: node, for: type) else { return }
    replaceLanes(of: queue)
    turns.removeQueue(queue, ofHome: true)
    releaseType(type)
  }

  /// The node says that it does not know a type that its report named.
  mutating func withdrawType(_ name: String, from node: Int) {
    nodes[node].report.taskTypes.removeAll { $0 == name }
    nodes[node].withdrawnTypes.insert(name)
    setTypes(of: node)
  }

  mutating func removeNode(_ name: String, at now: Instant, into effects: inout [Effect]) {
    guard let node = nodeSlots[name] else {
      effects.append(.ignored(.unknownNode(name)))
      return
    }
    // Closed first, so that nothing that is queued again is placed here.
    nodes[node].report.availability = .suspect
    nodes[node].report.taskTypes = []
    setTypes(of: node)
    nodes[node].peril.broke()
    for shard in shards.slots where shards[shard].node == node {
      effects.append(.dropShard(shards.key(of: shard)))
      settleShard(shard, .broken, at: now, into: &effects)
    }
    nodeSlots[name] = nil
    nodeList.removeAll { $0 == node }
    nodes.remove(node)
    mustDispatchAll = true
  }
}
