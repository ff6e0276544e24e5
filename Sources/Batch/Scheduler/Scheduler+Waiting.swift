import Clockwork
import Messages

/// Shards of which tasks wait on their nodes, and when it is looked next whether they are to come back.
struct WaitingElsewhere: Sendable {
  private var shards = Fifo<ShardID>()
  private var isArmed = false
  private var hurriesUntil = Instant.zero
  private(set) var isDue = false

  mutating func add(_ shard: ShardID) { shards.append(shard) }
  mutating func look() { (isArmed, isDue) = (false, true) }

  /// Tasks are to come back, and more of their kind may wait in any shard.
  mutating func hurry(at now: Instant) { hurriesUntil = now + SchedulerLimits.hurry }

  /// - Returns: for when a timer is to be set; nil where none is wanted.
  mutating func arm(at now: Instant) -> Instant? {
    guard !isArmed, !shards.isEmpty else { return nil }
    isArmed = true
    return now + (now < hurriesUntil ? SchedulerLimits.hurriedLookGap : SchedulerLimits.waitingLookGap)
  }

  /// Those that have waited longest for a look.
  mutating func take(_ most: Int) -> [ShardID] {
    isDue = false
    return (0..<min(most, shards.count)).compactMap { _ in shards.popFirst() }
  }
}

/// A node is asked to hand back a task that waits there, for a worker's process or a connection to its host:
/// - when its batch is paused, or the target of its key wants to be left alone;
/// - when far more wait than the node begins soon: nothing could overtake them, and all would be lost with the node;
/// - when another node has a place by now. For that, one with a key stays: one node is to have all of that key.
extension Scheduler {
  mutating func watchWaiting(_ slot: Int, at now: Instant) {
    guard !shards[slot].isWatched else { return }
    shards[slot].isWatched = true
    waitingElsewhere.add(shards.key(of: slot))
    lookLater(at: now)
  }

  private mutating func lookLater(at now: Instant) {
    if let due = waitingElsewhere.arm(at: now) { timers.set(due, .waiting) }
  }

  /// Behind all that could be sent: what has a place now, nothing in line wants.
  mutating func fetchWaiting(at now: Instant, into effects: inout [Effect]) {
    guard waitingElsewhere.isDue else { return }
    var lanesLeft = SchedulerLimits.waitingLanesLookedAt
    for key in waitingElsewhere.take(SchedulerLimits.waitingShardsLookedAt) {
      guard let slot = shards.slot(of: key), let batch = batches.slot(of: shards[slot].batchKey) else { continue }
      let waiting = shards[slot].entries.map { Int($0.index) }.filter { index in
        isRunning(index, of: batch, in: slot) && batches[batch].tasks[index].isHeld
      }
      guard !waiting.isEmpty else {
        shards[slot].isWatched = false
        continue
      }
      waitingElsewhere.add(key)
      // What is on its way back has its place elsewhere already.
      guard shards[slot].fetched.isEmpty, !batches[batch].isCancelled else { continue }
      let single = waiting.filter { !batches[batch].tasks[$0].isHedged }
      var fetched = unwanted(among: single, of: slot, at: now)
      if fetched.isEmpty {
        fetched = wantedElsewhere(among: single, of: slot, lanesLeft: &lanesLeft, at: now)
      } else {
        waitingElsewhere.hurry(at: now)
      }
      guard !fetched.isEmpty else { continue }
      shards[slot].fetched.formUnion(fetched.map { UInt32($0) })
      effects.append(.fetch(key, node: nodes[shards[slot].node].name, fetched))
    }
    lookLater(at: now)
  }

  /// Those that are not to begin now, and those that are too many. The last one first, for each goes to the front of
  /// its lane.
  private mutating func unwanted(among waiting: [Int], of slot: Int, at now: Instant) -> [Int] {
    let (batch, node, wait) = (shards[slot].batch, shards[slot].node, now - shards[slot].sentAt)
    if batches[batch].isPaused { return waiting.reversed() }
    var surplus: [NarrowPlaces.Name: Int] = [:]
    return waiting.reversed().filter { index in
      let lane = Int(batches[batch].tasks[index].lane)
      if !pauses.isEmpty, let key = batches[batch].key(of: lane), pauses.end(of: key, at: now) != nil { return true }
      guard wait >= SchedulerLimits.heldTooLong else { return false }
      let place = narrowPlace(of: lane, in: batch)
      let left = surplus[place] ?? nodes[node].narrow.surplus(of: place, after: wait)
      surplus[place] = left - 1
      return left > 0
    }
  }

  /// Those that other nodes would begin at once.
  private mutating func wantedElsewhere(
    among waiting: [Int], of slot: Int, lanesLeft: inout Int, at now: Instant
  ) -> [Int] {
    let (batch, node) = (shards[slot].batch, shards[slot].node)
    guard !isFull, !batches[batch].rests else { return [] }
    var places: [Int: Int] = [:]
    var (fetched, lanes): ([Int], Set<Int>) = ([], [])
    for index in waiting where mayWaitForPlace(index, of: batch, on: node) {
      let lane = Int(batches[batch].tasks[index].lane)
      if places[lane] == nil {
        guard lanesLeft > 0 else { break }
        lanesLeft -= 1
        places[lane] = freePlaces(for: lane, of: batch, besides: node, at: now)
      }
      guard let left = places[lane], left > 0 else { continue }
      places[lane] = left - 1
      fetched.append(index)
      lanes.insert(lane)
    }
    for lane in lanes { keepNoneWaiting(for: lane, of: batch, on: node) }
    return fetched
  }

  /// How many tasks of a lane the other nodes would begin at once.
  private func freePlaces(for lane: Int, of batch: Int, besides holder: Int, at now: Instant) -> Int {
    guard batches[batch].key(of: lane) == nil else { return 0 }
    let type = batches[batch].types[Int(batches[batch].kind(of: lane).type)].type
    var free = 0
    for node in nodeList where node != holder && nodes[node].room > 0 && nodes[node].takesShards(at: now) {
      guard nodes[node].types.contains(type) else { continue }
      free += max(0, min(nodes[node].room, freePlaces(for: lane, of: batch, on: node)))
    }
    return free
  }
}
