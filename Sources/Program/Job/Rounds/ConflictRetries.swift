import Batch

/// Retries a job's rows whose idempotency key the remote API is still processing. A job is a resumable command that
/// sends one task for each row of an input file.
///
/// If a request's response was lost in an earlier run, this run resends the request with the same key. The API responds
/// with 409 while it is still working on the first request. The coordinator retries such a 409 only if it saw the first
/// request in the same batch, so the job must retry across batches itself.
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
