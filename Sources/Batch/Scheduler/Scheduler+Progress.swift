package import Clockwork

/// Why a task waits: the contract's `waiting_for`.
package enum WaitingReason: Sendable, Equatable {
  case capacity, taskType, limit, nodeSuspect, paused
  /// No node has the tags that it wants.
  case tags
  case backoff(until: Instant)
  /// Before its first attempt.
  case delay(until: Instant)

  package var name: String {
    switch self {
    case .capacity: "capacity"
    case .taskType: "task_type"
    case .limit: "limit"
    case .nodeSuspect: "node_suspect"
    case .backoff: "backoff"
    case .delay: "delay"
    case .tags: "where"
    case .paused: "paused"
    }
  }

  package var until: Instant? {
    switch self {
    case .backoff(let until), .delay(let until): until
    case .capacity, .taskType, .limit, .nodeSuspect, .tags, .paused: nil
    }
  }
}

/// A task that has no result yet.
package struct TaskProgress: Sendable, Equatable {
  package let state: TaskState
  /// Attempts that have ended and count.
  package let attempts: Int
  /// Where it runs, and when it was sent there.
  package let node: String?
  package let sentAt: Instant?
  /// Where a second copy of a straggler runs, and when it was sent there.
  package let secondNode: String?
  package let secondSentAt: Instant?
  package let waitingFor: WaitingReason?
}

extension Scheduler {
  /// Nil for a batch that has ended or was never there.
  package func progress(of id: UUIDv7) -> BatchProgress? { batchSlots[id].map { progress(inSlot: $0) } }

  /// Nil for a batch that has ended, or an index that it has not.
  package func task(_ index: Int, of id: UUIDv7) -> TaskProgress? {
    guard let batch = batchSlots[id], batches[batch].tasks.indices.contains(index) else { return nil }
    let task = batches[batch].tasks[index]
    let shard = task.state == .running ? shards[Int(task.link)] : nil
    let second = task.isHedged ? batches[batch].watch.copies[index].map { shards[$0] } : nil
    return TaskProgress(
      state: task.isHeld ? .queued : task.state, attempts: Int(task.attempts), node: shard.map { nodes[$0.node].name },
      sentAt: shard?.sentAt, secondNode: second.map { nodes[$0.node].name }, secondSentAt: second?.sentAt,
      waitingFor: waitingReason(of: task, in: batch))
  }

  /// The number of batches that have not ended.
  package var batchCount: Int { batchSlots.count }

  /// Where the tasks of all batches that have not ended stand.
  package var totals: TaskCounts {
    batches.slots.reduce(into: TaskCounts()) { totals, slot in
      for state in TaskState.allCases { totals.add(state, batches[slot].counts[state]) }
      totals.showAsQueued(batches[slot].held)
    }
  }

  func progress(inSlot slot: Int) -> BatchProgress {
    let batch = batches[slot]
    var progress = BatchProgress()
    (progress.counts, progress.retried, progress.isCancelled) = (batch.counts, batch.retried, batch.isCancelled)
    (progress.hedged, progress.isPaused) = (batch.watch.hedged, batch.isPaused)
    progress.counts.showAsQueued(batch.held)
    if batch.held > 0, !batch.isCancelled { progress.waitingFor = .capacity }
    if progress.counts.waiting > 0 { progress.waiting = waitingCounts(inSlot: slot, progress.counts) }
    guard batch.counts.waiting > 0, !batch.isCancelled else { return progress }
    let waiting = batch.types.filter { $0.waiting > 0 }.map(\.type)
    let missing = waiting.filter { !hasNode(ofType: $0) }
    progress.missingTaskTypes = missing.filter { !hasNode(besidesTags: $0) }.map { types[$0].wish.type }
    if batch.isPaused {
      progress.waitingFor = .paused
    } else if let first = missing.first {
      progress.waitingFor = progress.missingTaskTypes.isEmpty ? reason(ofMissing: first) : .taskType
    } else if batch.ready > 0 {
      progress.waitingFor = waiting.contains { hasOpenNode(ofType: $0) } ? .capacity : .nodeSuspect
    } else if batch.rests {
      progress.waitingFor = .capacity
    } else if batch.limited > 0 {
      progress.waitingFor = pauses.firstEnd(for: batches.key(of: slot)).map { .backoff(until: $0) } ?? .limit
    } else if batch.losses.waiting.count == batch.counts.queued, batch.counts.queued > 0 {
      // Suspects wait for a node that tries nobody.
      progress.waitingFor = .capacity
    } else if batch.counts.queued == 0 {
      progress.waitingFor =
        firstBackoff(inSlot: slot).map { .backoff(until: $0) }
        ?? batch.delays.first.map { .delay(until: batch.moment($0)) }
    } else {
      progress.waitingFor = .nodeSuspect
    }
    return progress
  }

  func waitingReason(of task: TaskSlot, in batch: Int) -> WaitingReason? {
    if batches[batch].isPaused, !batches[batch].isCancelled, task.state == .backoff || task.state == .queued {
      return .paused
    }
    switch task.state {
    case .backoff:
      let due = batches[batch].due(of: task)
      return task.attempts == 0 ? .delay(until: due) : .backoff(until: due)
    case .queued:
      guard !batches[batch].isCancelled else { return nil }
      let type = batches[batch].types[batches[batch].type(of: task)].type
      if !hasNode(ofType: type) { return reason(ofMissing: type) }
      if !hasOpenNode(ofType: type) { return .nodeSuspect }
      if case .limited = batches[batch].lanes[Int(task.lane)].place {
        // Its key may have no limit at all.
        let key = batches[batch].key(of: Int(task.lane))
        return key.flatMap { pauses.untilIfAny($0) }.map { .backoff(until: $0) } ?? .limit
      }
      return .capacity
    case .running:
      return task.isHeld ? .capacity : nil
    default:
      return nil
    }
  }

  private func firstBackoff(inSlot slot: Int) -> Instant? {
    // The timers are as many as the tasks in backoff, the tasks perhaps ten million.
    let key = batches.key(of: slot)
    return timers.kinds.lazy.compactMap { timer -> Instant? in
      guard case .retry(key, let index) = timer, batches[slot].tasks[Int(index)].state == .backoff else {
        return nil
      }
      return batches[slot].due(of: batches[slot].tasks[Int(index)])
    }.min()
  }

  /// Whether nothing of the batch runs, and no node may run what waits: it does not end by itself either.
  func lacksNodes(_ batch: Int) -> Bool {
    !batches[batch].isCancelled && batches[batch].deadlines.first == nil
      && batches[batch].counts.running == 0 && batches[batch].counts.waiting > 0
      && (batches[batch].isPaused || !batches[batch].types.contains { $0.waiting > 0 && hasNode(ofType: $0.type) })
  }

  func hasNode(ofType type: Int) -> Bool { nodeList.contains { nodes[$0].types.contains(type) } }

  func hasNode(besidesTags type: Int) -> Bool {
    nodeList.contains { nodes[$0].report.taskTypes.contains(types[type].wish.type) }
  }

  func reason(ofMissing type: Int) -> WaitingReason { hasNode(besidesTags: type) ? .tags : .taskType }

  func hasOpenNode(ofType type: Int) -> Bool {
    nodeList.contains { nodes[$0].report.availability == .open && nodes[$0].types.contains(type) }
  }
}
