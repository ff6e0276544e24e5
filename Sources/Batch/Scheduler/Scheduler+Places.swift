import Clockwork
import Messages

/// Places that only some tasks need: a worker's process, a connection to their host (`NarrowPlaces`).
extension Scheduler {
  /// How many more tasks of the lane the node may be given, as far as it is about these.
  func room(for lane: Int, of batch: Int, on node: Int) -> Int {
    least(for: lane, of: batch, on: node) { $0.room(for: $1) }
  }

  /// How many of them would begin there at once.
  func freePlaces(for lane: Int, of batch: Int, on node: Int) -> Int {
    least(for: lane, of: batch, on: node) { $0.free(for: $1) }
  }

  private func least(
    for lane: Int, of batch: Int, on node: Int, _ places: (NarrowPlaces, NarrowPlaces.Name) -> Int
  ) -> Int {
    let host = batches[batch].lanes[lane].host
    let atHost = host == 0 ? .max : places(nodes[node].narrow, .host(host)) / placesAtHost(of: lane, in: batch)
    return nodes[node].narrow.hasWorkers
      ? min(atHost, places(nodes[node].narrow, worker(of: lane, in: batch))) : atHost
  }

  /// What waits there for places of the lane could begin elsewhere.
  mutating func keepNoneWaiting(for lane: Int, of batch: Int, on node: Int) {
    let host = batches[batch].lanes[lane].host
    if host != 0, !isFlow(lane, in: batch) { nodes[node].narrow.keepNoneWaiting(for: .host(host)) }
    if nodes[node].narrow.hasWorkers { nodes[node].narrow.keepNoneWaiting(for: worker(of: lane, in: batch)) }
  }

  /// What a task of the lane takes for as long as it runs, if a node has few of them.
  func narrowPlace(of lane: Int, in batch: Int) -> NarrowPlaces.Name {
    let host = batches[batch].lanes[lane].host
    return host == 0 || isFlow(lane, in: batch) ? worker(of: lane, in: batch) : .host(host)
  }

  /// The first lane of a stream of which the node begins a task soon.
  func laneWithPlace(in stream: Int, of batch: Int, on node: Int) -> LaneStream.Position? {
    batches[batch].streams[stream].position(in: batches[batch].lanes, looks: SchedulerLimits.lanesLookedAt) {
      room(for: $0, of: batch, on: node) > 0
    }
  }

  /// Puts lanes behind the others of their priority for whose tasks the node has no places, where there are more than
  /// one look takes in: else what turns to a hundred hosts that do not answer would hide all behind it.
  mutating func passOverFullLanes(of turn: Turn, on node: Int) {
    guard !nodes[node].narrow.isEmpty, let batch = batches.slot(of: turn.batch),
      batches[batch].streams[turn.stream].laneCount > SchedulerLimits.lanesLookedAt
    else { return }
    for _ in 0..<SchedulerLimits.looksInTurn {
      let levels = batches[batch].streams[turn.stream].levelsHidden(
        behind: SchedulerLimits.lanesLookedAt, in: batches[batch].lanes
      ) { room(for: $0, of: batch, on: node) > 0 }
      guard !levels.isEmpty else { return }
      batches[batch].turn(levels, of: turn.stream)
    }
  }

  mutating func takePlaces(_ tasks: Int, of lane: Int, in batch: Int, on node: Int) {
    if nodes[node].narrow.hasWorkers { nodes[node].narrow.took(tasks, of: worker(of: lane, in: batch)) }
    let host = batches[batch].lanes[lane].host
    if host != 0 { nodes[node].narrow.took(tasks * placesAtHost(of: lane, in: batch), of: .host(host)) }
  }

  /// A flow counts double until it has begun, and then not at all: fewer wait on a node than it has connections.
  private func placesAtHost(of lane: Int, in batch: Int) -> Int { isFlow(lane, in: batch) ? 2 : 1 }

  private func isFlow(_ lane: Int, in batch: Int) -> Bool {
    types[batches[batch].types[Int(batches[batch].kind(of: lane).type)].type].isFlow
  }

  /// Remembers which tasks of a shard that goes out have a place for their first connection alone.
  mutating func noteStarting(_ key: ShardID, at now: Instant) {
    let slot = Int(key.slot)
    let (batch, node) = (shards[slot].batch, shards[slot].node)
    guard batches[batch].types.contains(where: { types[$0.type].isFlow }) else { return }
    for entry in shards[slot].entries {
      let lane = Int(batches[batch].tasks[Int(entry.index)].lane)
      if batches[batch].lanes[lane].host != 0, isFlow(lane, in: batch) { shards[slot].starting.insert(entry.index) }
    }
    guard !shards[slot].starting.isEmpty else { return }
    nodes[node].starting.append(key)
    timers.set(now + SchedulerLimits.heldIsKnownAfter, .node(nodes.key(of: node)))
  }

  /// A node of an earlier version never says that its flows have begun: what it does not hold by then has.
  mutating func settleStarting(of node: Int, at now: Instant) {
    while let key = nodes[node].starting.first {
      if let slot = shards.slot(of: key), shards[slot].node == node {
        guard now - shards[slot].sentAt >= SchedulerLimits.heldIsKnownAfter else { return }
        freeStarted(of: slot)
      }
      _ = nodes[node].starting.popFirst()
    }
  }

  /// Flows that their node does not hold have their first connection: others may come for it.
  mutating func freeStarted(of slot: Int) {
    guard !shards[slot].starting.isEmpty else { return }
    let batch = shards[slot].batch
    var opens = false
    for index in shards[slot].starting where !batches[batch].tasks[Int(index)].isHeld {
      opens = leaveStart(Int(index), of: slot) || opens
    }
    if opens { touch(shards[slot].node) }
  }

  /// - Returns: whether there is room for more.
  private mutating func leaveStart(_ index: Int, of slot: Int) -> Bool {
    guard shards[slot].starting.remove(UInt32(index)) != nil else { return false }
    let batch = shards[slot].batch
    let host = batches[batch].lanes[Int(batches[batch].tasks[index].lane)].host
    return nodes[shards[slot].node].narrow.left(.host(host), 2)
  }

  /// Beside the batch's turns.
  mutating func takePlaces(of entries: [Shard.Entry], in batch: Int, on node: Int) {
    for entry in entries {
      takePlaces(1, of: Int(batches[batch].tasks[Int(entry.index)].lane), in: batch, on: node)
      countRunning(1, of: entry.index, in: batch)
    }
  }

  /// A running task leaves its node.
  mutating func leaveNode(_ index: Int, of slot: Int) {
    let (node, batch) = (shards[slot].node, shards[slot].batch)
    nodes[node].out -= 1
    countRunning(-1, of: UInt32(index), in: batch)
    if shards[slot].isYoung { nodes[node].starts.left() }
    if batches[batch].tasks[index].hasLosses { nodes[node].peril.unmark() }
    let lane = Int(batches[batch].tasks[index].lane)
    let host = batches[batch].lanes[lane].host
    var opens = false
    if host != 0 {
      opens = isFlow(lane, in: batch) ? leaveStart(index, of: slot) : nodes[node].narrow.left(.host(host))
    }
    if nodes[node].narrow.hasWorkers { opens = nodes[node].narrow.left(worker(of: lane, in: batch)) || opens }
    guard opens, nodes[node].lacksPlaces else { return }
    // Its room was not what the next one waited for.
    (nodes[node].roomWaitedFor, nodes[node].lacksPlaces) = (0, false)
  }

  /// Whether a task may be held by its node: for a connection, or a worker's process.
  func mayWaitForPlace(_ index: Int, of batch: Int, on node: Int) -> Bool {
    let lane = Int(batches[batch].tasks[index].lane)
    if batches[batch].lanes[lane].host != 0 || isFlow(lane, in: batch) { return true }
    let type = types[batches[batch].types[Int(batches[batch].kind(of: lane).type)].type].wish.type
    return nodes[node].narrow.hasWorkers && nodes[node].report.places[type] != nil
  }

  /// An attempt has ended there and says how long such a task takes.
  mutating func noteLength(_ end: AttemptEnd, of slot: Int) {
    let (node, batch) = (shards[slot].node, shards[slot].batch)
    let lane = Int(batches[batch].tasks[end.index].lane)
    let host = batches[batch].lanes[lane].host
    if host != 0, !isFlow(lane, in: batch) { nodes[node].narrow.note(end.durationMilliseconds, of: .host(host)) }
    guard nodes[node].narrow.hasWorkers else { return }
    nodes[node].narrow.note(end.durationMilliseconds, of: worker(of: lane, in: batch))
  }

  private func worker(of lane: Int, in batch: Int) -> NarrowPlaces.Name {
    types[batches[batch].types[Int(batches[batch].kind(of: lane).type)].type].worker
  }
}

extension BatchState {
  mutating func turn(_ levels: [Int], of stream: Int) {
    for level in levels { streams[stream].turn(level, by: SchedulerLimits.lanesLookedAt, in: &lanes) }
  }
}
