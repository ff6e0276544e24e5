import Batch
import JSON

/// Updates a job's ledger (its stored state, with a numbered row for each task) with what has happened on the cluster
/// since the job stored the results of its rounds (batches).
///
/// For example, a row failed in batch A, and an operator then retried A as batch B, where the row succeeded. A rerun
/// must adopt that result, or it would send the row a second time. Likewise, a batch that the coordinator had lost may
/// have been restored, and then shows which of its rows were sent.
struct Reconciliation {
  let backend: any JobBackend
  /// The job's results file; nil for a dry run, which changes nothing on the cluster.
  let results: LineFile?
  /// Whether to wait for a retry that is still running. If not, a later run collects that batch's results.
  let waits: Bool
  let emit: (JobEvent) -> Void

  /// Merges the results of restored batches and of retries into the ledger. Each step can be repeated, so a crash
  /// before the ledger is committed loses nothing.
  func update(_ ledger: inout JobLedger) async throws {
    for round in ledger.record.missingRounds {
      guard let batch = round.batch, try await backend.exists(batch) else { continue }
      try await recoverReappeared(round, batch, in: &ledger)
    }
    // `trackedTasks` maps batch id and task index to a row number, for the rows that have not succeeded.
    for (batch, tasks) in ledger.trackedTasks.sorted(by: { $0.key < $1.key }) {
      try await adoptRetries(of: batch, tasks, into: &ledger)
    }
    try await adoptSecondRetries(into: &ledger)
  }

  /// Handles tasks that were retried twice. Suppose that a task of batch A was retried in batch B, so its row points to
  /// B. `retry --again` can still rerun A's task in a batch C, which following B's retries does not find. If that rerun
  /// takes effect, the row must adopt its result.
  private func adoptSecondRetries(into ledger: inout JobLedger) async throws {
    // Maps batch and task index to a row number, for the rows' current tasks and the tasks that those retried.
    var lineage = ledger.trackedTasks
    // `formerBatches` held the rows' tasks before a retry. Going from newest to oldest extends the lineage backward.
    for batch in ledger.record.formerBatches.reversed() {
      let retries = try await backend.retries(of: batch)
      var tasks: [Int: Int] = [:]
      for retry in retries {
        guard let retryTasks = lineage[retry.batch] else { continue }
        for link in retry.links { tasks.merge(link.rekeyedBySource(retryTasks)) { $1 } }
      }
      lineage[batch, default: [:]].merge(tasks) { $1 }
      if retries.count > 1, !tasks.isEmpty { try await adoptRetries(of: batch, tasks, outside: lineage, into: &ledger) }
    }
  }

  /// Follows the tasks through their chains of retries, until each has succeeded or has no further retry.
  ///
  /// - Parameters:
  ///   - tasks: maps a task's index in the batch to its row number.
  ///   - lineage: the tasks that are already accounted for, by batch id and task index. If set, those tasks are
  ///     skipped, and other retries count only if they may have taken effect.
  private func adoptRetries(
    of batch: String, _ tasks: [Int: Int], outside lineage: [String: [Int: Int]]? = nil, into ledger: inout JobLedger
  ) async throws {
    var unvisited = [(batch: batch, tasks: tasks)]
    while let source = unvisited.popLast() {
      for retry in try await backend.retries(of: source.batch) {
        // A retry's `links` map task indexes of the source batch to task indexes of the retry batch.
        if retry.links.isEmpty { markPossiblyRetried(source.tasks.values, retriedBy: retry.batch, in: &ledger) }
        var retried: [Int: Int] = [:]
        for (index, number) in source.tasks where ledger.rows[number].outcome != .ok {
          guard let target = retry.links.compactMap({ $0.target(of: index) }).first else { continue }
          if lineage?[retry.batch]?[target] == nil { retried[target] = number }
        }
        guard try await adopt(&retried, from: retry.batch, onlyEffects: lineage != nil, into: &ledger) else { continue }
        unvisited.append((retry.batch, retried))
      }
    }
  }

  /// Merges the results of a retry batch into the ledger.
  ///
  /// - Parameters:
  ///   - tasks: maps a task's index in the batch to its row number. The batch's failed child tasks are added to it.
  ///   - onlyEffects: whether to merge only results that succeeded or may have taken effect.
  /// - Returns: whether the tasks have ended in this batch.
  private func adopt(_ tasks: inout [Int: Int], from batch: String, onlyEffects: Bool, into ledger: inout JobLedger)
    async throws -> Bool
  {
    guard let first = tasks.values.min() else { return false }
    if try await !backend.state(of: batch).hasEnded {
      emit(.takenOver(by: batch, rows: tasks.count, isRunning: true))
      guard waits else { return false }
      try await backend.awaitEnd(of: batch)
    }
    let settled = try await settledTasks(among: tasks, of: batch, onlyEffects: onlyEffects, in: ledger)
    guard !settled.isEmpty else { return true }
    // A retry has the rate or concurrency limit and the settings of its source batch.
    let source = ledger.record.sourceRounds.dropFirst(Int(ledger.rows[first].sourceRound)).first
    let round = JobRecord.Round(
      key: "", batch: batch, limit: source?.limit ?? "", settings: source?.settings ?? ledger.record.settings)
    let rowCountBefore = ledger.rows.count
    try await fold(settled, of: batch, as: round, into: &ledger)
    emit(.takenOver(by: batch, rows: settled.count, isRunning: false))
    for number in rowCountBefore..<ledger.rows.count where ledger.rows[number].outcome != .ok {
      tasks[Int(ledger.rows[number].index)] = number
    }
    return true
  }

  /// Returns the subset of `tasks` whose results in the retry batch should replace their rows' stored results.
  private func settledTasks(among tasks: [Int: Int], of batch: String, onlyEffects: Bool, in ledger: JobLedger)
    async throws -> [Int: Int]
  {
    // A row flagged `awaitsBatch` had an attempt in a batch that the coordinator has lost. A failed retry does not show
    // whether that attempt took effect, so the row keeps waiting for the lost batch.
    var settled = tasks.filter { !onlyEffects && !ledger.rows[$0.value].flags[.awaitsBatch] }
    guard settled.count < tasks.count else { return tasks }
    try await backend.readResults(of: batch) { line in
      let result = JSONValue(trusted: line)
      guard let index = result["index"]?.int, let number = tasks[index] else { return }
      var row = ledger.rows[number]
      row.record(result, at: StoredRow.absent)
      // Use the retry's result if it succeeded, or if it is the row's first that may have taken effect.
      if row.outcome == .ok || row.isBoundToRequest && !ledger.rows[number].isBoundToRequest { settled[index] = number }
    }
    return settled
  }

  /// Marks failed rows with side effects as possibly executed, because the coordinator has not recorded which tasks
  /// `batch` retried.
  private func markPossiblyRetried(_ numbers: some Sequence<Int>, retriedBy batch: String, in ledger: inout JobLedger) {
    let writes = numbers.filter { ledger.rows[$0].flags[.sideEffects] && ledger.rows[$0].outcome.isHarmlessFailure }
    guard !writes.isEmpty, !ledger.record.sourceRounds.contains(where: { $0.batch == batch }) else { return }
    for number in writes {
      ledger.rows[number].outcome = .failedAfterSending
      ledger.rows[number].keyState = .inDoubt
      ledger.rows[number].flags[.mayHaveActed] = true
    }
    emit(.possiblyTakenOver(by: batch, rows: writes.count))
  }

  /// Cancels a missing batch that has reappeared, and merges its results. The batch must not continue, because the job
  /// may have changed or resent its unsent rows since.
  private func recoverReappeared(_ round: JobRecord.Round, _ batch: String, in ledger: inout JobLedger) async throws {
    if results != nil, try await !backend.state(of: batch).hasEnded {
      try await backend.drain(batch)
      try await backend.cancel(batch)
    }
    let tasks = (ledger.trackedTasks[batch] ?? [:]).filter { ledger.rows[$0.value].flags[.awaitsBatch] }
    // These rows counted as sent only because the batch was missing. Its results show what actually happened.
    for number in tasks.values where ledger.rows[number].flags[.presumedSent] { ledger.rows[number].resetToUnsent() }
    ledger.record.missingRounds.removeAll { $0.batch == batch }
    var round = round
    round.isSuperseded = true
    try await fold(tasks, of: batch, as: round, into: &ledger)
    emit(.batchFound(batch, rows: tasks.count))
  }

  /// Merges the batch's results for these tasks into the ledger.
  ///
  /// - Parameter tasks: maps a task's index in the batch to its row number.
  private func fold(_ tasks: [Int: Int], of batch: String, as round: JobRecord.Round, into ledger: inout JobLedger)
    async throws
  {
    let state = try await backend.state(of: batch)
    // The results may have an outdated `id` or `meta`, which the output must replace.
    for number in tasks.values { ledger.rows[number].flags[.staleIDOrMeta] = true }
    let members = (0..<state.submitted).map { tasks[$0] ?? StoredRow.absent }
    let empty = JobLedger(record: ledger.record)
    let fold = RoundFold(exchange(&ledger, with: empty), round, members: members, results: results)
    try await backend.readResults(of: batch, fold.merge)
    ledger = try fold.finish(state)
  }
}
