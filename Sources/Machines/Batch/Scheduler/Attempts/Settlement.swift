import Clockwork
import Messages

/// Decides what happens to a task when its attempt or its shard ends: the task gets its result, is retried after a
/// backoff, or moves to another node.
///
/// A lost attempt is retried at once if the task is repeatable (safe to run more than once) or certainly had no side
/// effects. Any other lost task ends with the status `unknown`.
///
/// - The `Ledger` holds the scheduler's tables.
/// - A task is overdue if its deadline expired, or a client canceled it, while it was on a node.
/// - A hedged task has a second copy on another node.
/// - A detour reroutes a task whose node cannot start a worker process or write to a store (a download destination).
/// - An excused failure does not count as an attempt.
/// - A node is ejected (taken out of service) if it cannot reach hosts that other nodes can reach.
struct Settlement: Sendable {
  /// An override from the `OutlierDetector`, which finds nodes that cannot reach hosts, of whether a failure counts as
  /// an attempt.
  private typealias AttemptOverride = OutlierDetector.AttemptOverride

  /// The reason why an attempt was lost. `inherited` means that an earlier coordinator sent the attempt.
  private enum LossCause {
    case connection, inherited, nodeLeft, unconfirmedCancellation
    case cancelledByNode(lastWrite: String?)

    func text(node: String) -> String {
      switch self {
      case .connection: "the connection to node \(node) was lost"
      case .inherited: "Ignareo restarted and lost track of the attempt"
      case .unconfirmedCancellation: "it was cancelled, but node \(node) does not respond and may still be running it,"
      case .nodeLeft: "node \(node) left the cluster"
      case .cancelledByNode(let lastWrite):
        "node \(node) cancelled it, on shutdown or at the end of its grace period,"
          + (lastWrite.map { " after it had begun the write \($0)," } ?? "")
      }
    }
  }

  /// The source of backoff jitter.
  private var random: SplitMix64
  private var workerDetours = WorkerDetours()
  private var storeDetours = StoreDetours()
  /// Decides when a failure pauses the whole batch, for example after `stop_after` consecutive access denials (such as
  /// HTTP 401). It withholds the results of denied tasks until that decision is made.
  private var stopRules = StopRules()
  /// The extra backoff for the attempt that is being settled, if it got an HTTP 409 on a retry (see `ConflictBackoff`).
  private var conflictDelay: Duration?

  init(seed: UInt64) { random = SplitMix64(seed: seed) }

  mutating func forget(_ batch: BatchID) {
    workerDetours.forget(batch)
    storeDetours.forget(batch)
  }

  /// Clears the recorded failures of the batch's stores, because resuming a batch implies that they were repaired.
  mutating func resumeStores(of batch: BatchID, _ ledger: inout Ledger) { storeDetours.resume(batch, &ledger) }

  /// Lets the node write to a store again once its exclusion has expired, unless a task that failed there is still
  /// queued.
  func failedStoreTimerFired(_ store: String, on node: NodeID, _ ledger: inout Ledger) {
    storeDetours.timerFired(for: store, on: node, &ledger)
  }

  // MARK: Attempts

  /// Handles the attempt results that a node has sent for a shard.
  ///
  /// - Returns: why to pause the shard's batch; nil if the batch continues.
  mutating func settle(
    _ results: [AttemptResult], of shard: ShardID, _ suspender: inout Suspender, _ ledger: inout Ledger
  ) -> StopCause? {
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    var attempts = 0
    var lastMilliseconds = Double?.none
    for result in results {
      guard ledger.isOutstanding(result.index, in: shard) else {
        let isOwn = ledger.shards[shard].entries.contains { Int($0.index) == result.index }
        ledger.effects.append(.ignored(isOwn ? .lateResult(index: result.index) : .foreignIndex(result.index)))
        continue
      }
      // `evidence` is what the result shows about the node's health. The `Suspender` uses it to suspend broken nodes.
      let isComplete = result.isComplete
      let evidence = suspender.evidence(in: result, of: shard, ledger)
      let isSample = isComplete && evidence.map { suspender.shouldIgnoreDuration($0, ledger) } != true
      ledger.release(
        result.index, from: shard, milliseconds: isSample ? result.durationMilliseconds : nil, isFailure: result.isError
      )
      if let evidence { suspender.record(evidence, &ledger) }
      if isComplete {
        // A probe is a shard that tests whether a node that was taken out of service works again.
        if ledger.shards[shard].isProbe { ledger.outliers.probeEnded(on: node, hasRun: true, at: ledger.now) }
        ledger.batches[batch].stragglers.record(result)
        lastMilliseconds = result.startedMilliseconds + result.durationMilliseconds
      }
      if isComplete || result.isCancelled { attempts += 1 }
      conflictDelay = ConflictBackoff.delay(for: result, of: ledger.batches[batch].tasks[result.index])
      if result.mayHaveActed { ledger.batches[batch].markActed(result.index) }
      let attemptOverride = RequestAttempt(result, of: shard, ledger).flatMap {
        ledger.outliers.record($0, at: ledger.now)
      }
      if case .error(let error) = result.outcome, let store = error.failedStore {
        storeDetours.recordFailure(of: store, error, on: node, &ledger)
      }
      if ledger.batches[batch].tasks[result.index].isHedged, !settleCopy(result, of: shard, &ledger) { continue }
      if let evidence, Declines.shouldRetryElsewhere(evidence, ledger), requeueDeclined(result, of: shard, &ledger) {
        continue
      }
      settle(result, attemptOverride, of: shard, &ledger)
    }
    if attempts > 0 {
      // Estimate the network round trip as the shard's age minus the time that the last attempt spent on the node.
      // There is no estimate for a shard that an earlier coordinator sent.
      let age = ledger.shards[shard].originallySentAt == nil ? ledger.now - ledger.shards[shard].sentAt : nil
      let roundTrip = age.flatMap { age in lastMilliseconds.map { age - Duration(secondsClamped: $0 / 1e3) } }
      ledger.nodes[node].attemptsEnded(attempts, roundTrip: roundTrip, at: ledger.now)
    }
    ledger.agenda.touch(node)
    return stopRules.takeCause()
  }

  /// Applies the outcome of one attempt to its task, which then ends or is queued to run again.
  private mutating func settle(
    _ result: AttemptResult, _ attemptOverride: AttemptOverride?, of shard: ShardID, _ ledger: inout Ledger
  ) {
    let batch = ledger.shards[shard].batch
    switch result.outcome {
    case .ok(let value):
      stopRules.endDenials(in: batch, &ledger)
      // A flow (a multi-step task) also uses up attempts by retrying its steps.
      ledger.batches[batch].countAttempt(of: result.index, 1 + result.stepRetries)
      // The batch must not end before this result's child tasks have been added.
      if result.additions != nil { ledger.batches[batch].countParents(1) }
      ledger.finish(result.index, of: shard, .ok, .value(value), result)
    case .error(let error) where !error.hasBegun: handleRefusal(result, error, of: shard, &ledger)
    case .error(let error) where error.isWorkerStartFailure && workerDetours.requeue(result, error, of: shard, &ledger):
      break
    case .error(let error): fail(result, error, attemptOverride, of: shard, &ledger)
    case .notBegun: requeueUnstarted(result.index, of: shard, nil, &ledger)
    case .lostTask(let error): ledger.finish(result.index, of: shard, .error, .error(error), result)
    case .cancelled(let mayHaveActed, let lastWrite):
      if ledger.batches[batch].isCancelled {
        // The attempt counts unless the task was still waiting on the node (held), in which case its rate limit charge
        // is refunded.
        if mayHaveActed || !ledger.batches[batch].tasks[result.index].isHeld {
          ledger.batches[batch].countAttempt(of: result.index)
        } else {
          ledger.refund(result.index, of: shard)
        }
        ledger.finish(result.index, of: shard, .cancelled, .none, result)
      } else if !Deadlines.finishIfOverdue(result.index, of: shard, mayHaveActed: mayHaveActed, result, &ledger) {
        // The coordinator did not request the cancellation, so the node must be shutting down.
        lose(result.index, of: shard, .cancelledByNode(lastWrite: lastWrite), mayHaveActed: mayHaveActed, &ledger)
      }
    }
  }

  /// Handles an attempt that started and then failed. The task is retried after a backoff if that is safe and it has
  /// attempts left, and otherwise ends with the error.
  private mutating func fail(
    _ result: AttemptResult, _ error: AttemptError, _ attemptOverride: AttemptOverride?, of shard: ShardID,
    _ ledger: inout Ledger
  ) {
    let batch = ledger.shards[shard].batch
    let index = result.index
    applyRetryAfter(error.retryAfter, of: index, in: shard, &ledger)
    if keepWithoutCountingAttempt(result, error, of: shard, &ledger) { return }
    // A final HTTP error that `stopRules` did not withhold ends the batch's streak of access denials.
    if error.code == .httpStatus, !error.isRetryable { stopRules.endDenials(in: batch, &ledger) }
    ledger.batches[batch].countAttempt(of: index, result.stepRetries)
    let task = ledger.batches[batch].tasks[index]
    // A retry needs an error that may go away, and must be safe: the task is repeatable, or had no side effects.
    let mayRepeat =
      (error.isRetryable || error.isExcused || conflictDelay != nil)
      && (task.isRepeatable || !error.mayHaveActed && !task.isOverdue) && !ledger.batches[batch].isCancelled
    // A task with an adaptive limit waits out an outage of its host, so its failures during the outage are excused.
    // Normally the node decides this (`error.isExcused`). `hostOutage` also excuses the failure, and `excuseSpent`
    // overrules the node because another node has already excused the task. A failure on an ejected node is excused
    // once per task.
    let isOutage = attemptOverride == .hostOutage || (error.isExcused && attemptOverride != .excuseSpent)
    let isExcused =
      mayRepeat
      && (isOutage || attemptOverride == .ejectedNode && ledger.batches[batch].claimRefund(for: index, upTo: 1))
    if !isExcused { ledger.batches[batch].countAttempt(of: index) }
    guard isExcused || mayRepeat && task.attempts + 1 < task.attemptsAllowed else {
      let status = error.isOutcomeUnknown && !task.isRepeatable ? TaskState.unknown : .error
      return ledger.finish(index, of: shard, status, .error(error.resultJSON(for: task)), result)
    }
    if Deadlines.finishIfOverdue(index, of: shard, mayHaveActed: false, result, &ledger) { return }
    ledger.reportRetry(index, of: shard, attempt: Int(task.attempts) + 1, result, error.json)
    ledger.batches[batch].allowHedgingAgain(of: index)
    if error.code == .timeout { ledger.batches[batch].forbidHedging(index) }
    backOff(index, in: batch, after: error.retryAfter ?? conflictDelay ?? .zero, &ledger)
  }

  /// Keeps a task for another run, without counting an attempt, if its failure was caused by the node or affects the
  /// whole batch.
  ///
  /// - Returns: whether the task was kept.
  private mutating func keepWithoutCountingAttempt(
    _ result: AttemptResult, _ error: AttemptError, of shard: ShardID, _ ledger: inout Ledger
  )
    -> Bool
  {
    guard let store = error.failedStore else { return stopRules.holdBack(result, error, of: shard, &ledger) }
    return switch storeDetours.detour(result, error, from: store, of: shard, &ledger) {
    case .requeued: true
    case .failed: false
    case .exhausted(let reason): stopRules.holdBack(result, error, pauseReason: reason, of: shard, &ledger)
    }
  }

  // MARK: Backoff

  /// Schedules a retry with full jitter (Brooker, "Exponential backoff and jitter", 2015). The jitter also spreads out
  /// the tasks that wait for the same `Retry-After`.
  private mutating func backOff(_ index: Int, in batch: BatchID, after pause: Duration = .zero, _ ledger: inout Ledger)
  {
    let doublings = min(max(0, Int(ledger.batches[batch].tasks[index].attempts) - 1), 16)
    let limit = min(SchedulerLimits.backoffCap, SchedulerLimits.backoffBase * (1 << doublings))
    let due = ledger.now + min(max(.zero, pause), SchedulerLimits.pauseCap) + random.jitter(upTo: limit)
    ledger.batches[batch].backOff(index, until: due)
    ledger.arm(.retry, of: batch)
  }

  /// Applies a `Retry-After`, which pauses all tasks that declare the same rate limit key as this task.
  private func applyRetryAfter(_ retryAfter: Duration?, of index: Int, in shard: ShardID, _ ledger: inout Ledger) {
    guard let retryAfter, retryAfter > .zero else { return }
    let batch = ledger.shards[shard].batch
    let until = ledger.now + min(retryAfter, SchedulerLimits.pauseCap)
    let key = ledger.target(of: index, in: batch).key
    if let key, ledger.pause(key, until: until) { ledger.agenda.add(.keyPaused(key, by: ledger.shards[shard].node)) }
    guard retryAfter >= SchedulerLimits.minJournaledPause else { return }
    ledger.effects.append(.keyPaused(KeyPause(batch: ledger.batches[batch].id, index: index, key: key, until: until)))
  }

  // MARK: Tasks that did not start

  /// Handles a task that the node refused or returned without starting it.
  private func handleRefusal(_ result: AttemptResult, _ error: AttemptError, of shard: ShardID, _ ledger: inout Ledger)
  {
    let batch = ledger.shards[shard].batch
    guard !ledger.batches[batch].isCancelled else { return requeueUnstarted(result.index, of: shard, nil, &ledger) }
    // Returning a task is not the node's fault if the task was recalled, may have reached its deadline, or may have
    // been given its first limit by a change to the batch.
    let isExpected =
      ledger.shards[shard].endRecall(of: result.index) || !ledger.batches[batch].schedule.deadlinesByIndex.isEmpty
      || ledger.batches[batch].hasChangedLimits
    if !(isExpected && result.wasHandedBack) { blameNode(for: error, result.index, of: shard, &ledger) }
    if !result.wasHandedBack, !ledger.batches[batch].tasks[result.index].isOverdue {
      ledger.reportRetry(result.index, of: shard, result, error.json)
    }
    requeueUnstarted(result.index, of: shard, result, &ledger)
  }

  /// Queues a task again after its node failed to load the task's uploaded code.
  ///
  /// - Returns: false if the task has to fail with the node's error.
  private func requeueDeclined(_ result: AttemptResult, of shard: ShardID, _ ledger: inout Ledger) -> Bool {
    let batch = ledger.shards[shard].batch
    guard case .error(let error) = result.outcome, !ledger.batches[batch].isCancelled,
      !ledger.batches[batch].tasks[result.index].isOverdue,
      ledger.batches[batch].claimRefund(for: result.index, upTo: SuspensionLimits.maxDeclinesPerTask)
    else { return false }
    ledger.reportRetry(result.index, of: shard, result, error.json)
    requeueUnstarted(result.index, of: shard, result, &ledger)
    return true
  }

  /// Stops sending the task's type to the node if the node does not know that type. For other errors, backs off from
  /// the node.
  private func blameNode(for error: AttemptError, _ index: Int, of shard: ShardID, _ ledger: inout Ledger) {
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    if error.code == .unknownTask {
      ledger.withdraw(ledger.profile(of: ledger.lane(of: index, in: batch)).type, from: node)
    } else if ledger.nodes[node].backoffUntil <= ledger.now {
      ledger.backOff(node)
    }
  }

  /// Requeues a task that did not start, unless it is canceled or overdue, and refunds its rate limit charge.
  private func requeueUnstarted(_ index: Int, of shard: ShardID, _ result: AttemptResult?, _ ledger: inout Ledger) {
    let batch = ledger.shards[shard].batch
    ledger.refund(index, of: shard)
    if ledger.batches[batch].isCancelled || ledger.batches[batch].cancellation(of: index) != nil {
      ledger.finish(index, of: shard, .cancelled, .none, nil)
    } else if !Deadlines.finishIfOverdue(index, of: shard, mayHaveActed: false, result, &ledger) {
      ledger.requeue(index, in: batch, atFront: true)
    }
  }

  // MARK: Copies of hedged tasks

  /// Handles the end of one copy of a hedged task.
  ///
  /// - Returns: whether the copy's outcome is the outcome of the task's attempt.
  private func settleCopy(_ result: AttemptResult, of shard: ShardID, _ ledger: inout Ledger) -> Bool {
    let batch = ledger.shards[shard].batch
    ledger.batches[batch].dropCopy(of: result.index, in: shard)
    switch result.outcome {
    case .error(let error):
      // The other copy may be the cause, as when it has deleted what this one cannot find.
      if !error.hasBegun { blameNode(for: error, result.index, of: shard, &ledger) }
      if error.code == .timeout { ledger.batches[batch].forbidHedging(result.index) }
      applyRetryAfter(error.retryAfter, of: result.index, in: shard, &ledger)
      if !result.wasHandedBack { ledger.reportFailure(result.index, of: shard, result, error.json) }
      return false
    case .ok:
      // This copy decides the attempt, so cancel the other copy.
      ledger.abandon(result.index, in: ledger.shard(of: ledger.batches[batch].tasks[result.index]))
      return true
    case .cancelled, .notBegun, .lostTask: return false
    }
  }

  /// Drops one copy of a hedged task, because the copy's shard has ended without its result. The other copy continues.
  private func loseCopy(_ index: Int, of shard: ShardID, _ end: ShardEnd, _ ledger: inout Ledger) {
    let batch = ledger.shards[shard].batch
    ledger.batches[batch].dropCopy(of: index, in: shard)
    guard !end.startedNoTasks else { return }
    ledger.batches[batch].markActed(index)
    let error = TaskResult.error(.lost, LossCause.connection.text(node: ledger.nodes[ledger.shards[shard].node].name))
    ledger.reportFailure(index, of: shard, nil, error)
  }

  // MARK: Shards

  /// Removes a shard that has ended. Depending on `end`, its unfinished tasks count as lost or as never started.
  mutating func close(_ shard: ShardID, _ end: ShardEnd, _ ledger: inout Ledger) {
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    if ledger.shards[shard].remaining > 0 { release(ledger.outstanding(in: shard), from: shard, end, &ledger) }
    if ledger.shards[shard].isProbe { ledger.outliers.probeEnded(on: node, hasRun: false, at: ledger.now) }
    ledger.nodes[node].shardClosed()
    ledger.shards.remove(shard)
    ledger.endIfDone(batch)
  }

  /// Handles a shard whose node was declared dead but may return. The repeatable tasks count as lost, and are canceled
  /// on the node if it returns. Non-repeatable tasks keep waiting. So does a task that runs in isolation because it is
  /// suspected of crashing nodes, since a loss could get it rejected (see `Quarantine`).
  mutating func strand(_ shard: ShardID, _ ledger: inout Ledger) {
    ledger.shards[shard].strand()
    ledger.nodes[ledger.shards[shard].node].crashes.recordBrokenShard()
    guard ledger.shards[shard].remaining > 0, !Quarantine.isDecisive(shard, ledger) else { return }
    let batch = ledger.shards[shard].batch
    let repeatable = ledger.outstanding(in: shard).filter { ledger.batches[batch].tasks[$0].isRepeatable }
    release(repeatable, from: shard, .broken, &ledger)
    for index in repeatable { ledger.agenda.cancel(index, in: shard) }
    ledger.endIfDone(batch)
  }

  /// Ends cancelled non-repeatable tasks as `unknown`, without waiting for their node.
  func abandon(_ tasks: [Int], in shard: ShardID, _ ledger: inout Ledger) {
    for index in tasks where ledger.isOutstanding(index, in: shard) {
      ledger.release(index, from: shard)
      lose(index, of: shard, .unconfirmedCancellation, mayHaveActed: true, &ledger)
    }
    ledger.endIfDone(ledger.shards[shard].batch)
  }

  /// Removes tasks that have no result from a shard, and ends or requeues each according to `end`. If the node went
  /// down, `Crash` also records the tasks as possible causes.
  private mutating func release(_ tasks: [Int], from shard: ShardID, _ end: ShardEnd, _ ledger: inout Ledger) {
    let batch = ledger.shards[shard].batch
    var crash = end == .broken || end == .died ? Crash(of: shard, isConfirmed: end == .died, ledger) : nil
    // Iterate backward, so that the tasks keep their order when each is inserted at the front of its queue.
    for index in tasks.reversed() {
      ledger.release(index, from: shard)
      let isHedged = ledger.batches[batch].tasks[index].isHedged
      if isHedged { loseCopy(index, of: shard, end, &ledger) }
      if crash?.recordLossAndRejectIfProven(index, &ledger) == true || isHedged { continue }
      switch end {
      case .died where ledger.shards[shard].originallySentAt != nil && !ledger.batches[batch].tasks[index].isRepeatable:
        lose(index, of: shard, .inherited, mayHaveActed: true, &ledger)
      case .finished, .broken, .died: lose(index, of: shard, .connection, mayHaveActed: true, &ledger)
      case .left: lose(index, of: shard, .nodeLeft, mayHaveActed: true, &ledger)
      case .garbled: loseGarbled(index, of: shard, &ledger)
      case .notSent, .refused, .withheld, .recalled: requeueUnstarted(index, of: shard, nil, &ledger)
      }
    }
    crash?.report(&ledger)
  }

  /// Handles an attempt that has no result, or that the node canceled on its own.
  private func lose(_ index: Int, of shard: ShardID, _ loss: LossCause, mayHaveActed: Bool, _ ledger: inout Ledger) {
    let batch = ledger.shards[shard].batch
    let task = ledger.batches[batch].tasks[index]
    if mayHaveActed { ledger.batches[batch].markActed(index) }
    let cause = loss.text(node: ledger.nodes[ledger.shards[shard].node].name)
    if mayHaveActed && !task.isRepeatable {
      ledger.batches[batch].countAttempt(of: index)
      let message =
        "\(cause) while the task may have executed, and it is not repeatable; resend it if that is safe"
      ledger.finish(index, of: shard, .unknown, .failure(.lost, message: message), nil)
    } else if ledger.batches[batch].isCancelled {
      ledger.finish(index, of: shard, .cancelled, .none, nil)
    } else if !Deadlines.finishIfOverdue(index, of: shard, mayHaveActed: false, nil, &ledger) {
      ledger.reportRetry(index, of: shard, nil, TaskResult.error(.lost, cause))
      ledger.requeue(index, in: batch, atFront: true)
    }
  }

  /// Handles a task whose node sent a response that could not be parsed. The attempt counts, so that a task that
  /// corrupts every response eventually ends.
  private mutating func loseGarbled(_ index: Int, of shard: ShardID, _ ledger: inout Ledger) {
    let batch = ledger.shards[shard].batch
    let task = ledger.batches[batch].tasks[index]
    guard task.isRepeatable, !task.isOverdue, !ledger.batches[batch].isCancelled else {
      return lose(index, of: shard, .connection, mayHaveActed: true, &ledger)
    }
    ledger.batches[batch].markActed(index)
    ledger.batches[batch].countAttempt(of: index)
    let node = ledger.nodes[ledger.shards[shard].node].name
    let error = AttemptError.internal("the response of node \(node) could not be parsed; check its version")
    guard task.attempts + 1 < max(task.attemptsAllowed, SchedulerLimits.minGarbledAttempts) else {
      return ledger.finish(index, of: shard, .error, .error(error.json), nil)
    }
    ledger.reportRetry(index, of: shard, attempt: Int(task.attempts) + 1, nil, error.json)
    backOff(index, in: batch, &ledger)
  }
}
