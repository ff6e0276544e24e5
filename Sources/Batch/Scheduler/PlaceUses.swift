package import Messages

/// What a task turns to: its key, or the host where it has none.
package struct TaskPlace: Hashable, Sendable {
  /// Keys are hashes of 64 bits, hosts numbers of 32.
  private let number: UInt64

  /// Of a task that has neither.
  package static let nowhere = TaskPlace(keyHash: 0, host: 0)

  init(keyHash: UInt64, host: UInt32) { number = keyHash != 0 ? keyHash : UInt64(host) }

  package init(_ key: TaskKey) { number = key.hash }

  /// Nil for a host.
  package var key: TaskKey? { number >> 32 == 0 ? nil : TaskKey(hash: number) }
}

extension TaskPlace: Comparable {
  package static func < (left: TaskPlace, right: TaskPlace) -> Bool { left.number < right.number }
}

/// How many tasks of each key and host run and wait, over all batches: counted as they move, so that nobody who asks
/// walks over batches.
struct PlaceUses: Sendable {
  struct Use: Sendable {
    /// Attempts: a straggler may have two.
    fileprivate(set) var running: Int32 = 0
    fileprivate(set) var waiting: Int32 = 0
    /// The batch that counted here last, and a task of it: the scheduler knows no names, its tasks do.
    fileprivate(set) var batch = SlotKey(slot: 0, generation: 0)
    fileprivate(set) var task = TaskSlot.none
  }

  private(set) var uses: [TaskPlace: Use] = [:]

  subscript(place: TaskPlace) -> Use? { uses[place] }

  mutating func add(running: Int = 0, waiting: Int = 0, of place: TaskPlace, _ batch: SlotKey, _ task: UInt32) {
    guard place != .nowhere, running != 0 || waiting != 0 else { return }
    let isOver = Self.change(&uses[place, default: Use()]) { use in
      use.running += Int32(running)
      use.waiting += Int32(waiting)
      if task != TaskSlot.none { (use.batch, use.task) = (batch, task) }
    }
    if isOver { uses[place] = nil }
  }

  private static func change(_ use: inout Use, _ body: (inout Use) -> Void) -> Bool {
    body(&use)
    return use.running == 0 && use.waiting == 0
  }
}

extension Lane {
  var turnsTo: TaskPlace { TaskPlace(keyHash: keyHash, host: host) }
}

extension Scheduler {
  /// Tasks came into a lane, or left it if they are fewer than none. Of a batch with very many keys only the first ones
  /// are counted: the others would take as much memory as all of it.
  mutating func countWaiting(_ tasks: Int, in lane: Int, of batch: Int) {
    guard lane < SchedulerLimits.lanesCounted else { return }
    let (place, head) = (batches[batch].lanes[lane].turnsTo, batches[batch].lanes[lane].head)
    places.add(waiting: tasks, of: place, batches.key(of: batch), head)
  }

  /// Before tasks leave their lane for a node.
  mutating func countStarts(_ tasks: Int, in lane: Int, of batch: Int) {
    let (place, head) = (batches[batch].lanes[lane].turnsTo, batches[batch].lanes[lane].head)
    let isCounted = lane < SchedulerLimits.lanesCounted
    places.add(running: tasks, waiting: isCounted ? -tasks : 0, of: place, batches.key(of: batch), head)
  }

  mutating func countRunning(_ tasks: Int, of index: UInt32, in batch: Int) {
    let lane = Int(batches[batch].tasks[Int(index)].lane)
    places.add(running: tasks, of: batches[batch].lanes[lane].turnsTo, batches.key(of: batch), index)
  }

  /// Counts all of them anew; for tests.
  func placesHold() -> Bool {
    var counts: [TaskPlace: SIMD2<Int32>] = [:]
    for batch in batches.slots {
      for lane in batches[batch].lanes.prefix(SchedulerLimits.lanesCounted) where lane.count > 0 {
        counts[lane.turnsTo, default: .zero][1] += Int32(lane.count)
      }
    }
    for shard in shards.slots where shards[shard].remaining > 0 {
      let batch = shards[shard].batch
      for entry in shards[shard].entries where isRunning(Int(entry.index), of: batch, in: shard) {
        counts[batches[batch].lanes[Int(batches[batch].tasks[Int(entry.index)].lane)].turnsTo, default: .zero][0] += 1
      }
    }
    counts[.nowhere] = nil
    return counts == places.uses.mapValues { SIMD2($0.running, $0.waiting) }
  }
}
