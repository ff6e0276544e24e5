import Clockwork
import Messages

/// Handles the timers of a `BatchSchedule`, which records when a batch's tasks are due. It queues tasks whose delay or
/// backoff is over, and ends tasks whose `deadline_s` has expired.
///
/// The `Ledger` holds the scheduler's tables. A repeatable task is safe to run more than once. A queued task waits in a
/// lane (a queue of similar tasks), or in a separate queue if it is a suspect (it may have crashed nodes).
enum Deadlines {
  /// Handles the tasks whose time has come, and sets the next timer. Each part is a range of task indexes.
  static func fire(_ kind: BatchSchedule.Kind, of batch: BatchID, _ ledger: inout Ledger) {
    guard ledger.batches.isActive(batch), case let age = ledger.batches[batch].age(at: ledger.now),
      let parts = ledger.batches[batch].schedule[kind].fire(age: age, at: ledger.now)
    else { return }
    if kind == .delay { for part in parts { ledger.batches[batch].oldestWaitingCursor.delayEnded(part) } }
    if kind == .deadline { expire(parts, of: batch, &ledger) } else { requeue(parts, of: batch, &ledger) }
    ledger.arm(kind, of: batch, notBefore: ledger.now + .nanoseconds(1))
    ledger.endIfDone(batch)
  }

  /// Returns the earliest deadline among a shard's tasks.
  static func earliest(of shard: Shard, _ ledger: borrowing Ledger) -> Instant? {
    guard let batch = ledger.batches.id(of: shard.batch),
      case let ranges = ledger.batches[batch].schedule.deadlinesByIndex,
      !ranges.isEmpty, let first = shard.entries.compactMap({ ranges.due(of: $0.index) }).min()
    else { return nil }
    return ledger.batches[batch].instant(first)
  }

  /// Ends a task that came back from its node, if the task is overdue. A task is overdue if its deadline expired, or a
  /// client canceled it, while it was on a node.
  ///
  /// - Returns: whether the task was ended.
  static func finishIfOverdue(
    _ index: Int, of shard: ShardID, mayHaveActed: Bool, _ attemptResult: AttemptResult?, _ ledger: inout Ledger
  ) -> Bool {
    let batch = ledger.shards[shard].batch
    guard ledger.batches[batch].tasks[index].isOverdue, !ledger.batches[batch].isCancelled else { return false }
    if mayHaveActed { ledger.batches[batch].countAttempt(of: index) }
    // `.always` means that a client canceled the task, rather than that its deadline expired.
    guard ledger.batches[batch].cancellation(of: index) != .always else {
      ledger.finish(index, of: shard, .cancelled, .none, attemptResult)
      return true
    }
    let (status, when): (TaskState, String) =
      switch (ledger.batches[batch].tasks[index].isRepeatable, mayHaveActed) {
      case (true, _): (.cancelled, "while a node had it")
      case (false, true): (.unknown, "while it ran: it may have executed, and it is not repeatable")
      case (false, false): (.cancelled, "before it started")
      }
    ledger.finish(
      index, of: shard, status, .failure(.deadline, message: "its deadline_s expired \(when)"), attemptResult)
    return true
  }

  /// Queues the tasks whose delay or backoff is over.
  private static func requeue(_ parts: [DueRanges.Part], of batch: BatchID, _ ledger: inout Ledger) {
    for part in parts {
      for index in Int(part.first)..<Int(part.end) {
        // Check the due time, because a task that an earlier coordinator sent may have failed since, and be waiting for
        // a different time.
        if ledger.batches[batch].tasks[index].waits(until: part.due) {
          ledger.requeue(index, in: batch, atFront: false)
        }
      }
    }
  }

  /// Ends the waiting tasks whose deadline has expired, and interrupts the running ones.
  private static func expire(_ parts: [DueRanges.Part], of batch: BatchID, _ ledger: inout Ledger) {
    // Caches, per lane, the reason why its tasks were waiting.
    var causes: [LaneID: String] = [:]
    var suspects: Set<UInt32> = []
    for index in parts.lazy.flatMap({ Int($0.first)..<Int($0.end) }) {
      let task = ledger.batches[batch].tasks[index]
      switch task.state {
      case .queued:
        let cause = causes[task.lane] ?? WaitingReason(of: task, in: batch, ledger)?.name ?? "capacity"
        causes[task.lane] = cause
        let isSuspect = ledger.batches[batch].isSuspect(index)
        ledger.cancelWaiting(index, in: batch, expiry(while: cause))
        if isSuspect {
          suspects.insert(UInt32(index))
        } else {
          ledger.batches[batch].unlink(index)
          ledger.countQueued(-1, in: LaneRef(batch: batch, lane: task.lane))
        }
      case .backoff: ledger.cancelWaiting(index, in: batch, expiry(while: "backoff"))
      case .running: interrupt(index, of: batch, &ledger)
      case .ok, .error, .cancelled, .unknown: break
      }
    }
    if !suspects.isEmpty { ledger.batches[batch].losses.dequeue(suspects) }
  }

  private static func expiry(while cause: String) -> TaskEnd.Detail {
    .failure(.deadline, message: "its deadline_s expired while it waited (\(cause))")
  }

  /// Cancels a running task whose deadline has expired. The task usually ends at once, but it waits for the node's
  /// response in two cases: if it is not repeatable, or if its shard was just taken over from an earlier coordinator.
  /// In the second case, the task may have succeeded long ago, while no coordinator was connected.
  private static func interrupt(_ index: Int, of batch: BatchID, _ ledger: inout Ledger) {
    let task = ledger.batches[batch].tasks[index]
    let shard = ledger.shard(of: task)
    let mayHaveUnreadResult =
      ledger.shards[shard].originallySentAt != nil
      && ledger.now - ledger.shards[shard].sentAt < SchedulerLimits.adoptionGrace
    // A hedged task (one that also runs on a second node) does not wait for an unread result after a takeover.
    guard task.isRepeatable, !mayHaveUnreadResult || task.isHedged else {
      ledger.batches[batch].markOverdue(index)
      return ledger.agenda.cancel(index, in: shard)
    }
    // A hedged task also runs on a second node.
    if let copy = ledger.batches[batch].stragglers.copies[index] {
      ledger.abandon(index, in: copy)
      ledger.batches[batch].dropCopy(of: index, in: copy)
    }
    ledger.abandon(index, in: shard)
    if let reason = task.stage.holdReason {
      return ledger.finish(index, of: shard, .cancelled, expiry(while: reason.rawValue), nil)
    }
    if ledger.shards[shard].isTransmitted { ledger.batches[batch].countAttempt(of: index) }
    let message = "its deadline_s expired while a node had it"
    ledger.finish(index, of: shard, .cancelled, .failure(.deadline, message: message), nil)
  }
}
