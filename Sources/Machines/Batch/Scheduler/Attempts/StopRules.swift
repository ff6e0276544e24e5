import Messages

/// Why the scheduler has paused a batch.
package struct StopCause: Sendable {
  /// Quotes the error of `task`, so it may contain that task's credentials.
  package let reason: String
  /// The index of the task whose failure has paused the batch.
  package let task: Int
}

/// Decides when a task's failure pauses its whole batch.
///
/// The batch pauses at once if no task can succeed, for example after a login was lost or when no node can write to the
/// download store. It also pauses after `stop_after` consecutive denials (responses that deny access, such as HTTP
/// 401). Until that count is reached, the results of the denied tasks are withheld.
struct StopRules: Sendable {
  /// Why to pause the batch whose results are being handled; nil if the batch continues.
  private var cause: StopCause?

  mutating func takeCause() -> StopCause? { cause.take() }

  /// Keeps a failed task for another run, without counting an attempt, if the cause of the failure may affect the whole
  /// batch.
  ///
  /// - Parameter pauseReason: the reason to report for a pause, if the error's message is not sufficient.
  /// - Returns: false if the caller has to handle the failure as usual.
  mutating func holdBack(
    _ attemptResult: AttemptResult, _ error: AttemptError, pauseReason: String? = nil, of shard: ShardID,
    _ ledger: inout Ledger
  ) -> Bool {
    let batch = ledger.shards[shard].batch
    let index = attemptResult.index
    let task = ledger.batches[batch].tasks[index]
    guard error.isAccessDenied || error.pausesBatch, !ledger.batches[batch].isCancelled else { return false }
    if error.pausesBatch { cause = cause ?? StopCause(reason: pauseReason ?? error.message, task: index) }
    // Keep the task only if it is safe to run again and has neither expired nor been canceled (`isOverdue`). A denial
    // also requires that `stop_after` is enabled and that all of the batch's tasks go to one host.
    guard task.isRepeatable || !error.mayHaveActed, !task.isOverdue,
      error.pausesBatch || ledger.batches[batch].denials.threshold > 0 && ledger.batches[batch].targetsOneHost()
    else { return false }
    ledger.reportFailure(index, of: shard, attemptResult, error.json)
    // If the batch is paused or about to pause, the task runs again after the batch is resumed.
    guard cause == nil, !ledger.batches[batch].isPaused else {
      ledger.requeue(index, in: batch, atFront: true)
      return true
    }
    let result = ledger.result(
      index, of: shard, .error, .error(error.resultJSON(for: task)), attemptResult,
      uncounted: 1 + attemptResult.stepRetries)
    ledger.batches[batch].withhold(index)
    if ledger.batches[batch].denials.add(result) { stop(batch, at: index, deniedWith: error, &ledger) }
    return true
  }

  /// Ends a streak of denials, and releases the withheld errors as results. Call this when the server has accepted the
  /// credentials, which shows that the denials were specific to their tasks.
  func endDenials(in batch: BatchID, _ ledger: inout Ledger) {
    guard ledger.batches[batch].denials.isUnderWay else { return }
    ledger.batches[batch].denials.end()
    ledger.finishDenied(in: batch)
  }

  private mutating func stop(_ batch: BatchID, at task: Int, deniedWith error: AttemptError, _ ledger: inout Ledger) {
    let count = ledger.batches[batch].denials.threshold
    let reason = "\(count) consecutive requests were denied (--stop-after 0 disables this): \(error.message)"
    cause = StopCause(reason: reason, task: task)
    ledger.batches[batch].denials.end()
    for result in ledger.batches[batch].denials.takeWithheld().reversed()
    where ledger.batches[batch].tasks[result.index].state == .backoff {
      ledger.requeue(result.index, in: batch, atFront: true)
    }
  }
}
