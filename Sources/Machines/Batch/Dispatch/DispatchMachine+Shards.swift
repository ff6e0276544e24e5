import Clockwork
import Messages

/// The life cycle of a shard: read its tasks from the journal, record the intent, send it, receive its results,
/// re-attach (resume the result stream) if the connection breaks, and end it.
///
/// The intent is a journal record, written before sending, that lists the shard's non-repeatable tasks (those that must
/// not run twice). `transfers` holds the state of each shard in flight, and `wireID` is the ID by which the node knows
/// the shard.
extension DispatchMachine {
  /// Starts tracking a shard that the scheduler wants to send, and requests its tasks from the journal.
  mutating func prepare(_ shard: Shard, into effects: inout [Effect]) {
    guard nodes[shard.node] != nil else { return notifyScheduler(.shardEnded(shard.id, .notSent)) }
    transfers[shard.id] = ShardTransfer(shard)
    effects.append(.read(shard))
  }

  /// Whether the shard is still waiting for its tasks to be read from the journal.
  package func awaitsTasks(of id: ShardID) -> Bool { if case .reading? = transfers[id]?.phase { true } else { false } }

  /// Handles the tasks read from the journal. Fails those that cannot be sent, requeues those that do not fit in the
  /// request, and sends the others, after recording the intent if one is needed.
  mutating func handleRead(
    _ readResult: ShardReadResult, of id: ShardID, at now: Instant, into effects: inout [Effect]
  ) {
    guard awaitsTasks(of: id), let shard = transfers[id]?.shard else { return }
    var entries = shard.entries
    func failTasks(_ indexes: [Int], _ error: @autoclosure () -> ArraySlice<UInt8>) {
      guard !indexes.isEmpty else { return }
      let failed = Set(indexes)
      let error = error()
      notifyScheduler(.attempts(id, indexes.map { AttemptResult(index: $0, outcome: .lostTask(error)) }))
      entries.removeAll { failed.contains(Int($0.index)) }
    }
    failTasks(readResult.lost, AttemptError.internal(BatchRecovery.lostTaskMessage).json)
    let missing = "the batch does not have the code that this task names; PUT /batches/{id}/code/{hash} stores it"
    failTasks(readResult.withoutCode, TaskResult.error(.badArguments, missing))
    // Either no task is left to send, or the journal cannot be read at the moment.
    guard readResult.count > 0 else {
      transfers[id] = nil
      if !entries.isEmpty { effects.append(.log(.withheld(shard))) }
      return notifyScheduler(.shardEnded(id, .withheld))
    }
    if readResult.count < entries.count {
      // Reversed to preserve their order, because the scheduler puts each task back at the front of its queue.
      let deferred = entries[readResult.count...].reversed().map {
        AttemptResult(index: Int($0.index), outcome: .notBegun)
      }
      notifyScheduler(.attempts(id, deferred))
      entries.removeSubrange(readResult.count...)
    }
    transfers[id]?.shard.entries = entries
    transfers[id]?.shard.history = nodes[shard.node]?.report.shardHistory
    transfers[id]?.wireID = readResult.wireID
    guard omitCancelledTasks(id, into: &effects), let sent = transfers[id]?.shard else { return }
    let intents = sent.unrepeatable
    guard !intents.isEmpty else { return post(id, at: now, into: &effects) }
    transfers[id]?.phase = .recordingIntent
    effects.append(.recordIntent(sent, wireID: readResult.wireID, intents))
  }

  /// Sends the shard to its node. Called once the tasks have been read and the intent, if one is needed, is durable.
  mutating func post(_ id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard omitCancelledTasks(id, into: &effects), let shard = transfers[id]?.shard, let wireID = transfers[id]?.wireID
    else { return }
    transfers[id]?.phase = .posting
    transfers[id]?.sentAt = now
    takeover.recordOwnShard(wireID)
    notifyScheduler(.transmitted(id))
    let timeLeft = scheduler.firstDeadline(of: shard).map { max(.zero, $0 - now) }
    effects.append(.post(shard, wireID: wireID, beginWithin: timeLeft))
  }

  /// Removes canceled tasks from the shard before it is sent, because canceling them on the node is not guaranteed to
  /// succeed.
  ///
  /// - Returns: whether any tasks are left to send.
  private mutating func omitCancelledTasks(_ id: ShardID, into effects: inout [Effect]) -> Bool {
    guard let transfer = transfers[id], !transfer.omittedTasks.isEmpty else { return true }
    transfers[id]?.omittedTasks = []
    let entries = transfer.shard.entries
    let batch = transfer.shard.batch
    let omitted = entries.filter { transfer.omittedTasks.contains($0.index) }
    guard omitted.count < entries.count else {
      abort(shard: id, .recalled, "none of its tasks is still needed", into: &effects)
      return false
    }
    guard !omitted.isEmpty else { return true }
    transfers[id]?.shard.entries = entries.filter { !transfer.omittedTasks.contains($0.index) }
    effects.append(.omitTasks(id, omitted.map(\.index)))
    let intents = omitted.filter { !$0.isRepeatable }.map(\.index)
    if case .recordingIntent = transfer.phase, !intents.isEmpty { effects.append(.retractIntent(batch, intents)) }
    notifyScheduler(.attempts(id, omitted.map { AttemptResult(index: Int($0.index), outcome: .notBegun) }))
    return true
  }

  /// Whether the shard is still in flight.
  package func isInFlight(_ id: ShardID) -> Bool { transfers[id] != nil }

  // MARK: Responses from the node

  /// Handles an event on the shard's HTTP request. Any sign of life from the node resets `outage`, which tracks the
  /// retries of a broken connection.
  mutating func handleEvent(_ event: ShardEvent, of id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard transfers[id]?.hasActiveRequest == true else { return }
    switch event {
    case .results(let results):
      transfers[id]?.recordResults(results.count)
      retractIntentsOfReturnedTasks(results, of: id, into: &effects)
      notifyScheduler(.attempts(id, results))
    case .held(let tasks):
      transfers[id]?.recordLine()
      notifyScheduler(.held(id, tasks))
    case .alive: transfers[id]?.recordLine()
    case .accepted(let number): handleAccepted(id, after: number, into: &effects)
    case .unreadable(let index, let reason, let isTruncated):
      // An unreadable result fails only its own task, provided that the task can be identified.
      guard let index = index ?? scheduler.onlyTask(of: id) else {
        return abort(shard: id, .garbled, reason, into: &effects)
      }
      transfers[id]?.recordResults(1)
      let error = AttemptError.internal(
        "the node's result could not be read: it is too long, too deeply nested, or not valid JSON")
      notifyScheduler(.attempts(id, [AttemptResult(index: index, outcome: .error(error))]))
      // The remainder of this response is unreadable too, so fetch the later results with a new request.
      guard isTruncated else { return }
      effects.append(.abortRequest(id))
      interrupt(id, reason, isRefused: false, at: now, into: &effects)
    case .malformed(let reason): abort(shard: id, .garbled, reason, into: &effects)
    case .ended(let outcome): finish(id, outcome, at: now, into: &effects)
    }
  }

  /// Retracts the intent for tasks that the node returned unstarted. No attempt is recorded for such tasks, so the
  /// journal would otherwise show that they may have run.
  private func retractIntentsOfReturnedTasks(_ results: [AttemptResult], of id: ShardID, into effects: inout [Effect]) {
    guard results.contains(where: \.wasHandedBack), let shard = transfers[id]?.shard else { return }
    let returned = Set(results.filter(\.wasHandedBack).map { UInt32(clamping: $0.index) })
    // Ignore a duplicate report, because the task may have been sent in another shard since the first one.
    let indexes = shard.unrepeatable.filter { returned.contains($0) && scheduler.isOutstanding(Int($0), in: id) }
    if !indexes.isEmpty { effects.append(.retractIntent(shard.batch, indexes)) }
  }

  /// Handles the node's confirmation that it has the shard. On a re-attach, the node skips the results that were
  /// already received. `number` is how many it skips, or nil if the node does not report that.
  private mutating func handleAccepted(_ id: ShardID, after number: Int?, into effects: inout [Effect]) {
    transfers[id]?.sentAt = nil
    guard case .attaching? = transfers[id]?.phase, let shard = transfers[id]?.shard else { return }
    if let number, transfers[id]?.skip(to: number) == false {
      return abort(shard: id, .garbled, "it resumes after result \(number), which is impossible", into: &effects)
    }
    // `isLogged` is true if the shard was reported as detached.
    guard transfers[id]?.outage.isLogged == true else { return }
    transfers[id]?.outage.isLogged = false
    effects.append(.log(.attached(shard)))
    markAttached(id, to: shard.node)
  }

  /// Handles the end of the shard's HTTP request, by either ending the shard or scheduling a re-attach.
  private mutating func finish(
    _ id: ShardID, _ outcome: ShardRequestOutcome, at now: Instant, into effects: inout [Effect]
  ) {
    guard let transfer = transfers[id] else { return }
    let isPosting = if case .posting = transfer.phase { true } else { false }
    switch outcome {
    case .complete: end(id, .finished, "", into: &effects)
    case .broken(let reason, let isRefused): interrupt(id, reason, isRefused: isRefused, at: now, into: &effects)
    case .unsent(let reason, let isRefused):
      if isPosting { return end(id, .notSent, reason, into: &effects) }
      interrupt(id, reason, isRefused: isRefused, at: now, into: &effects)
    case .refused(_, let reason, let retryAfter, _, _) where isPosting:
      // Any response to the initial POST other than a result stream means that the node accepted no tasks.
      end(id, retryAfter.map { .refused(retryAfter: $0) } ?? .notSent, reason, into: &effects)
    case .refused(let status, let reason, _, _, _) where status >= 500 || status == 429:
      interrupt(id, reason, isRefused: false, at: now, into: &effects)
    case .refused(404, _, _, _, let history?) where history == recipient(of: transfer):
      // The responding process is the one that the shard was sent to, and it has no record of accepting the shard.
      end(id, .notSent, "it never received the shard", into: &effects)
    case .refused(404, _, _, let historySpan, _):
      // The node does not know the shard. Usually it has restarted or discarded the shard, so the tasks may have run.
      // However, the node remembers every shard that it accepted within the last `historySpan`. If this shard was sent
      // within that time, the node never accepted it, and never will.
      if let sentAt = transfer.sentAt, let historySpan, historySpan * DispatchLimits.clockDriftFactor > now - sentAt {
        return end(id, .notSent, "it never received the shard", into: &effects)
      }
      end(id, .died, "it no longer has the shard", into: &effects)
    case .refused(_, let reason, _, _, _): end(id, .broken, reason, into: &effects)
    }
  }

  /// Identifies the node process that the shard was sent to, by the ID of its `ShardHistory` (its record of accepted
  /// shards). Only that process can confirm that the shard never arrived. For a shard that an earlier coordinator sent,
  /// the ID comes from the journal, through `intents`.
  private func recipient(of transfer: ShardTransfer) -> UInt64? {
    transfer.shard.history ?? transfer.wireID.flatMap { intents.history(of: $0, in: transfer.shard.batch) }
  }

  // MARK: Re-attaching

  /// Handles a broken request. Schedules a re-attach after a backoff, or ends the shard if no tries are left.
  private mutating func interrupt(
    _ id: ShardID, _ reason: String, isRefused: Bool, at now: Instant, into effects: inout [Effect]
  ) {
    guard let shard = transfers[id]?.shard else { return }
    // `leavesBy` is set only for a node that has left the cluster gracefully. Its shards get a single retry.
    let hasLeft = nodes[shard.node]?.leavesBy != nil
    beginOutage(of: id, at: now, into: &effects)
    guard let delay = transfers[id]?.outage.nextRetryDelay(at: now, isRefused: isRefused, isLast: hasLeft) else {
      // Give up. Repeatedly refused connections mean that the node's process has died.
      return end(id, hasLeft ? .left : isRefused ? .died : .broken, reason, into: &effects)
    }
    transfers[id]?.phase = .waiting(until: now + delay)
    timers.add(now + delay, .reattach(id))
    guard transfers[id]?.outage.isLogged == false else { return }
    transfers[id]?.outage.isLogged = true
    effects.append(.log(.detached(shard, reason: reason)))
    markDetached(id, from: shard.node)
  }

  /// Re-attaches when a backoff timer fires, unless the timer is outdated.
  mutating func reattachIfDue(_ id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard case .waiting(let due)? = transfers[id]?.phase, due <= now else { return }
    attach(id, into: &effects)
  }

  /// Asks the shard's node for the results that have not been received yet.
  mutating func attach(_ id: ShardID, into effects: inout [Effect]) {
    guard let transfer = transfers[id], let wireID = transfer.wireID else { return }
    transfers[id]?.phase = .attaching
    effects.append(.attach(transfer.shard, wireID: wireID, after: transfer.resultCount))
  }

  // MARK: Ending a shard

  /// Aborts the shard's request, which may still be in progress, and ends the shard.
  mutating func abort(shard id: ShardID, _ end: ShardEnd, _ reason: String, into effects: inout [Effect]) {
    effects.append(.abortRequest(id))
    self.end(id, end, reason, into: &effects)
  }

  /// Stops tracking the shard and reports its end to the scheduler. If the shard's node has left or is unreachable, and
  /// this was its last shard, the node is removed too.
  mutating func end(_ id: ShardID, _ end: ShardEnd, _ reason: String, into effects: inout [Effect]) {
    guard let transfer = transfers.removeValue(forKey: id) else { return }
    let shard = transfer.shard
    if !outages.isEmpty { outages.remove(id) }
    effects.append(.log(.ended(shard, end, reason: reason)))
    if let wireID = transfer.wireID {
      switch end {
      case .finished: effects.append(.acknowledge(shard, wireID: wireID))
      case .garbled: effects.append(.forget(wireID: wireID, node: shard.node))
      case .broken, .died, .left, .notSent, .refused, .recalled, .withheld: break
      }
    }
    if end.startedNoTasks { retractIntent(shard, into: &effects) }
    notifyScheduler(.shardEnded(id, end))
    // The scheduler has a placeholder for a node that was never seen.
    if transfer.isUnseen, takeover.stopAwaiting(shard.node, for: id) { notifyScheduler(.nodeGone(name: shard.node)) }
    markAttached(id, to: shard.node)
    let isDeparted = nodes[shard.node]?.leavesBy != nil || awaitsReturn(of: shard.node)
    if isDeparted, !hasSentShards(shard.node) { endLeave(of: shard.node, into: &effects) }
  }

  /// Retracts the intent for a shard whose tasks certainly did not start, so that a restarted coordinator can still run
  /// them.
  mutating func retractIntent(_ shard: Shard, into effects: inout [Effect]) {
    let indexes = shard.unrepeatable
    if !indexes.isEmpty { effects.append(.retractIntent(shard.batch, indexes)) }
  }
}

extension Shard {
  /// The indexes of tasks that must not run twice.
  package var unrepeatable: [UInt32] { entries.filter { !$0.isRepeatable }.map(\.index) }
}
