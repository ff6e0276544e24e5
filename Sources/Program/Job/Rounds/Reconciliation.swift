/// Updates the rows of closed rounds with what has happened to their tasks on the cluster since.
struct Reconciliation {
  let backend: any JobBackend
  /// Nil for a dry run, which changes nothing on the cluster.
  let results: LineFile?
  let emit: (JobEvent) -> Void

  /// Each step can be repeated, so a crash before the ledger is committed loses nothing.
  func update(_ ledger: inout JobLedger) async throws {
    for round in ledger.record.missing {
      guard let batch = round.batch, try await backend.exists(batch) else { continue }
      try await settle(round, batch, in: &ledger)
    }
  }

  /// Ends a batch that was missing, because the job may have changed or resent its unsent rows meanwhile.
  private func settle(_ round: JobRecord.Round, _ batch: String, in ledger: inout JobLedger) async throws {
    if results != nil, try await !backend.state(of: batch).hasEnded {
      try await backend.drain(batch)
      try await backend.cancel(batch)
    }
    let tasks = (ledger.trackedTasks[batch] ?? [:]).filter { ledger.rows[$0.value].flags[.awaitsBatch] }
    for number in tasks.values where ledger.rows[number].flags[.presumedSent] { ledger.rows[number].resetToUnsent() }
    ledger.record.missing.removeAll { $0.batch == batch }
    var round = round
    round.isSuperseded = true
    try await fold(tasks, of: batch, as: round, into: &ledger)
    emit(.batchFound(batch, rows: tasks.count))
  }

  /// - Parameter tasks: by index in the batch, row numbers.
  private func fold(_ tasks: [Int: Int], of batch: String, as round: JobRecord.Round, into ledger: inout JobLedger)
    async throws
  {
    let state = try await backend.state(of: batch)
    for number in tasks.values { ledger.rows[number].flags[.staleEcho] = true }
    let (members, empty) = (
      (0..<state.submitted).map { tasks[$0] ?? StoredRow.absent }, JobLedger(record: ledger.record)
    )
    let fold = RoundFold(exchange(&ledger, with: empty), round, members: members, results: results)
    try await backend.readResults(of: batch, fold.take)
    ledger = try fold.finish(state)
  }
}
