package import Clockwork
package import Messages

/// Tasks that wait for a type that no node has, or for tags that none has with it.
package struct UnmetWish: Sendable {
  package let wish: NodeWish
  /// Whether the type is there, and the tags alone are missing.
  package let hasType: Bool
  package fileprivate(set) var tasks = 0
  /// The batch with most of them.
  package fileprivate(set) var batch: UUIDv7?
  fileprivate var tasksOfBatch = 0
}

/// A key at whose limit tasks wait.
package struct KeyInLine: Sendable {
  package let key: TaskKey
  package let limit: TaskLimit
  package let tasks: Int
  /// The batch with most of them, and a task of that with the key: the scheduler knows no key's name, its tasks do.
  package let batch: UUIDv7
  package let example: Int
}

/// A node that gets nothing new, and has tasks.
package struct NodeInDoubt: Sendable {
  package let name: String
  package let availability: NodeReport.Availability
  package let tasks: Int
}

/// What holds tasks up, over all batches.
extension Scheduler {
  package var unmetWishes: [UnmetWish] {
    let missing = Set(types.slots.filter { types[$0].batches > 0 && !hasNode(ofType: $0) })
    guard !missing.isEmpty else { return [] }
    var unmet: [Int: UnmetWish] = [:]
    for batch in batches.slots where !batches[batch].isCancelled && !batches[batch].isPaused {
      for use in batches[batch].types where use.waiting > 0 && missing.contains(use.type) {
        var wish = unmet[use.type] ?? UnmetWish(wish: types[use.type].wish, hasType: hasNode(besidesTags: use.type))
        wish.tasks += use.waiting
        if use.waiting > wish.tasksOfBatch { (wish.batch, wish.tasksOfBatch) = (batches[batch].id, use.waiting) }
        unmet[use.type] = wish
      }
    }
    return Array(unmet.values)
  }

  package var nodesInDoubt: [NodeInDoubt] {
    nodeList.filter { nodes[$0].out > 0 && [.suspect, .slow].contains(nodes[$0].report.availability) }.map {
      NodeInDoubt(name: nodes[$0].name, availability: nodes[$0].report.availability, tasks: nodes[$0].out)
    }
  }

  /// There may be a million keys: each call looks at the next ones.
  ///
  /// - Returns: those of them at whose limits tasks wait, and from where the next call is to look.
  package func keysInLine(from place: Int, looks: Int) -> (keys: [KeyInLine], next: Int) {
    let end = min(place + looks, limits.end)
    let keys = (min(place, end)..<end).compactMap { keyInLine(at: $0) }
    return (keys, end == limits.end ? 0 : end)
  }

  /// Nil where no task waits for it.
  package func keyInLine(_ key: TaskKey) -> KeyInLine? { limits.slot(of: key).flatMap { keyInLine(at: $0) } }

  private func keyInLine(at limiter: Int) -> KeyInLine? {
    guard let key = limits.key(at: limiter) else { return nil }
    var (tasks, most): (Int, (count: Int, batch: Int, lane: Int)?) = (0, nil)
    for waiter in limits.waiters(at: UInt32(limiter), upTo: SchedulerLimits.lanesInLine) {
      guard let batch = batches.slot(of: waiter.batch), !batches[batch].isCancelled else { continue }
      let count = Int(batches[batch].lanes[Int(waiter.lane)].count)
      tasks += count
      if count > most?.count ?? 0 { most = (count, batch, Int(waiter.lane)) }
    }
    guard let most, let limit = batches[most.batch].limit(of: most.lane) else { return nil }
    return KeyInLine(
      key: key, limit: limit, tasks: tasks, batch: batches[most.batch].id,
      example: Int(batches[most.batch].lanes[most.lane].head))
  }
}
