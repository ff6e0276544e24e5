import Fetch
import JSON

/// Merges the results of one round (a batch of a job) into the ledger, which is the job's stored state with a numbered
/// row for each task.
///
/// An added task is a child task that a result created. A withdrawn task is one that the job canceled in order to
/// resend it with other settings. The status `unknown` means that a request may have taken effect, but its response is
/// lost.
///
/// Guarded by: the task that runs the job.
final class RoundFold {
  private var ledger: JobLedger
  private let round: JobRecord.Round
  /// The row number for each task index in the batch; `StoredRow.absent` for a task whose result is not wanted.
  private var rowNumbers: [Int]
  /// For each task index, whether its result has been merged or is not wanted.
  private var hasResult: [Bool]
  /// The initial state of an added task's row.
  private let addedRow: StoredRow
  /// The job's results file, to which merged results are appended; nil to record only outcomes.
  private let results: LineFile?
  /// The local copy of the results that the job received while the batch ran, in case the coordinator loses them.
  private let received: ReceivedResults?
  /// The path of the in-process node's log, which shows which tasks were actually sent.
  private let attemptLog: String?
  /// The parsed attempt log; nil if there is no usable log.
  private lazy var history = attemptLog.flatMap { AttemptHistory(at: $0, of: round) }

  /// - Parameters:
  ///   - members: the row number for each task index in the batch; nil to use the rows of the job's current round.
  ///   - results: the job's results file; nil to record only outcomes.
  init(
    _ ledger: consuming JobLedger, _ round: JobRecord.Round, members: [Int]? = nil, results: LineFile?,
    received: ReceivedResults? = nil, attemptLog: String? = nil
  ) {
    let members = members ?? ledger.roundRowNumbers
    addedRow = ledger.addedRow(after: members)
    // The batch is available, so clear the flags that say that it is missing.
    for number in members where number >= 0 { ledger.rows[number].flags.subtract([.awaitsBatch, .presumedSent]) }
    self.rowNumbers = members
    hasResult = members.map { $0 < 0 }
    self.received = received
    self.ledger = ledger
    self.round = round
    self.results = results
    self.attemptLog = attemptLog
  }

  /// Merges one result, given as a line of JSON. Any further result for the same task is ignored.
  func merge(_ line: ArraySlice<UInt8>) throws(JobError) {
    var result = JSONValue(trusted: line)
    guard let index = result["index"]?.integer(as: Int32.self).map(Int.init), index >= 0 else {
      throw JobError("the batch has a result without an index")
    }
    extend(to: index + 1)
    guard !exchange(&hasResult[index], with: true) else { return }
    // Prefer a result that the job received earlier, because a coordinator that was restored from a backup may have
    // lost it.
    if let received, result["status"]?.isString("ok") != true { result = try received.result(at: index) ?? result }
    guard let final = try corrected(result, at: index) else { return try describe(withdrawn: result, at: index) }
    try record(final, at: index)
  }

  /// Closes the round of a batch that the coordinator no longer has. A task with side effects and no received result
  /// becomes `unknown`. Its row is flagged, so that a later run can correct it if the batch reappears.
  func finishMissing() throws(JobError) -> JobLedger {
    try mergeReceived()
    let lost = rowNumbers.indices.filter { !hasResult[$0] && ledger.rows[rowNumbers[$0]].flags[.sideEffects] }
    for number in lost.map({ rowNumbers[$0] }) {
      ledger.rows[number].flags.formUnion(
        ledger.rows[number].flags[.mayHaveActed] ? .awaitsBatch : [.awaitsBatch, .presumedSent])
    }
    if !lost.isEmpty { ledger.record.missingRounds.append(round) }
    return try finish(BatchState(submitted: 0, added: 0, ok: 0, hasEnded: true))
  }

  /// Handles the tasks for which `merge` got no result, and returns the updated ledger. Call it once, after the last
  /// `merge`.
  ///
  /// - Parameter batch: the batch's state before its results were read. The round is closed if the batch had ended.
  func finish(_ batch: BatchState) throws(JobError) -> JobLedger {
    extend(to: batch.submitted + batch.added)
    try mergeReceived()
    for index in rowNumbers.indices where !hasResult[index] && ledger.rows[rowNumbers[index]].flags[.sideEffects] {
      // If an ended batch lacks a result, its journal is corrupt. For a batch that was interrupted instead of cleanly
      // suspended, the attempt log shows which tasks were sent. Any other batch can still deliver its results.
      guard batch.hasEnded || !round.isDrained && history != nil else { break }
      let lost = Self.unknown(.object { $0.member("index", index) })
      if let result = try corrected(lost, at: index) {
        try record(result, at: index)
        // This result was made up here, so it lacks the task's `id` and `meta`.
        ledger.rows[rowNumbers[index]].flags[.staleIDOrMeta] = true
      }
    }
    if batch.hasEnded {
      // Record where each task is, because an added task exists only in its batch, and a retry must copy it from there.
      for (index, number) in rowNumbers.enumerated() where number >= 0 {
        ledger.rows[number].index = Int32(index)
        ledger.rows[number].sourceRound = UInt32(ledger.record.sourceRounds.count)
      }
      if ledger.rows.contains(where: { $0.flags[.added] }) {
        ledger.record.sourceRounds.append(round)
        ledger.record.sourceRounds[ledger.record.sourceRounds.count - 1].changedRequests = [:]
      }
      // Other clients can retry a batch only on a cluster, not on the in-process coordinator.
      ledger.track(rowNumbers.lazy.filter { $0 >= 0 }, in: ledger.record.coordinator == nil ? nil : round.batch)
      ledger.closeRound()
    }
    // Move the ledger out, so that the caller's changes do not copy its rows.
    let empty = JobLedger(record: ledger.record)
    return exchange(&ledger, with: empty)
  }

  /// Merges the locally copied results of the tasks that still have no result.
  private func mergeReceived() throws(JobError) {
    guard let received else { return }
    extend(to: received.endIndex)
    for index in rowNumbers.indices where !hasResult[index] {
      if let result = try received.result(at: index) { try merge(result.bytes) }
    }
  }

  /// Appends rows for added tasks, until there is a row for each of `count` task indexes.
  private func extend(to count: Int) {
    while rowNumbers.count < count {
      rowNumbers.append(ledger.rows.count)
      hasResult.append(false)
      ledger.rows.append(addedRow)
    }
  }

  /// Appends the result to the results file, and updates the task's row with it.
  private func record(_ result: JSONValue, at index: Int) throws(JobError) {
    let number = rowNumbers[index]
    let offset = results?.byteCount ?? StoredRow.absent
    var result = result
    // If the response to a resend is lost, keep the row's earlier response.
    if let results, ledger.rows[number].resultOffset >= 0, result["status"]?.isString("unknown") == true {
      let earlier = try LineFile.Reader(results).line(at: ledger.rows[number].resultOffset)
      result = result.setting("value", to: (try? JSONValue.parse(earlier, depthLimit: 2 * JSONLimits.depth))?["value"])
    }
    ledger.rows[number].record(result, at: offset, of: round.changedRequests[number], files: round.changedFiles[number])
    try results?.append(result.bytes)
  }

  /// Stores the id and site of a withdrawn crawl page. Only the batch has the task itself, but a rerun must know
  /// whether the page's site was removed from the input.
  private func describe(withdrawn result: JSONValue, at index: Int) throws(JobError) {
    let row = ledger.rows[rowNumbers[index]]
    guard let results, row.flags[.added], row.requestOffset < 0, let page = SiteRows.description(of: result)
    else { return }
    ledger.rows[rowNumbers[index]].requestOffset = results.byteCount
    try results.append(page.bytes)
  }

  /// Corrects a canceled or `unknown` result with what is known about whether its request was sent.
  ///
  /// - Returns: nil if the task still has to run.
  private func corrected(_ result: JSONValue, at index: Int) throws(JobError) -> JSONValue? {
    let status = result["status"] ?? .null
    let wasWithdrawn = round.isSuperseded && status.isString("cancelled") && result["error"] == nil
    guard wasWithdrawn || status.isString("unknown") else { return result }
    let flags = ledger.rows[rowNumbers[index]].flags
    guard flags[.sideEffects] else { return wasWithdrawn ? nil : result }
    // A batch that was restored from a backup may show a task as queued although it was sent.
    if wasWithdrawn, round.isStale { return Self.unknown(result) }
    let evidence = try history?.evidence(for: index)
    switch evidence {
    case .unsent: return nil
    case .ended(let logged):
      return (logged.members ?? []).reduce(result.setting("error", to: nil)) { $0.setting($1.key.string, to: $1.value) }
    case .sent, nil: guard wasWithdrawn else { return result }
    }
    // The task was withdrawn, and may have been sent. It becomes `unknown` if an attempt may have reached a node.
    let hasAttempts = result["attempts"]?.int != 0
    // With an idempotency key, a task goes back into the queue when its node is lost, and that attempt is not counted.
    // So in an in-process run (no `coordinator`), where a crash also loses the node, even a task without attempts may
    // have been sent.
    if flags[.keyed] { return hasAttempts || ledger.record.coordinator == nil ? Self.unknown(result) : nil }
    return hasAttempts && result["node"] != nil ? Self.unknown(result) : nil
  }

  /// Returns the result with the status `unknown`, and an error that explains it.
  private static func unknown(_ result: JSONValue) -> JSONValue {
    let error = JSONValue.object {
      $0.member("code", "lost")
      $0.member("message", "the run ended before a response was stored, so the request may have taken effect")
      $0.member("retryable", false)
    }
    return result.setting("status", to: .string("unknown")).setting("error", to: error)
  }
}
