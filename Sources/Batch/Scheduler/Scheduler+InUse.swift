package import Clockwork
package import Messages

/// An attempt that is under way.
package struct RunningTask: Sendable {
  package let index: Int
  package let node: String
  package let sentAt: Instant
}

/// What a key, or a host where tasks have no key, is allowed and has: over all batches.
package struct PlaceInUse: Sendable {
  package let place: TaskPlace
  package let running: Int
  package let waiting: Int
  /// A batch that has tasks there, one of them, and what that batch allows it.
  package let batch: UUIDv7
  package let example: Int
  package let limit: TaskLimit?
}

extension Scheduler {
  /// The oldest first. Looks at some shards only: those that were sent first.
  package func oldestRunning(of id: UUIDv7, upTo most: Int) -> [RunningTask] {
    guard let batch = batchSlots[id] else { return [] }
    var found: [RunningTask] = []
    for shard in runningShards(of: batch).prefix(SchedulerLimits.lanesInLine) where found.count < most {
      let entries = shards[shard].entries.lazy.map { Int($0.index) }.filter { [self] index in
        isRunning(index, of: batch, in: shard) && !batches[batch].tasks[index].isHeld
      }
      found += entries.prefix(most - found.count).map {
        RunningTask(index: $0, node: nodes[shards[shard].node].name, sentAt: shards[shard].sentAt)
      }
    }
    return found
  }

  /// Everything that tasks of running batches turn to, in no order.
  package var placesInUse: some Collection<(place: TaskPlace, running: Int, waiting: Int)> {
    places.uses.lazy.map { ($0.key, Int($0.value.running), Int($0.value.waiting)) }
  }

  /// Nil where no task runs or waits.
  package func placeInUse(_ place: TaskPlace) -> PlaceInUse? {
    guard let use = places[place] else { return nil }
    if let batch = batches.slot(of: use.batch) { return placeInUse(byTask: Int(use.task), of: batches[batch].id) }
    // The batch that counted last has ended: of the others one that waits is at hand.
    return place.key.flatMap { keyInLine($0) }.flatMap { placeInUse(byTask: $0.example, of: $0.batch) }
  }

  /// Nil for a batch that has ended.
  package func placeInUse(byTask index: Int, of id: UUIDv7) -> PlaceInUse? {
    guard let batch = batchSlots[id], batches[batch].tasks.indices.contains(index) else { return nil }
    let place = batches[batch].place(of: index)
    let use = places[place] ?? PlaceUses.Use()
    return PlaceInUse(
      place: place, running: Int(use.running), waiting: Int(use.waiting), batch: id, example: index,
      limit: batches[batch].limit(of: Int(batches[batch].tasks[index].lane)))
  }
}
