import JSON

/// Emits the result of each row of a job once, as soon as nothing in this run can replace it. Results come from the
/// ledger (the job's stored state) and from the open round (the batch that is running).
///
/// Guarded by: the loop's thread, on which the job runs.
final class ResultFeed: ResultSink, @unchecked Sendable {
  /// After emitting about this many bytes of stored results, the feed yields, so that the job can be interrupted.
  private static let bytesPerYield = 1 << 20

  private struct Round {
    /// The submitted rows and their indexes in the output, in batch order.
    let members: [(row: StoredRow, index: Int)]
    /// The initial state of a child task's row.
    let addedRow: StoredRow
    /// The output index of the first task that the batch's results add.
    let firstAdded: Int
    let export: ResultExport
    /// The job's local copy of the batch's results, if it keeps one.
    let received: ReceivedResults?
    /// Whether another client may have retried the batch's failures, whose rows then get that retry's results.
    let mayBeRetried: Bool
  }

  private let store: JobStore
  private let backend: any JobBackend
  private let emit: (JobEvent) -> Void
  /// Indexed by a row's index in the output, which does not change once the run is planned.
  private var isEmitted: [Bool] = []
  private var round: Round?

  init(_ store: JobStore, _ backend: any JobBackend, emit: @escaping (JobEvent) -> Void) {
    self.store = store
    self.backend = backend
    self.emit = emit
  }

  /// Emits the stored results, except for the rows whose results may still change.
  func replay(_ ledger: JobLedger, _ input: JobInput) async throws {
    var export = try ResultExport(input, results: store.results())
    var bytes = 0
    for (index, number) in ledger.outputOrder.enumerated() {
      let row = ledger.rows[number]
      // Another client may have retried a failure on the cluster (`batch != 0`), which the job checks only when no
      // round is open.
      let mayChange = row.isDue(first: input.job.first) || row.batch != 0 && ledger.record.round != nil
      guard row.resultOffset >= 0, !mayChange, markEmitted(index),
        let result = try export.exportedResult(row, at: index)
      else { continue }
      emit(.result(result))
      bytes += result.count
      guard bytes >= Self.bytesPerYield else { continue }
      bytes = 0
      try await backend.sleep(for: .zero)
    }
    flush()
  }

  /// Prepares for the results of the open round's batch.
  func expect(_ batch: String, of ledger: JobLedger, _ input: JobInput, received: ReceivedResults?) async throws {
    // Ignore errors here, because an interruption must reach `follow`, which pauses the batch.
    let retries = input.job.coordinator == nil ? [] : try? await backend.retries(of: batch)
    let order = ledger.outputOrder
    let members = ledger.roundRowNumbers
    var indexes = [Int](repeating: StoredRow.absent, count: ledger.rows.count)
    for (index, number) in order.enumerated() { indexes[number] = index }
    round = Round(
      members: members.map { (ledger.rows[$0], indexes[$0]) }, addedRow: ledger.addedRow(after: members),
      firstAdded: order.count, export: try ResultExport(input, results: store.results()), received: received,
      mayBeRetried: retries?.isEmpty != true)
  }

  func add(_ line: ArraySlice<UInt8>) {
    var result = JSONValue(trusted: line)
    guard let round, let task = result["index"]?.integer(as: Int32.self).map(Int.init), task >= 0 else { return }
    // Indexes past the submitted rows belong to child tasks.
    let added = task - round.members.count
    let (row, index) = added < 0 ? round.members[task] : (round.addedRow, round.firstAdded + added)
    // Prefer a result that the job received earlier, because a coordinator that was restored from a backup may have
    // lost it.
    if result["status"]?.isString("ok") != true { result = (try? round.received?.result(at: task)) ?? result }
    guard index >= 0, Self.isFinal(result, for: row, in: round), markEmitted(index) else { return }
    result = (try? round.export.withCells(result, of: row)) ?? result
    round.export.adapt(&result, of: row, at: index)
    emit(.result(result.bytes))
  }

  func flush() { emit(.caughtUp) }

  /// Whether the result can be emitted at once. If not, `replay` emits it later, because the node's attempt log may
  /// correct it, another round may repeat the task, or the row may keep its earlier result.
  private static func isFinal(_ result: JSONValue, for row: StoredRow, in round: Round) -> Bool {
    let status = result["status"] ?? .null
    guard status.isString("error") else { return status.isString("ok") }
    return !round.mayBeRetried && !row.flags[.mayHaveActed] && !row.keyState.isUnsettled
  }

  /// Marks the index as emitted. Returns false if it already was.
  private func markEmitted(_ index: Int) -> Bool {
    if index >= isEmitted.count { isEmitted += repeatElement(false, count: index + 1 - isEmitted.count) }
    return !exchange(&isEmitted[index], with: true)
  }
}
