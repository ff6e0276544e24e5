package import Clockwork
import Messages

/// New priorities and limits for a batch that runs. Nothing here looks at each of its lanes, for there may be millions.
extension Scheduler {
  mutating func changeBatch(_ id: UUIDv7, _ change: BatchChange, at now: Instant, into effects: inout [Effect]) {
    guard let batch = batchSlots[id] else { return effects.append(.ignored(.unknownBatch(id))) }
    guard !batches[batch].isCancelled else { return }
    if let priority = change.priority {
      batches[batch].setPriority(priority)
      turns.reorder(batch, of: batches)
    }
    if !change.limits.isEmpty { setLimits(change.limits, in: batch, at: now) }
    mustDispatchAll = true
  }

  private mutating func setLimits(_ limits: [String: TaskLimit], in batch: Int, at now: Instant) {
    var changed: Set<TaskKey> = []
    for (name, limit) in limits {
      let key = TaskKey(name.utf8)
      changed.insert(key)
      batches[batch].changedLimits[key] = limit
    }
    // Tasks that had no limit were not counted: those that run are from now on.
    for (lane, running) in uncounted(of: changed, in: batch) {
      if let limiter = limiter(of: lane, in: batch) { self.limits.count(running, by: limiter) }
    }
    // Who waits for the old limit comes to his turn, and finds the new one.
    for key in changed {
      for waiter in self.limits.withdraw(batches.key(of: batch), from: key) { goOn(waiter) }
    }
  }

  /// By lane, tasks with one of the keys that run and have no limiter.
  private func uncounted(of keys: Set<TaskKey>, in batch: Int) -> [Int: Int] {
    var running: [Int: Int] = [:]
    for shard in runningShards(of: batch) {
      for entry in shards[shard].entries where isRunning(Int(entry.index), of: batch, in: shard) {
        let lane = Int(batches[batch].tasks[Int(entry.index)].lane)
        guard batches[batch].lanes[lane].limiter == TaskSlot.none, let key = batches[batch].key(of: lane),
          keys.contains(key)
        else { continue }
        running[lane, default: 0] += 1
      }
    }
    return running
  }

  /// Those of the keys that no task of the batch has; none for a batch that is not here, or that has too many lanes to
  /// look at.
  package func unknownKeys(among keys: [String], in id: UUIDv7) -> [String] {
    guard let batch = batchSlots[id], batches[batch].lanes.count <= SchedulerLimits.lanesSearched else { return [] }
    var left = Dictionary(keys.map { (TaskKey($0.utf8), $0) }) { first, _ in first }
    for lane in batches[batch].lanes.indices {
      if let key = batches[batch].key(of: lane), left.removeValue(forKey: key) != nil, left.isEmpty { break }
    }
    return left.values.sorted()
  }
}

extension BatchState {
  fileprivate mutating func setPriority(_ priority: Int8) {
    changedPriority = priority
    for kind in kinds.indices { kinds[kind].priority = priority }
    for stream in streams.indices { streams[stream].merge(into: priority, in: &lanes) }
  }

  /// What the lane's key is owed, as the submitter said last.
  func limit(of lane: Int) -> TaskLimit? {
    guard !changedLimits.isEmpty, let key = key(of: lane), let limit = changedLimits[key] else {
      return kind(of: lane).limit
    }
    return limit
  }
}
