import Messages

/// Decides when a failure pauses its whole batch: at once if no task can succeed, as with a lost login or a store
/// that no node can write to, and after `stop_after` consecutive denials.
struct StopRules: Sendable {
  /// Why the batch whose attempts are being settled has to be paused.
  private var reason: String?

  mutating func takeReason() -> String? { reason.take() }

  /// Keeps a task whose failure may be the whole batch's for another run, without using up an attempt.
  ///
  /// - Parameter text: the reason for a pause, if the error's message does not say all.
  /// - Returns: false if it has to fail like any other.
  mutating func holdBack(
    _ end: AttemptResult, _ error: AttemptError, text: String? = nil, of shard: ShardID, _ ledger: inout Ledger
  ) -> Bool {
    let (batch, index) = (ledger.shards[shard].batch, end.index)
    let task = ledger.batches[batch].tasks[index]
    guard error.isAccessDenied || error.pausesBatch, !ledger.batches[batch].isCancelled else { return false }
    if error.pausesBatch { reason = reason ?? text ?? error.message }
    guard task.isRepeatable || !error.mayHaveActed, !task.isOverdue,
      error.pausesBatch || ledger.batches[batch].denials.threshold > 0 && ledger.batches[batch].targetsOneHost()
    else { return false }
    ledger.reportFailure(index, of: shard, end, error.json)
    guard reason == nil, !ledger.batches[batch].isPaused else {
      ledger.requeue(index, in: batch, atFront: true)
      return true
    }
    let result = ledger.result(
      index, of: shard, .error, .error(error.explained(for: task)), end, uncounted: 1 + end.stepRetries)
    ledger.batches[batch].withhold(index)
    if ledger.batches[batch].denials.add(result) { stop(batch, deniedWith: error, &ledger) }
    return true
  }

  /// The server has accepted the credentials, so the denials before were the tasks' own errors.
  func endDenials(in batch: BatchID, _ ledger: inout Ledger) {
    guard ledger.batches[batch].denials.isUnderWay else { return }
    ledger.batches[batch].denials.end()
    ledger.finishDenied(in: batch)
  }

  private mutating func stop(_ batch: BatchID, deniedWith error: AttemptError, _ ledger: inout Ledger) {
    let count = ledger.batches[batch].denials.threshold
    reason = "\(count) consecutive requests were denied (--stop-after 0 disables this): \(error.message)"
    ledger.batches[batch].denials.end()
    for result in ledger.batches[batch].denials.takeWithheld().reversed()
    where ledger.batches[batch].tasks[result.index].state == .backoff {
      ledger.requeue(result.index, in: batch, atFront: true)
    }
  }
}
