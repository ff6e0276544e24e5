import Clockwork
import Messages

/// Where a lane waits for its turn: lanes without a key at their type, lanes with a key at their home.
extension Scheduler {
  /// Puts a lane that is nowhere to where it waits, if it holds tasks.
  mutating func place(_ lane: Int, of batch: Int) {
    guard batches[batch].lanes[lane].count > 0 else { return }
    guard !batches[batch].rests else {
      return batches[batch].noteResting(lane)
    }
    let type = batches[batch].types[Int(batches[batch].kind(of: lane).type)].type
    guard let key = batches[batch].key(of: lane) else {
      enter(lane, of: batch, queue: types[type].queue)
      return
    }
    if let home = home(of: key, type: type) {
      enter(lane, of: batch, queue: ownQueue(ofNode: home, type: type))
    } else {
      batches[batch].lanes[lane].place = .homeless
      homes.addHomeless(Limiter.Waiter(batch: batches.key(of: batch), lane: UInt32(lane)), of: type)
    }
  }

  /// The open node of the type that ranks highest for the key.
  func home(of key: TaskKey, type: Int) -> Int? {
    var (best, bestRank): (Int?, UInt64) = (nil, 0)
    for node in nodeList where nodes[node].report.availability == .open && nodes[node].types.contains(type) {
      let rank = key.rank(ofNodeWithSeed: nodes[node].seed)
      if best == nil || rank > bestRank { (best, bestRank) = (node, rank) }
    }
    return best
  }

  private mutating func ownQueue(ofNode node: Int, type: Int) -> Int {
    if let queue = homes.queue(at: node, for: type) { return queue }
    let queue = turns.makeQueue(ofHome: true)
    homes.open(queue, at: node, for: type)
    types[type].references += 1
    return queue
  }

  private mutating func enter(_ lane: Int, of batch: Int, queue: Int) {
    let stream: Int
    if let known = batches[batch].streamOfQueue[queue] {
      stream = known
    } else {
      stream = batches[batch].streams.count
      batches[batch].streams.append(LaneStream(queue: queue))
      batches[batch].streamOfQueue[queue] = stream
    }
    batches[batch].enter(lane, stream: stream)
    mustDispatchAll = true
    turns.enter(stream, of: batch, in: &batches)
  }

  /// Takes all lanes out of a queue and places them anew: their home has changed.
  mutating func replaceLanes(of queue: Int) {
    for (batch, lane) in turns.empty(queue, of: &batches) { place(lane, of: batch) }
  }

  /// After a node with the type has opened: lanes that it ranks highest for come to it.
  mutating func replaceLanes(ofType type: Int) {
    for node in nodeList {
      if let queue = homes.queue(at: node, for: type) { replaceLanes(of: queue) }
    }
    for waiter in homes.takeHomeless(of: type) {
      guard let batch = batches.slot(of: waiter.batch) else { continue }
      guard case .homeless = batches[batch].lanes[Int(waiter.lane)].place else { continue }
      batches[batch].lanes[Int(waiter.lane)].place = .nowhere
      place(Int(waiter.lane), of: batch)
    }
  }
}

extension BatchState {
  mutating func enter(_ lane: Int, stream: Int) {
    streams[stream].append(UInt32(lane), priority: priority(of: UInt32(lane)), in: &lanes)
    lanes[lane].place = .ready(stream: UInt32(stream))
    ready += Int(lanes[lane].count)
  }

  mutating func leave(_ position: LaneStream.Position, of stream: Int) {
    streams[stream].remove(position, in: &lanes)
    lanes[position.lane].place = .nowhere
    ready -= Int(lanes[position.lane].count)
  }

  /// Takes the first lane out of a stream.
  mutating func leave(stream: Int) -> Int? {
    guard let lane = streams[stream].removeFirst(in: &lanes).map(Int.init) else { return nil }
    lanes[lane].place = .nowhere
    ready -= Int(lanes[lane].count)
    return lane
  }
}
