/// Reads the rows of a job's state in format 2 (commit 6bb1acf2), which has only the `head` of `StoredRow.Words`.
enum Format2Rows {
  static let format = 2

  /// Format 2 lacks the state of a row's idempotency key, so that is inferred from the outcome.
  static func row(_ head: SIMD8<UInt64>) -> StoredRow? {
    guard var row = StoredRow((head, .zero)) else { return nil }
    // A row that was sent with a key is in doubt if it may have taken effect without succeeding. Otherwise the API has
    // sent a definite response.
    if row.flags[.keyed], row.outcome != .pending {
      row.keyState = row.outcome != .ok && row.flags[.mayHaveActed] ? .inDoubt : .spent
    }
    return row
  }
}
