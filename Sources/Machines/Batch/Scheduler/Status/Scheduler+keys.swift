package import Clockwork
package import Messages

/// The position of a task that waits for the rate or concurrency limit of its key (its host, or a custom string).
package struct QueuePosition: Sendable, Equatable {
  package let limit: TaskLimit
  /// The number of the key's tasks that are running.
  package let running: Int
  /// The number of the key's tasks that are ahead of this task, over all batches. Counting stops at a million.
  package let ahead: Int
}

/// A key whose limit is holding tasks back, either in the coordinator or in a node's rate limiter (its gate).
package struct ThrottledKey: Sendable {
  package let key: TaskKey
  package let limit: TaskLimit
  package let tasks: Int
  /// The batch with the most throttled tasks, and the index of one such task. The scheduler keeps only hashes of keys,
  /// so the caller reads the key's name from that task.
  package let batch: UUIDv7
  package let example: Int
}

/// The status of a host or custom key that is in use, over all batches.
package struct KeyStatus: Sendable {
  package let key: TaskKey?
  package let running: Int
  package let waiting: Int
  /// A batch that uses the key, the index of an example task in that batch, and that task's limit.
  package let batch: UUIDv7
  package let example: Int
  package let limit: TaskLimit?
}

/// Read-only queries about hosts and keys. No query scans all keys. Tasks wait in lanes (queues of one batch's similar
/// tasks), and a lane is parked while its key's limit blocks it.
extension Scheduler {
  /// A copy-on-write snapshot of all keys' activity, for sorting off the event loop. Callers must skip idle entries.
  package var keyActivity: [KeyActivity] { ledger.keys.activity }

  /// Returns nil if none of the key's tasks is running or waiting.
  package func status(of key: TaskKey) -> KeyStatus? {
    guard let id = ledger.keys.id(of: key), !ledger.keys.activity(of: id).isIdle, let (batch, index) = example(of: id)
    else { return nil }
    return status(ofTask: index, in: ledger.batches[batch].id)
  }

  /// The status of the key that the task uses. The task serves as the example.
  package func status(ofTask index: Int, in id: UUIDv7) -> KeyStatus? {
    guard let batch = batch(id, with: index) else { return nil }
    let profile = ledger.profile(of: ledger.lane(of: index, in: batch))
    let activity = profile.target.effectiveKey.flatMap(ledger.keys.id(of:)).map(ledger.keys.activity(of:))
    return KeyStatus(
      key: profile.target.effectiveKey, running: activity?.running ?? 0, waiting: activity?.waiting ?? 0, batch: id,
      example: index, limit: profile.limit)
  }

  /// Scans `count` slots of the key table, starting at `slot`.
  ///
  /// - Returns: the throttled keys in those slots, and the slot at which the next call should start.
  package func throttledKeys(from slot: Int, examining count: Int) -> (keys: [ThrottledKey], next: Int) {
    let end = min(slot + count, ledger.keys.activity.count)
    let keys = (min(slot, end)..<end).compactMap(ledger.keys.id(at:)).compactMap(throttled)
    return (keys, end == ledger.keys.activity.count ? 0 : end)
  }

  package func throttledKey(_ key: TaskKey) -> ThrottledKey? { ledger.keys.id(of: key).flatMap(throttled) }

  /// Returns nil if the task is not waiting for a limit.
  package func queuePosition(of index: Int, in id: UUIDv7) -> QueuePosition? {
    guard let batch = batch(id, with: index), case let task = ledger.batches[batch].tasks[index],
      WaitingReason(of: task, in: batch, ledger) == .limit, case let ref = LaneRef(batch: batch, lane: task.lane),
      let limit = ledger.profile(of: ref).limit,
      let key = ledger.profile(of: ref).target.effectiveKey.flatMap(ledger.keys.id(of:))
    else { return nil }
    let activity = ledger.keys.activity(of: key)
    guard task.state == .queued else {
      // The task is already on a node, so only the tasks of its lane that were sent earlier are ahead of it.
      let ahead = heldAtLimit(in: batch).prefix { $0 != index }.count {
        ledger.batches[batch].tasks[$0].lane == task.lane
      }
      return QueuePosition(limit: limit, running: activity.running, ahead: ahead)
    }
    // Lanes take turns, so each other lane sends about as many tasks ahead of this task as the task's own lane does.
    let own = position(of: index, in: ref)
    let others = throttledLanes(of: key).filter { $0 != ref }.reduce(0) { $0 + min(own + 1, count(of: $1)) }
    return QueuePosition(limit: limit, running: activity.running, ahead: activity.occupancy.held + own + others)
  }

  /// Returns a task at the end of a long queue for a limit, which the batch's status shows as `last_in_line`. This is
  /// the last task of the longest parked lane, among a sample of the batch's lanes.
  package func lastThrottledTask(of id: UUIDv7) -> Int? {
    guard let batch = ledger.batches.id(of: id) else { return nil }
    let lanes = ledger.batches[batch].lanes
    let sample = stride(from: 0, to: lanes.count, by: max(1, lanes.count / SchedulerLimits.maxLanesSampled))
    guard
      let lane = sample.filter({ lanes[$0].state == .parked(.limit) }).max(by: { lanes[$0].count < lanes[$1].count }),
      let first = ledger.batches[batch].firstTask(in: LaneID(lane))
    else { return heldAtLimit(in: batch).last }
    // The tail may be a task that has ended but is still linked.
    return ledger.batches[batch].tasks[Int(lanes[lane].tail)].state == .queued ? Int(lanes[lane].tail) : first
  }

  /// Returns the names that match no task in the batch. A task matches by its key, or by its host if it has no key.
  /// Returns an empty array if the batch is too large to search.
  package func unknownKeys(among names: [String], in id: UUIDv7) -> [String] {
    guard let batch = ledger.batches.id(of: id), ledger.batches[batch].lanes.count <= SchedulerLimits.maxLanesSearched
    else {
      return []
    }
    var unmatched = Dictionary(names.map { (TaskKey($0.utf8), $0) }) { first, _ in first }
    for lane in ledger.batches[batch].lanes where !unmatched.isEmpty {
      if let subject = lane.target.effectiveKey { unmatched[subject] = nil }
    }
    return unmatched.values.sorted()
  }

  /// Returns the batch and index of some task with this key: the recorded example, or else the first task of a parked
  /// lane.
  private func example(of key: KeyID) -> (BatchID, Int)? {
    let activity = ledger.keys.activity(of: key)
    if ledger.batches.contains(activity.exampleBatch) { return (activity.exampleBatch, Int(activity.exampleIndex)) }
    return throttledLanes(of: key).first.flatMap { ref in
      ledger.batches[ref.batch].firstTask(in: ref.lane).map { (ref.batch, $0) }
    }
  }

  /// Counts the tasks that the key's limit holds back, in parked lanes and at nodes' gates. Returns nil if there are
  /// none.
  private func throttled(_ key: KeyID) -> ThrottledKey? {
    let activity = ledger.keys.activity(of: key)
    let lanes = throttledLanes(of: key)
    // During a DNS lookup, an outage or a `Retry-After` pause, the tasks at a gate are not waiting for the limit.
    let isGateLimiting = ledger.keys[key].hostProblem == nil && ledger.keys[key].pausedUntil <= ledger.now
    let tasks = lanes.reduce(isGateLimiting ? activity.occupancy.gated : 0) { $0 + count(of: $1) }
    let longest = lanes.max { count(of: $0) < count(of: $1) }.flatMap { ref in
      ledger.batches[ref.batch].firstTask(in: ref.lane).map { (ref.batch, $0) }
    }
    guard tasks > 0, let (batch, index) = longest ?? example(of: key),
      let limit = ledger.profile(of: ledger.lane(of: index, in: batch)).limit
    else { return nil }
    return ThrottledKey(key: activity.key, limit: limit, tasks: tasks, batch: ledger.batches[batch].id, example: index)
  }

  /// The lanes that are parked because of the key's limit, among a bounded sample of the lanes that wait for the key.
  private func throttledLanes(of key: KeyID) -> [LaneRef] {
    ledger.keys[key].waiters.lanes(upTo: SchedulerLimits.maxLanesSampled).filter {
      ledger.batches.isActive($0.batch) && ledger.batches[$0.batch].lanes[$0.lane.offset].state == .parked(.limit)
    }
  }

  /// The tasks that wait on nodes for a limit, in the order in which they were sent.
  private func heldAtLimit(in batch: BatchID) -> [Int] {
    guard ledger.batches[batch].held[.limit] > 0 else { return [] }
    return ledger.shards.running(of: batch).flatMap { ledger.outstanding(in: $0) }
      .filter { ledger.batches[batch].tasks[$0].stage == .held(.limit) }
  }

  private func count(of ref: LaneRef) -> Int { Int(ledger.batches[ref.batch].lanes[ref.lane.offset].count) }

  /// Counts the queued tasks ahead of the task in its lane, by following the lane's linked list for a bounded number of
  /// steps.
  private func position(of index: Int, in ref: LaneRef) -> Int {
    let lane = ledger.batches[ref.batch].lanes[ref.lane.offset]
    let tasks = ledger.batches[ref.batch].tasks
    guard lane.tail != UInt32(index), lane.count > 0 else { return max(0, Int(lane.count) - 1) }
    var next = lane.head
    var before = 0
    var steps = 0
    while next != TaskSlot.none, Int(next) != index, steps < SchedulerLimits.maxTasksSampled {
      if tasks[Int(next)].state == .queued { before += 1 }
      next = tasks[Int(next)].link
      steps = steps + 1
    }
    return before
  }
}
