import Clockwork
import Messages

/// Applies a client's operations on a batch to the scheduler's tables (the `Ledger`): adding the batch, adding tasks,
/// changing its settings and canceling it.
///
/// Queued tasks wait in lanes, which are queues of tasks with the same target, type, priority and limit. A key is the
/// host or custom name by which tasks are rate-limited.
enum BatchControl {
  /// Adds a new or recovered batch. For a recovered batch, this also restores the state from the journal: shards that
  /// may still be running, node crashes (losses), `Retry-After` pauses and the intervals of slow rate limits (paces).
  static func add(_ uuid: UUIDv7, _ table: consuming TaskTable, _ ledger: inout Ledger) -> BatchID {
    precondition(table.count <= SchedulerLimits.maxTasksPerBatch, "a batch of \(table.count) tasks")
    let adopted = table.adopted
    let losses = table.losses
    let pauses = table.pauses
    let paces = table.paces
    let types = table.constraints.map { ledger.nodes.retain($0) }
    let addedAt = table.acceptedAt ?? ledger.now
    let batch = ledger.batches.insert(BatchState(id: uuid, addedAt: addedAt, table: table, types: types))
    Quarantine.restore(losses, in: &ledger.batches[batch])
    for (key, due) in pauses.sorted(by: { $0.key.hash < $1.key.hash }) {
      ledger.pause(key, until: addedAt + .milliseconds(due))
    }
    for pace in paces { ledger.restorePace(of: pace.key, until: addedAt + .milliseconds(pace.due), pace.interval) }
    for shard in adopted { adopt(shard, of: batch, &ledger) }
    ledger.batches[batch].activate()
    if !ledger.batches[batch].losses.isEmpty { ledger.agenda.add(.hasLosses(batch)) }
    if !ledger.batches[batch].losses.waiting.isEmpty { ledger.agenda.add(.hasSuspects(batch)) }
    for lane in ledger.batches[batch].lanes.indices {
      let ref = LaneRef(batch: batch, lane: LaneID(lane))
      ledger.countQueued(Int(ledger.batches[batch].lanes[lane].count), in: ref)
      ledger.reroute(ref)
    }
    for kind in BatchSchedule.Kind.allCases { ledger.arm(kind, of: batch) }
    return batch
  }

  /// Reconnects to a shard that an earlier coordinator sent. If its node is not known yet, a placeholder node is added.
  private static func adopt(_ adopted: AdoptedShard, of batch: BatchID, _ ledger: inout Ledger) {
    let placeholder = NodeReport(name: adopted.node, availability: .suspect, capacity: 0, taskTypes: [])
    let shard = ledger.openShard(of: batch, on: ledger.nodes.id(of: adopted.node) ?? ledger.addNode(placeholder))
    // Both IDs are UUIDv7 values, which contain their creation time.
    let age = Duration.milliseconds(adopted.wireID.time.milliseconds - ledger.batches[batch].id.time.milliseconds)
    ledger.shards[shard].adopt(sentAt: min(ledger.now, ledger.batches[batch].addedAt + max(.zero, age)))
    let entries = adopted.indexes.compactMap { ledger.assign(adopted: Int($0), to: shard) }
    guard let attached = ledger.commit(shard, entries) else { return }
    // A placeholder may never report. Until it does, its tasks must not fill the queues of their keys.
    if ledger.nodes[ledger.shards[shard].node].report.availability == .suspect {
      StartReport.apply([], to: shard, &ledger)
    }
    ledger.effects.append(.attach(attached, wireID: adopted.wireID))
  }

  static func addTasks(_ newTasks: consuming TaskTable, to batch: BatchID, _ ledger: inout Ledger) {
    let first = ledger.batches[batch].tasks.count
    precondition(
      first + newTasks.count <= SchedulerLimits.maxTasksPerBatch, "\(newTasks.count) more tasks are too many")
    let types = newTasks.constraints.map { constraint in
      if let existing = ledger.nodes.id(of: constraint), ledger.batches[batch].uses(existing) { return existing }
      return ledger.nodes.retain(constraint)
    }
    ledger.batches[batch].append(newTasks, types: types, at: ledger.now)
    // A running task can add more tasks (its children) to its batch. Children can still arrive after the batch was
    // canceled. Cancel them too, so that they have results and a retry of the batch can run them.
    guard !ledger.batches[batch].isCancelled else { return cancelSlice(of: batch, &ledger) }
    for kind in BatchSchedule.Kind.allCases { ledger.arm(kind, of: batch) }
    for index in first..<ledger.batches[batch].tasks.count where ledger.batches[batch].tasks[index].state == .queued {
      ledger.enqueue(index, in: batch)
    }
  }

  // MARK: Changes

  /// Changes the batch's priority, limits or `stop_after` threshold. This never iterates over all lanes, because there
  /// may be millions.
  static func change(_ batch: BatchID, _ change: BatchChange, _ ledger: inout Ledger) {
    if let priority = change.priority {
      ledger.batches[batch].setPriority(priority)
      ledger.agenda.add(.reprioritized(batch))
    }
    if let threshold = change.stopAfter {
      ledger.batches[batch].denials.threshold = threshold
      if threshold == 0 { ledger.finishDenied(in: batch) }
    }
    ledger.agenda.touchAllNodes()
    guard !change.limits.isEmpty else { return }
    let limits = Dictionary(change.limits.map { (TaskKey($0.key.utf8), $0.value) }) { first, _ in first }
    // Move the outstanding tasks from the counts of their old limits to those of their new limits.
    recount(limits, of: batch, by: -1, &ledger)
    ledger.batches[batch].setLimits(limits)
    recount(limits, of: batch, by: 1, &ledger)
    for key in limits.keys.sorted(by: { $0.hash < $1.hash }) {
      if let id = ledger.keys.id(of: key) { ledger.keys.markChanged(id) }
    }
  }

  /// Adds (`step` 1) or removes (`step` -1) the batch's outstanding tasks in the counts of the changed limits.
  private static func recount(_ changed: [TaskKey: TaskLimit], of batch: BatchID, by step: Int, _ ledger: inout Ledger)
  {
    for shard in ledger.shards.running(of: batch) {
      for index in ledger.outstanding(in: shard) {
        let profile = ledger.profile(of: ledger.lane(of: index, in: batch))
        // Skip a task unless it has a limit, and its key was changed either by name or by the wildcard entry.
        guard let subject = profile.target.effectiveKey, changed[subject] ?? changed[BatchState.wildcardKey] != nil,
          let limit = profile.limit
        else { continue }
        let transition = Transition(tasks: step, from: nil, to: ledger.batches[batch].tasks[index].stage)
        let key = ledger.keys.open(subject)
        ledger.keys[key].limiter.apply(transition, limit, at: ledger.now)
      }
    }
  }

  // MARK: Cancelling

  /// Cancels a batch: empties its lanes, asks the nodes to cancel its shards, and starts to end its waiting tasks.
  static func cancel(_ batch: BatchID, _ ledger: inout Ledger) {
    for lane in ledger.batches[batch].lanes.indices.prefix(SchedulerLimits.maxLanesCounted) {
      ledger.countQueued(-Int(ledger.batches[batch].lanes[lane].count), in: LaneRef(batch: batch, lane: LaneID(lane)))
    }
    ledger.batches[batch].cancel()
    ledger.agenda.add(.retired(batch))
    for shard in ledger.shards.ids where ledger.shards[shard].batch == batch && ledger.shards[shard].remaining > 0 {
      ledger.effects.append(.cancelShard(shard, node: ledger.nodes[ledger.shards[shard].node].name))
    }
    cancelSlice(of: batch, &ledger)
  }

  /// Cancels the next slice of a canceled batch's waiting tasks. Working in slices keeps a large batch from blocking
  /// the event loop.
  static func cancelSlice(of batch: BatchID, _ ledger: inout Ledger) {
    let slice = ledger.batches[batch].nextCancelSlice()
    for index in slice {
      let state = ledger.batches[batch].tasks[index].state
      if state == .queued || state == .backoff { ledger.cancelWaiting(index, in: batch, .none) }
    }
    if slice.upperBound < ledger.batches[batch].tasks.count {
      ledger.timers.add(ledger.now + .nanoseconds(1), .cancelling(batch))
    }
    ledger.endIfDone(batch)
  }
}
