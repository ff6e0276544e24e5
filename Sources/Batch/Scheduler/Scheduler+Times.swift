import Clockwork
import Messages

/// Moments that tasks name: before one they do not begin, at the other they end. And keys whose targets want to be left
/// alone for a while.
extension Scheduler {
  /// Sets the timers for the first of a batch's moments, where they are not set.
  ///
  /// - Parameter earliest: so that what is left over when a slice was taken waits for the next turn.
  mutating func setTimers(of batch: Int, notBefore earliest: Instant = .zero) {
    let key = batches.key(of: batch)
    if let first = batches[batch].delays.first {
      let due = max(earliest, batches[batch].moment(first))
      if batches[batch].delays.needsTimer(at: due) { timers.set(due, .delays(key)) }
    }
    if let first = batches[batch].deadlines.first {
      let due = max(earliest, batches[batch].moment(first))
      if batches[batch].deadlines.needsTimer(at: due) { timers.set(due, .deadlines(key)) }
    }
  }

  /// Lets tasks begin whose delay is over: some of them, where they are very many.
  mutating func endDelays(_ key: SlotKey, at now: Instant) {
    guard let batch = batches.slot(of: key), !batches[batch].isCancelled, batches[batch].delays.timerFired(at: now)
    else { return }
    let due = batches[batch].delays.takeDue(by: batches[batch].age(at: now), upTo: SchedulerLimits.timedSlice)
    for part in due {
      for index in part.first..<part.end {
        let task = batches[batch].tasks[Int(index)]
        var delayed = task
        delayed.waitsUntil = part.due
        // One that an earlier coordinator had sent may wait for its next attempt by now.
        guard task.state == .backoff, task.link == delayed.link else { continue }
        queue(Int(index), of: batch, atFront: false)
      }
    }
    setTimers(of: batch, notBefore: now + .nanoseconds(1))
  }

  /// Ends tasks whose `deadline_s` is over: some of them, where they are very many.
  mutating func endOverdue(_ key: SlotKey, at now: Instant, into effects: inout [Effect]) {
    guard let batch = batches.slot(of: key), !batches[batch].isCancelled, batches[batch].deadlines.timerFired(at: now)
    else { return }
    let due = batches[batch].deadlines.takeDue(by: batches[batch].age(at: now), upTo: SchedulerLimits.timedSlice)
    var reasons: [UInt32: String] = [:]
    var suspects: Set<UInt32> = []
    for part in due {
      for index in part.first..<part.end {
        let task = batches[batch].tasks[Int(index)]
        let state = task.state
        if state == .queued {
          reasons[task.lane] = reasons[task.lane] ?? waitingReason(of: task, in: batch)?.name
          if batches[batch].isSuspect(Int(index)) {
            suspects.insert(index)
          } else {
            batches[batch].unlink(Int(index))
            countWaiting(-1, in: Int(task.lane), of: batch)
          }
        }
        switch state {
        case .queued, .backoff:
          let cause = state == .backoff ? "backoff" : reasons[task.lane] ?? "capacity"
          let message = "its deadline_s was over while it waited (\(cause))"
          endWaiting(Int(index), of: batch, .failure(.deadline, message: message), at: now, into: &effects)
        case .running: recall(Int(index), of: batch, at: now, into: &effects)
        case .ok, .error, .cancelled, .unknown: break
        }
      }
    }
    if !suspects.isEmpty { batches[batch].losses.stopWaiting(suspects) }
    setTimers(of: batch, notBefore: now + .nanoseconds(1))
    endIfDone(batch, at: now, into: &effects)
  }

  /// When the first deadline of a shard's tasks is over.
  func firstDeadline(of shard: Shard) -> Instant? {
    guard let batch = batchSlots[shard.batch], !batches[batch].deadlinesByIndex.isEmpty else { return nil }
    let deadlines = batches[batch].deadlinesByIndex
    return shard.entries.compactMap { deadlines.due(of: $0.index) }.min().map { batches[batch].moment($0) }
  }

  /// Its node is to cancel a task whose deadline has come. The task's end waits for the node's word where it is not
  /// repeatable, and where it has just been taken over: it may have ended well long ago, when nobody listened.
  private mutating func recall(_ index: Int, of batch: Int, at now: Instant, into effects: inout [Effect]) {
    let task = batches[batch].tasks[index]
    let shard = Int(task.link)
    let isUnheard = shards[shard].sentBefore != nil && now - shards[shard].sentAt < SchedulerLimits.adoptedIsHeardAfter
    guard task.isRepeatable, !isUnheard || task.isHedged else {
      batches[batch].markOverdue(index)
      recalls.add(index, of: shards.key(of: shard))
      return
    }
    if task.isHedged { withdraw(index, from: batches[batch].dropCopy(of: index, in: shard), at: now) }
    withdraw(index, from: shard, at: now)
    if shards[shard].isTransmitted { batches[batch].countAttempt(of: index) }
    finish(
      index, of: shard, .cancelled, .failure(.deadline, message: "its deadline_s was over while a node had it"), nil,
      at: now, into: &effects)
  }

  /// Ends a task that came back from its node behind its deadline.
  ///
  /// - Returns: false for any other.
  mutating func finishOverdue(
    _ index: Int, of slot: Int, mayHaveActed: Bool, _ end: AttemptEnd?, at now: Instant, into effects: inout [Effect]
  ) -> Bool {
    let batch = shards[slot].batch
    guard batches[batch].tasks[index].isOverdue, !batches[batch].isCancelled else { return false }
    if mayHaveActed { batches[batch].countAttempt(of: index) }
    let (status, what): (TaskState, String) =
      switch (batches[batch].tasks[index].isRepeatable, mayHaveActed) {
      case (true, _): (.cancelled, "while a node had it")
      case (false, true): (.unknown, "while it ran: it may have acted, and it is not repeatable")
      case (false, false): (.cancelled, "before it began")
      }
    finish(
      index, of: slot, status, .failure(.deadline, message: "its deadline_s was over \(what)"), end, at: now,
      into: &effects)
    return true
  }

  // MARK: Keys that are left alone

  /// Whoever the task turned to wants to be left alone for a while: what shares its key waits, too.
  mutating func notePause(
    _ pause: Duration, askedOf index: Int, of batch: Int, at now: Instant, into effects: inout [Effect]
  ) {
    guard pause > .zero else { return }
    let until = now + min(pause, SchedulerLimits.pauseCap)
    let key = batches[batch].key(of: Int(batches[batch].tasks[index].lane))
    if let key { self.pause(key, until: until, at: now) }
    guard pause >= SchedulerLimits.pauseKept else { return }
    effects.append(.paused(PauseNote(batch: batches[batch].id, index: index, key: key, until: until)))
  }

  mutating func pause(_ key: TaskKey, until: Instant, at now: Instant) {
    let until = min(until, now + SchedulerLimits.pauseCap)
    guard until > now, pauses.pause(key, until: until) else { return }
    timers.set(until, .pause(key))
    waitingElsewhere.hurry(at: now)
  }

  mutating func endPause(_ key: TaskKey, at now: Instant) {
    for waiter in pauses.end(key, at: now) { goOn(waiter) }
    mustDispatchAll = true
  }

  /// Puts a lane aside whose key is left alone; false for any other.
  mutating func waitForPause(_ lane: LaneStream.Position, in stream: Int, of batch: Int, at now: Instant) -> Bool {
    guard !pauses.isEmpty, let key = batches[batch].key(of: lane.lane), pauses.end(of: key, at: now) != nil else {
      return false
    }
    batches[batch].leave(lane, of: stream)
    batches[batch].lanes[lane.lane].place = .limited
    batches[batch].limited += Int(batches[batch].lanes[lane.lane].count)
    pauses.wait(Limiter.Waiter(batch: batches.key(of: batch), lane: UInt32(lane.lane)), for: key)
    return true
  }
}

extension BatchState {
  /// In milliseconds.
  func age(at now: Instant) -> Int64 { max(0, (now - addedAt).inNanoseconds) / 1_000_000 }

  /// Takes a queued task, which is no suspect, out of what waits; its lane passes it over when it comes to it.
  mutating func unlink(_ index: Int) {
    let lane = Int(tasks[index].lane)
    lanes[lane].count -= 1
    switch lanes[lane].place {
    case .ready: ready -= 1
    case .limited: limited -= 1
    case .nowhere, .homeless, .resting: break
    }
  }
}
