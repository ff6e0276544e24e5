import Clockwork

/// Who gets the next shard, and how large it is.
extension Scheduler {
  mutating func dispatch(at now: Instant, into effects: inout [Effect]) {
    defer { touchedNodes.removeAll(keepingCapacity: true) }
    guard !isFull else { return }
    round += 1
    sendTrials(at: now, into: &effects)
    if mustDispatchAll {
      mustDispatchAll = false
      for node in nodeList {
        nodes[node].roomWaitedFor = 0
        nodes[node].settleBegun(&shards, of: node, at: now)
        settleStarting(of: node, at: now)
      }
      serveAll(at: now, into: &effects)
      for node in nodeList {
        while relieveOthers(with: node, at: now, into: &effects) {}
        noteFullWindow(node, at: now)
      }
    } else {
      for node in touchedNodes where nodes.contains(node) {
        nodes[node].settleBegun(&shards, of: node, at: now)
        settleStarting(of: node, at: now)
        guard nodes[node].room >= nodes[node].roomWaitedFor else { continue }
        while serve(node, at: now, into: &effects) {}
        while relieveOthers(with: node, at: now, into: &effects) {}
        noteFullWindow(node, at: now)
      }
    }
  }

  /// A node with room, among those that are served in a round: the one with most is next, among equals the oldest.
  private struct Candidate: Comparable {
    let room: Int
    /// In the order of their appearance.
    let place: Int
    let node: Int

    static func < (left: Candidate, right: Candidate) -> Bool {
      left.room != right.room ? left.room > right.room : left.place < right.place
    }
  }

  private mutating func serveAll(at now: Instant, into effects: inout [Effect]) {
    var candidates = MinHeap<Candidate>()
    for (place, node) in nodeList.enumerated() where nodes[node].room > 0 && nodes[node].takesShards(at: now) {
      candidates.insert(Candidate(room: nodes[node].room, place: place, node: node))
    }
    while let next = candidates.removeFirst() {
      guard serve(next.node, at: now, into: &effects), nodes[next.node].room > 0 else { continue }
      candidates.insert(Candidate(room: nodes[next.node].room, place: next.place, node: next.node))
    }
  }

  /// Gives the node one shard. False when there is nothing for it now; true also when lanes were put aside instead.
  private mutating func serve(_ node: Int, at now: Instant, into effects: inout [Effect]) -> Bool {
    guard nodes[node].takesShards(at: now), nodes[node].room > 0 else { return false }
    nodes[node].lacksPlaces = !nodes[node].narrow.isEmpty
    guard var turn = nextTurn(for: node) else {
      if turns.homes == 0 { nodes[node].roomWaitedFor = .max }
      return false
    }
    passOverFullLanes(of: turn, on: node)
    var room = roomOf(node, for: turn)
    let hadShare = !hasSpentShare(of: turn, node)
    if room <= 0 || hadShare == false {
      guard let other = nextOtherTurn(for: node) else {
        if hadShare {
          nodes[node].roomWaitedFor = nodes[node].room - room + nodes[node].roomWorthSending
        } else {
          waitForRoom(node, room: nodes[node].room + 1, at: now)
        }
        return false
      }
      (turn, room) = (other, roomOf(node, for: other))
    }
    guard let batch = batches.slot(of: turn.batch) else { return false }
    let share = share(of: batch, stream: turn.stream, for: node, at: now)
    guard room >= min(nodes[node].roomWorthSending, share) || hasWaited(node, at: now) else {
      waitForRoom(node, room: min(nodes[node].roomWorthSending, share) + nodes[node].room - room, at: now)
      return false
    }
    turns.take(turn, of: batch, in: &batches)
    // Pieces of one size, so that the last of them is not a small one.
    let pieces = (share + nodes[node].shardSize - 1) / nodes[node].shardSize
    let size = min(room, (share + pieces - 1) / pieces)
    return send(to: node, batch: batch, queues: queues(of: node), size: size, at: now, into: &effects)
  }

  /// The queues from which a node may be served.
  private func queues(of node: Int) -> [Int] {
    nodes[node].types.flatMap { type in
      guard !nodes[node].narrow.hasWorkers || nodes[node].narrow.room(for: types[type].worker) > 0 else {
        return [Int]()
      }
      return [types[type].queue] + (homes.queue(at: node, for: type).map { [$0] } ?? [])
    }
  }

  mutating func nextTurn(for node: Int) -> Turn? {
    var best: Turn?
    for queue in queues(of: node) {
      if let turn = turns.next(in: queue, of: &batches), best.map({ turn < $0 }) ?? true { best = turn }
    }
    return best
  }

  /// None where the node would begin none of the batch's tasks soon. A small part of each node is kept for batches that
  /// have little out, while another has more than fits.
  private func roomOf(_ node: Int, for turn: Turn) -> Int {
    let room = nodes[node].room
    guard let batch = batches.slot(of: turn.batch) else { return room }
    guard laneWithPlace(in: turn.stream, of: batch, on: node) != nil else { return 0 }
    guard batches[batch].ready > room else { return room }
    let reserve = nodes[node].windowSize / SchedulerLimits.reserveDivisor
    return batches[batch].counts.running >= reserve ? room - reserve : room
  }

  /// The next turn of a batch to which the node's room is open, where the first one in turn may not have it.
  private func nextOtherTurn(for node: Int) -> Turn? {
    queues(of: node).flatMap { turns.all(in: $0) }.filter { turn in
      guard let batch = batches.slot(of: turn.batch), turn.stream < batches[batch].streams.count else { return false }
      return !batches[batch].rests && !batches[batch].streams[turn.stream].isEmpty && roomOf(node, for: turn) > 0
        && !hasSpentShare(of: turn, node)
    }.min()
  }

  private func hasWaited(_ node: Int, at now: Instant) -> Bool {
    guard let since = nodes[node].waitsForRoomSince else { return false }
    return now - since >= SchedulerLimits.linger && nodes[node].shards < SchedulerLimits.exchangesBeforeWaiting
  }

  private mutating func waitForRoom(_ node: Int, room: Int, at now: Instant) {
    nodes[node].roomWaitedFor = room
    guard nodes[node].waitsForRoomSince == nil else { return }
    nodes[node].waitsForRoomSince = now
    timers.set(now + SchedulerLimits.linger, .node(nodes.key(of: node)))
  }

  /// Serves a node from the keyed lanes at home on another one that is overloaded, rests, or has no place for them.
  private mutating func relieveOthers(with node: Int, at now: Instant, into effects: inout [Effect]) -> Bool {
    guard turns.homes > 0, nodes[node].takesShards(at: now), nodes[node].room > 0 else { return false }
    for type in nodes[node].types {
      for other in nodeList where other != node {
        guard let queue = homes.queue(at: other, for: type), let turn = turns.next(in: queue, of: &batches),
          let batch = batches.slot(of: turn.batch),
          mayHandOn(other, at: now) || lacksPlaces(other, for: turn, of: batch)
        else { continue }
        let size = min(nodes[node].room, nodes[node].shardSize)
        if send(to: node, batch: batch, queues: [queue], size: size, at: now, into: &effects) { return true }
      }
    }
    return false
  }

  /// Whether a home has all the connections to a host that it may have: a slow site would else get no more requests
  /// than one node can make. What waits for a worker stays: a key is there so that one node has all of it.
  private func lacksPlaces(_ home: Int, for turn: Turn, of batch: Int) -> Bool {
    guard nodes[home].narrow.toHost != nil, let first = batches[batch].streams[turn.stream].firstLane,
      laneWithPlace(in: turn.stream, of: batch, on: home) == nil
    else { return false }
    let host = batches[batch].lanes[Int(first)].host
    return host != 0 && nodes[home].narrow.room(for: .host(host)) <= 0
  }

  private func mayHandOn(_ node: Int, at now: Instant) -> Bool {
    if !nodes[node].isOpen(at: now) { return true }
    guard nodes[node].room <= 0 else { return false }
    let open = nodeList.filter { nodes[$0].report.availability == .open }
    let fill = open.reduce(into: (load: 0, most: 0)) {
      $0.load += nodes[$1].load
      $0.most += nodes[$1].load + max(0, nodes[$1].room)
    }
    return Double(fill.most) > SchedulerLimits.loadBound * Double(fill.load)
  }
}
