/// Updates a job's stored rows when a rerun adds or removes `--repeatable`, which declares that the tasks are safe to
/// run twice. The ledger is the job's stored state.
struct Repeatability {
  private let isDeclared: Bool
  private let wasDeclared: Bool

  init(_ record: JobRecord, _ job: JobDescription) {
    isDeclared = job.isRepeatable
    wasDeclared = record.isRepeatable
  }

  /// Whether the command only adds `--repeatable` to a job that has succeeded, in which case the job starts over. With
  /// any other difference, the user is continuing that job, and may have paid for its results.
  static func isOnlyChange(_ ledger: JobLedger, _ input: JobInput) -> Bool {
    let job = input.job
    guard job.isRepeatable, !input.hasSideEffects, ledger.record.isFinished, !job.continuesFinishedJob,
      ledger.rows.allSatisfy({ !$0.isInOutput || $0.outcome == .ok })
    else { return false }
    let stored = ledger.inputOrder.map { ledger.rows[$0].request.appending(ledger.rows[$0].files).bits }
    return stored.sorted() == input.rows.map { $0.request.appending($0.files).bits }.sorted()
  }

  /// - Parameter hasSideEffects: whether the row has side effects according to the current input.
  func update(_ stored: inout StoredRow, hasSideEffects: Bool) {
    // If the user has merely forgotten the flag in this run, rows that have succeeded must not be sent again.
    if wasDeclared, hasSideEffects, stored.outcome == .ok { stored.flags.formUnion([.sideEffects, .mayHaveActed]) }
    // With the flag, a row no longer counts as having side effects, so its failure is safe to resend.
    guard isDeclared, !hasSideEffects, stored.flags[.sideEffects] || stored.outcome == .failedAfterSending else {
      return
    }
    stored.flags.subtract([.sideEffects, .nonRepeatable, .mayHaveActed, .presumedSent])
    if stored.outcome == .failedAfterSending || stored.outcome == .unknown { stored.outcome = .failed }
    if stored.outcome == .failed || stored.outcome == .denied { stored.flags[.queued] = true }
  }
}
