import Batch

/// Retries rows that get 409 after an earlier run's request ended in doubt.
///
/// The coordinator applies `ConflictBackoff` within a batch, but to a new batch that 409 is a first response.
struct ConflictRetries {
  private var numbers: [Int]
  private let limit: Int
  private var attempts = 1

  /// - Parameter ledger: as planned, before this run's first round.
  init(_ ledger: JobLedger, attempts limit: Int) {
    numbers = ledger.rows.indices.filter { ledger.rows[$0].key.isUnsettled && ledger.rows[$0].isUnfinished }
    self.limit = limit
  }

  /// - Returns: how long to wait before sending the rows that it has queued; nil if there are none.
  mutating func requeue(in ledger: inout JobLedger) -> Duration? {
    numbers.removeAll { ledger.rows[$0].key != .inProgress || !ledger.rows[$0].flags[.keyed] }
    guard !numbers.isEmpty, attempts < limit else { return nil }
    for number in numbers { ledger.rows[number].flags[.queued] = true }
    defer { attempts += 1 }
    return ConflictBackoff.delay(afterAttempts: attempts)
  }
}
