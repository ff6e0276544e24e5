import Batch

/// Retries a job's rows that get 409 (their idempotency key is still being processed) after a request in an earlier run
/// ended with an unknown outcome.
///
/// The coordinator retries such a 409 within a batch, but a new batch does not know about the earlier request.
struct ConflictRetries {
  /// The indexes of the candidate rows in the ledger, which is the job's stored state.
  private var numbers: [Int]
  private let maxAttempts: Int
  private var attempts = 1

  /// - Parameter ledger: the ledger after planning, before this run submits its first batch.
  init(_ ledger: JobLedger, attempts limit: Int) {
    numbers = ledger.rows.indices.filter { ledger.rows[$0].keyState.isUnsettled && ledger.rows[$0].isUnfinished }
    self.maxAttempts = limit
  }

  /// Queues the rows whose idempotency key is still in progress, so that they are sent again.
  ///
  /// - Returns: how long to wait before sending them; nil if no row was queued.
  mutating func requeue(in ledger: inout JobLedger) -> Duration? {
    numbers.removeAll { ledger.rows[$0].keyState != .inProgress || !ledger.rows[$0].flags[.keyed] }
    guard !numbers.isEmpty, attempts < maxAttempts else { return nil }
    for number in numbers { ledger.rows[number].flags[.queued] = true }
    defer { attempts += 1 }
    return ConflictBackoff.delay(afterAttempts: attempts)
  }
}
