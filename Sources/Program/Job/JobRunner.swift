import Clockwork
package import JSON
import Loop

/// Performs one run of a job that has state on disk: loads the state, plans what to send, submits the batches, and
/// writes the output. A job is a command that sends one task for each row of an input file, and that resumes when it is
/// run again.
///
/// The ledger is the job's state, with one entry for each input row and each child task that a result added. A round is
/// one batch of the job. It is open until its results are folded (merged) into the ledger. A write is a task with side
/// effects, and a row is due if this run must send it.
///
/// Guarded by: the task that runs the job.
package final class JobRunner {
  package enum Ending {
    /// Every row that this run had to send has a result.
    case done(JobTotals)
    /// The run has stopped early because of `cause`, and can be resumed. The totals are nil if no output was written.
    case suspended(JobTotals?, cause: any Error)
    /// The user has stopped following the batch, which keeps running.
    case detached(batch: String)
    /// The command asked to resend rows, but the job has no stored state, as after a run without failures.
    case nothingToResend
  }

  private var input: JobInput
  private let store: JobStore
  private let backend: any JobBackend
  private let emit: (JobEvent) -> Void
  /// Emits results while the job runs; nil unless the job emits its results as events.
  private let feed: ResultFeed?
  /// Maps each task index in the last ended batch to its index in the output. Empty if they are the same.
  package private(set) var outputIndexes: [Int32] = []

  /// Nil for a job without a state directory.
  package init?(_ input: JobInput, on backend: any JobBackend, emit: @escaping (JobEvent) -> Void) {
    guard let path = input.job.stateDirectory else { return nil }
    self.input = input
    store = JobStore(path: path)
    self.backend = backend
    self.emit = emit
    feed = input.job.emitsResults ? ResultFeed(store, backend, emit: emit) : nil
  }

  /// The options of the command.
  private var job: JobDescription { input.job }
  /// Submits, resumes and folds the job's rounds.
  private var rounds: JobRounds { JobRounds(input: input, store: store, backend: backend, emit: emit) }

  private static func newLedger() -> JobLedger {
    JobLedger(record: JobRecord(id: JobRounds.uniqueID(), startedAt: WallClock.now.rfc3339))
  }

  /// Loads the job's state. Returns nil if this run starts from scratch, as with `--fresh`.
  ///
  /// A finished job whose tasks are safe to repeat normally starts over too. It keeps its state if the command only
  /// re-evaluates failed writes (`--ignore-check` or `--ok-if`), because starting over would resend them.
  private func storedLedger() throws(JobError) -> JobLedger? {
    guard !job.isFresh, var ledger = try store.load(for: input),
      !RerunPlan.startsOver(ledger, input) || RerunPlan.onlyWaivesWrites(ledger, input)
    else { return nil }
    // An older release computed request digests differently, and an earlier run may have mistaken the first row for
    // headings. Correct both, so that the rows still match.
    try Format2Digests.adopt(&ledger, by: &input, results: store.results)
    input.reconcileHeading(with: &ledger)
    // Discard a finished job if the input is an unrelated job, or if the command only adds `--repeatable`.
    let isReplaced = RerunPlan.replacesWrites(ledger, input) || Repeatability.isOnlyChange(ledger, input)
    return ledger.rows.isEmpty || isReplaced ? nil : ledger
  }

  /// Decides which rows to send, and queues them in the ledger.
  ///
  /// - Throws: a `JobError` that refuses the command, or `Restart` if the job must discard its state and start over.
  private func plan(_ ledger: inout JobLedger) throws -> RerunSummary {
    let findings = try RerunPlan.Findings(ledger, input, results: store.results)
    let plan: RerunPlan
    do { plan = try RerunPlan(ledger, input, findings, now: WallClock.now) } catch {
      if try Restart.resolves(error, ledger, input, results: store.results()) { throw Restart.urlChanged }
      throw try RefusalText(ledger: ledger, input: input, results: store.results()).error(error)
    }
    var summary = plan.apply(to: &ledger)
    if ledger.rows.contains(where: { Reassessment.isAffected($0, by: input) }) {
      try Reassessment.update(&ledger, input, results: store.results(), &summary)
      plan.count(ledger, in: &summary)
    }
    try checkConditions(ledger)
    // Another client may have retried failed writes at the previous coordinator, which this run cannot check. A row's
    // `batch` is nonzero if such retries are possible.
    if let coordinator = ledger.record.coordinator, !backend.isAt(coordinator) {
      let count = ledger.rows.count { $0.batch != 0 && $0.flags[.sideEffects] && $0.isDue(first: job.first) }
      if count > 0 { emit(.retriesUnknown(at: coordinator, rows: count)) }
    }
    return summary
  }

  /// Refuses a `--fail-if` condition that needs a batch's statistics, if the output would include stored results.
  private func checkConditions(_ ledger: JobLedger) throws(JobError) {
    guard let condition = job.batchCondition, ledger.rows.contains(where: { $0.isInOutput && !$0.isUnfinished })
    else { return }
    throw .refusal(
      "--fail-if '\(condition)' cannot be measured for the results of an earlier run, so nothing was sent. Leave that "
        + "condition out; \(JobError.freshAdvice)")
  }

  /// Returns what `run` would do, and the first `count` tasks that it would send.
  package func preview(tasks count: Int) async throws -> (RerunSummary, [JSONValue]) {
    var ledger = try storedLedger() ?? Self.newLedger()
    guard !ledger.rows.isEmpty || !job.resend.needsEarlierRun else { return (RerunSummary(), []) }
    var summary: RerunSummary
    do {
      try checkTraversalOptions(ledger)
      try await rounds.recover(&ledger, isDryRun: true)
      try await rounds.fold(into: &ledger, storesResults: false)
      try await reconcile(&ledger, isDryRun: true)
      summary = try plan(&ledger)
      try await rounds.checkSourceRounds(of: ledger)
    } catch let restart as Restart {
      emit(.startingOver(restart))
      ledger = Self.newLedger()
      summary = try plan(&ledger)
    }
    let due = ledger.inputOrder.filter { ledger.rows[$0].isDue(first: job.first) }
    return (summary, try due.prefix(count).map { try input.task(at: Int(ledger.rows[$0].position)) })
  }

  /// Sends the rows that are due, and writes all results to `output`.
  package func run(to output: any JobOutput) async throws -> Ending {
    var ledger = try storedLedger() ?? Self.newLedger()
    if !ledger.rows.isEmpty {
      do { try await continueJob(&ledger) } catch let restart as Restart {
        try await startOver(&ledger, because: restart, output)
      } catch let lost as LostTasks {
        guard let partial = try rounds.salvage(ledger) else { throw JobError(lost.description) }
        return try await suspend(partial, committed: &ledger, output, cause: lost)
      }
      // The job has no stored rows. Begin a new job, unless the command asks to resend rows of an earlier run.
    } else if !job.resend.needsEarlierRun {
      if job.continuesFinishedJob, !job.isFresh, !output.isEmpty, store.readableRecord() == nil {
        emit(.outputWithoutState)
      }
      try await begin(&ledger, output)
    } else {
      // An output without stored state comes from a run in which every row succeeded, so no failure is left to resend.
      guard output.isEmpty || !job.resend.ids.isEmpty || store.readableRecord() != nil else { return .nothingToResend }
      throw JobError.refusal("no earlier run is recorded for this output, so there is nothing to send again")
    }
    var hasCommitted = false
    // An API may respond with 409 to a resent idempotency key while it still processes the first request. `conflicts`
    // queues such rows again.
    var conflicts = ConflictRetries(ledger, attempts: input.attempts)
    while ledger.record.round != nil || ledger.rows.contains(where: { $0.isDue(first: job.first) }) {
      if ledger.record.round == nil { try await rounds.submit(&ledger) }
      if let ending = try await completeRound(&ledger, output) { return ending }
      hasCommitted = true
      if let delay = conflicts.requeue(in: &ledger) { try await backend.sleep(for: delay) }
    }
    if !hasCommitted { try store.commit(ledger) }
    let totals = try export(ledger, committed: &ledger, to: output)
    try await feed?.replay(ledger, input)
    // Mark the job as finished only after the output is written, because the next run of a finished job of repeatable
    // tasks starts over.
    ledger.record.isFinished = job.first == nil
    ledger.record.resend = nil
    if totals.isComplete, isDisposable(ledger) { store.forget() } else { try store.commitRecord(of: ledger) }
    return .done(totals)
  }

  /// Deletes the files that the job no longer needs. Close the backend first.
  package func cleanUp() { store.prune() }

  /// Whether the job's state can be deleted once every row has succeeded, because repeating the job would be harmless.
  private func isDisposable(_ ledger: JobLedger) -> Bool {
    !ledger.hasSideEffects && !input.hasWrites && !ledger.record.keepsResults && job.first == nil
  }

  /// Throws `Restart` if a changed pagination or crawl option requires the job to start over.
  private func checkTraversalOptions(_ ledger: JobLedger) throws {
    if try TraversalChange.restarts(ledger, input, results: store.results) { throw Restart.traversalChanged }
  }

  /// Discards the stored job and begins a new one, because the stored results are no longer usable.
  private func startOver(_ ledger: inout JobLedger, because restart: Restart, _ output: any JobOutput) async throws {
    emit(.startingOver(restart))
    let old = exchange(&ledger, with: Self.newLedger()).record
    guard backend.hasOpenJournal else { return try await begin(&ledger, output) }
    // The embedded coordinator is already running on the old job's journal. Cancel the old batch, and reuse the
    // journal.
    if let batch = old.round?.batch, try await backend.exists(batch), try await !backend.state(of: batch).hasEnded {
      try await backend.cancel(batch)
    }
    ledger.record.journal = old.journal
    try await begin(&ledger, output)
  }

  /// Replaces any stored job with this new one.
  private func begin(_ ledger: inout JobLedger, _ output: any JobOutput) async throws {
    let old = store.readableRecord()
    if let batch = old?.round?.batch, let coordinator = old?.coordinator {
      await backend.discard(batch, at: coordinator)
    }
    store.forget()
    store.prune(sparing: backend.hasOpenJournal ? store.journal(of: ledger.record) : nil)
    // Without stored state, the existing output counts as complete, because only a successful run deletes its state.
    ledger.record.isOutputComplete = old?.isOutputComplete != false || output.isEmpty
    if !ledger.record.isOutputComplete { try store.commit(ledger) }
    _ = try plan(&ledger)
  }

  /// Updates the ledger with what has happened to the job's earlier batches on the cluster, such as retries by other
  /// clients. Does nothing if the coordinator is unreachable, because the job can still write its stored results.
  ///
  /// - Parameter waits: whether to wait for such retries to end.
  private func reconcile(_ ledger: inout JobLedger, isDryRun: Bool = false, waits: Bool = false) async throws {
    guard ledger.record.round == nil, !ledger.record.batches.isEmpty || !ledger.record.missingRounds.isEmpty,
      job.coordinator != nil,
      await backend.isReachable()
    else { return }
    let results = isDryRun ? nil : try store.results()
    try await Reconciliation(backend: backend, results: results, waits: waits, emit: emit).update(&ledger)
    if !isDryRun { try store.commit(ledger) }
  }

  /// Prepares to continue a stored job. Resumes its open round if possible, and otherwise ends that round and plans
  /// anew.
  private func continueJob(_ ledger: inout JobLedger) async throws {
    try checkTraversalOptions(ledger)
    store.prune()
    let resuming = ledger.record.isFinished ? nil : JobEvent.resuming(startedAt: ledger.record.startedAt)
    try await rounds.recover(&ledger, isDryRun: false)
    if rounds.canResume(ledger) {
      try checkConditions(ledger)
      resuming.map(emit)
      try await feed?.replay(ledger, input)
      return try await rounds.resume(&ledger)
    }
    if ledger.record.round != nil {
      // Plan on a copy first, so that a command that is refused does not cancel the batch.
      var trial = ledger
      try await rounds.fold(into: &trial, storesResults: false)
      _ = try plan(&trial)
    }
    try await rounds.supersede(&ledger)
    try await reconcile(&ledger, waits: true)
    let summary = try plan(&ledger)
    try await rounds.checkSourceRounds(of: ledger)
    resuming.map(emit)
    emit(.planned(summary))
    try await feed?.replay(ledger, input)
  }

  /// Follows the open round's batch, and stores its results.
  ///
  /// - Returns: how the run has ended; nil if it continues.
  private func completeRound(_ ledger: inout JobLedger, _ output: any JobOutput) async throws -> Ending? {
    guard let batch = ledger.record.round?.batch else {
      preconditionFailure("a round is followed before its submission")
    }
    let received = try rounds.receivedResults(of: ledger.record)
    try await feed?.expect(batch, of: ledger, input, received: received)
    switch try await backend.follow(batch, copyingTo: received, into: feed) {
    case .detached: return .detached(batch: batch)
    case .suspended(let cause, let isDrained):
      do {
        if isDrained { try rounds.markDrained(&ledger) }
        // The batch keeps the results of read-only tasks for the next run, and copying them would only delay the exit.
        guard output.isFile || input.hasWrites else { return .suspended(nil, cause: cause) }
        var partial = ledger
        try await rounds.fold(into: &partial, storesResults: true, isProvisional: true)
        return try await suspend(partial, committed: &ledger, output, cause: cause)
      } catch { throw JobError("\(cause)\nThe output was not updated: \(error)") }
    case .ended: break
    }
    let state = try await backend.state(of: batch)
    // The ledger can be skipped if every task succeeded, the state need not be kept, and this one batch has all rows in
    // input order (it was not copied from an earlier batch).
    if state.ok == state.submitted + state.added, isDisposable(ledger), ledger.rows.allSatisfy({ $0.flags[.inRound] }),
      ledger.record.round?.isCopied == false
    {
      // In the common case all tasks have succeeded, and the results go straight to the output without being stored.
      try output.begin()
      try await backend.readResults(of: batch, output.add)
      try output.publish()
      store.forget()
      return .done(JobTotals(ok: state.ok))
    }
    let members = ledger.roundRowNumbers
    let rowCountBefore = ledger.rows.count
    try await rounds.fold(into: &ledger, storesResults: true)
    outputIndexes = ledger.outputIndexes(of: members + Array(rowCountBefore..<ledger.rows.count))
    try store.commit(ledger)
    try await reconcile(&ledger)
    return nil
  }

  /// Writes the results so far to the output, and ends the run as suspended.
  private func suspend(_ partial: JobLedger, committed: inout JobLedger, _ output: any JobOutput, cause: any Error)
    async throws -> Ending
  {
    let totals = try export(partial, committed: &committed, to: output)
    // The export has just read these results, so only an interruption can make this fail. The next run then emits them.
    try? await feed?.replay(partial, input)
    return .suspended(output.isFile ? totals : nil, cause: cause)
  }

  /// Writes the results in `ledger` to the output. Keeps a backup before an incomplete output replaces a complete one.
  ///
  /// - Parameter committed: the ledger that is on disk. `ledger` may have further results that are not committed.
  private func export(_ ledger: JobLedger, committed: inout JobLedger, to output: any JobOutput) throws -> JobTotals {
    var export = try ResultExport(input, results: store.results())
    try output.begin()
    let totals = try export.write(ledger, to: output)
    let isComplete = totals.isComplete && ledger.record.round == nil
    if committed.record.isOutputComplete, !isComplete {
      try output.keepPrevious()
      committed.record.isOutputComplete = false
      try store.commitRecord(of: committed)
    }
    try output.publish()
    committed.record.isOutputComplete = isComplete
    return totals
  }
}
