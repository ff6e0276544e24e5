import Clockwork
import JSON
import Loop

/// Takes a job's batches from submission to stored results. Each step is committed to disk before it has an effect, so
/// the next run recovers from a crash at any point.
///
/// The ledger is the job's stored state, with a row for each task. A round is one batch of the job. It is open until
/// its results are folded (merged) into the ledger.
///
/// Added tasks are child tasks that results created. They are stored only in the batches of earlier rounds, called
/// source rounds. An embedded run uses an in-process coordinator.
struct JobRounds {
  /// For this long after a submission, a coordinator that does not know the submission's idempotency key is assumed
  /// never to have received the submission.
  private static let assumedKeyRetention = Duration.seconds(86_400)

  let input: JobInput
  let store: JobStore
  /// Runs the batches, on a cluster or on the in-process coordinator.
  let backend: any JobBackend
  let emit: (JobEvent) -> Void

  private var job: JobDescription { input.job }

  /// Generates an idempotency key for a submission.
  static func uniqueID() -> String {
    var random = SystemRandomNumberGenerator()
    return "run-\(UUIDv7(at: WallClock.now, using: &random).text)"
  }

  /// Opens the backend. Refuses to continue if the job still needs batches that it submitted to a different
  /// coordinator.
  private func openBackend(for record: JobRecord) async throws {
    guard record.round == nil && record.sourceRounds.isEmpty || backend.isAt(record.coordinator) else {
      let flag = record.coordinator.map { "with --coordinator \($0)" } ?? "without --coordinator"
      throw JobError.refusal("this job's tasks were submitted \(flag). Continue it that way; \(JobError.freshAdvice)")
    }
    try await backend.open(journal: store.journal(of: record))
  }

  // MARK: An earlier run's round

  /// Recovers the round that an earlier run left open. If that run ended during the submission, this finds the batch,
  /// or closes the round if there is none.
  ///
  /// - Throws: `Restart` (the job can safely start over) or `LostTasks` (it cannot) if the batch is missing and may
  ///   have had added tasks.
  func recover(_ ledger: inout JobLedger, isDryRun: Bool) async throws {
    guard let round = ledger.record.round else { return }
    try await openBackend(for: ledger.record)
    if let batch = round.batch {
      // The checks for a missing or restored batch do not apply to an embedded run that has writes (side effects).
      guard job.coordinator != nil || !input.hasWrites else { return }
      if try await backend.exists(batch) { return try await checkStaleness(of: batch, &ledger) }
      if input.mayGrow { throw Restart.isHarmless(ledger, input) ? Restart.batchMissing : LostTasks(batch: batch) }
      return try foldMissing(round, into: &ledger, isDryRun: isDryRun)
    }
    // The earlier run did not record a batch id, so look up the submission. If its batch was deleted, or a cluster may
    // have forgotten the key, the tasks may have run. Any other unknown key means that nothing was submitted.
    switch try await backend.lookUp(key: round.key) {
    case .unused where job.coordinator != nil && Self.mayBeForgotten(round), .gone:
      try foldMissing(round, into: &ledger, isDryRun: isDryRun)
    case .unused: ledger.closeRound()
    case .batch(let id): ledger.record.round?.batch = id
    }
  }

  /// Detects a batch that was restored from a backup. A result is durable before any client sees it, so only an older
  /// copy of the data can lack a result that the job has received.
  private func checkStaleness(of batch: String, _ ledger: inout JobLedger) async throws {
    guard ledger.hasSideEffects,
      let received = try ReceivedResults(at: store.received(of: ledger.record), creates: false)
    else { return }
    let state = try await backend.state(of: batch)
    guard !state.isInDoubt, try state.ok < received.countSuccesses() else { return }
    ledger.record.round?.isStale = true
    ledger.record.round?.isSuperseded = true
    emit(.batchStale(batch))
  }

  /// Whether the coordinator may have forgotten the round's idempotency key, which it deletes with the batch. The key
  /// ends in a UUIDv7, which gives its age.
  private static func mayBeForgotten(_ round: JobRecord.Round) -> Bool {
    UUIDv7(round.key.suffix(36)).map { $0.time.duration(to: WallClock.now) > assumedKeyRetention } ?? false
  }

  /// Closes a round whose batch the coordinator no longer has, using the results that the job has received from it.
  private func foldMissing(_ round: JobRecord.Round, into ledger: inout JobLedger, isDryRun: Bool) throws {
    if !isDryRun { try store.commitRecord(of: ledger) }
    let received = try ReceivedResults(at: store.received(of: ledger.record), creates: false)
    // An older release wrote the results of a stopped round only to the output. Mark the output as complete, so that a
    // backup of it is kept.
    if received == nil, input.hasWrites { ledger.record.isOutputComplete = true }
    let members = ledger.roundRowNumbers
    ledger = try RoundFold(ledger, round, results: isDryRun ? nil : try store.results(), received: received)
      .finishMissing()
    emit(
      .batchMissing(
        unknown: members.count { ledger.rows[$0].flags[.awaitsBatch] },
        rerun: members.count { ledger.rows[$0].isUnfinished }))
  }

  /// After the coordinator has lost the open round's batch, returns the ledger with the results that the job had copied
  /// from that batch. Returns nil if there is no local copy or the input has changed, because the existing output may
  /// then have more results.
  func salvage(_ ledger: JobLedger) throws(JobError) -> JobLedger? {
    guard let round = ledger.record.round, round.fingerprint == input.fingerprint,
      let received = try ReceivedResults(at: store.received(of: ledger.record), creates: false)
    else { return nil }
    return try RoundFold(ledger, round, results: store.results(), received: received)
      .finish(BatchState(submitted: 0, added: 0, ok: 0, hasEnded: false))
  }

  /// The local copy of the open round's results. None is created for read-only tasks, which can be repeated, or for an
  /// embedded run, whose journal is part of the job's state.
  func receivedResults(of record: JobRecord) throws(JobError) -> ReceivedResults? {
    try ReceivedResults(at: store.received(of: record), creates: job.coordinator != nil && input.hasWrites)
  }

  /// Checks that the coordinator still has the earlier batches that the next round needs. That round copies added tasks
  /// from them, and inherits the last one's deduplication keys and context.
  ///
  /// - Throws: `Restart` if the coordinator has deleted one of them.
  func checkSourceRounds(of ledger: JobLedger) async throws {
    let sourceRounds = ledger.record.sourceRounds
    guard !sourceRounds.isEmpty, job.coordinator != nil, Restart.isHarmless(ledger, input) else { return }
    let due = ledger.rows.lazy.filter { $0.isDue(first: job.first) }
    guard !due.isEmpty else { return }
    try await openBackend(for: ledger.record)
    let needed = Set(due.filter { $0.flags[.added] }.map { Int($0.sourceRound) }).union([sourceRounds.count - 1])
    for (number, source) in sourceRounds.enumerated() where needed.contains(number) {
      if let batch = source.batch, try await !backend.exists(batch) { throw Restart.batchMissing }
    }
  }

  /// Whether every row of the open round has run before.
  private static func isRetry(_ ledger: JobLedger) -> Bool {
    !ledger.rows.contains { $0.flags[.inRound] && $0.outcome == .pending }
  }

  /// Whether the open round's batch can continue unchanged. Normally that requires an equal fingerprint, a digest of
  /// all tasks and of the flags that select them.
  func canResume(_ ledger: JobLedger) -> Bool {
    guard let round = ledger.record.round, round.batch != nil, !round.isSuperseded else { return false }
    // An embedded batch with side effects is not resumed after a crash (it was not drained, that is, suspended with no
    // task in flight), because the node's log must first show which tasks were sent. Nor is it resumed if its requests
    // have idempotency keys, which may have expired since.
    let needsReview = ledger.hasSideEffects && (!round.isDrained || job.idempotencyHeader != nil)
    if round.fingerprint == input.fingerprint { return job.coordinator != nil || !needsReview }
    let isSameWork = input.requests == ledger.record.requests && job.first == nil
    // A job stored by an older release records neither when its `--at` was, nor which settings its running batch has.
    return round.fingerprint == nil && isSameWork && (job.coordinator != nil || job.start != nil)
  }

  /// Unpauses the open round's batch, with this run's rate or concurrency limit.
  func resume(_ ledger: inout JobLedger) async throws {
    guard var round = ledger.record.round, let batch = round.batch else { return }
    // The embedded node logs which tasks it has sent. That log is not synced, so it is valid only until the next
    // reboot, and `boot` records the kernel's boot id.
    if round.boot != nil { round.boot = BootClock.id }
    round.isDrained = false
    ledger.record.round = round
    try store.commitRecord(of: ledger)
    backend.logAttempts(to: store.attempts(of: ledger.record))
    try await backend.resume(batch, isRetry: Self.isRetry(ledger), changesLimit: round.limit != job.limit.text)
    ledger.record.round?.limit = job.limit.text
    if round.limit != job.limit.text { try store.commitRecord(of: ledger) }
  }

  /// Ends the open round, so that its unsent rows can go into another.
  func supersede(_ ledger: inout JobLedger) async throws {
    guard let batch = ledger.record.round?.batch else { return }
    let hasEnded = try await backend.state(of: batch).hasEnded
    if !hasEnded, ledger.hasSideEffects { try await backend.drain(batch) }
    if !hasEnded { ledger.record.round?.isSuperseded = true }
    try store.commitRecord(of: ledger)
    if !hasEnded { try await backend.cancel(batch) }
    try await fold(into: &ledger, storesResults: true)
    try store.commit(ledger)
  }

  // MARK: A new round

  /// Opens a round with the rows that this run must send, and submits its batch.
  func submit(_ ledger: inout JobLedger) async throws {
    let isFirst = ledger.record.roundCount == 0
    let results = try store.results()
    try await openBackend(for: ledger.record)
    let request = try RoundBuilder(input: input, now: WallClock.now)
      .open(in: &ledger, key: (isFirst ? job.batchKey : nil) ?? Self.uniqueID(), results: results)
    if case .resendable = request.tasks { emit(.addedTasksKeepSettings) }
    if job.coordinator == nil, ledger.hasSideEffects {
      try LineFile(path: store.attempts(of: ledger.record), length: 0).truncate(to: 0)
      ledger.record.round?.boot = BootClock.id
    }
    try store.commit(ledger)
    backend.logAttempts(to: store.attempts(of: ledger.record))
    do {
      let id = try await backend.submit(request)
      ledger.record.round?.batch = id
    } catch let rejection as BatchRejection {
      guard await isCertain(rejection, of: request) else { throw rejection.cause }
      ledger.closeRound()
      if isFirst {
        ledger.rows = []
        ledger.record.roundCount = 0
      }
      // Keep the state if the output is incomplete, because an output without state counts as complete.
      if isFirst, ledger.record.isOutputComplete { store.forget() } else { try store.commit(ledger) }
      throw rejection.cause
    }
    // Copied tasks have the rate or concurrency limit of their source batch, so `resume` applies the current one.
    if ledger.record.round?.isCopied == true { try await resume(&ledger) } else { try store.commitRecord(of: ledger) }
  }

  /// Whether the rejection proves that no batch was created. An earlier attempt of the same submission may have been
  /// accepted, in which case the round stays open for the next run.
  private func isCertain(_ rejection: BatchRejection, of request: BatchRequest) async -> Bool {
    guard job.coordinator != nil, rejection.mayHaveArrived else { return true }
    // An error that may come from a proxy proves nothing. For the coordinator's own rejection, check that no batch has
    // the key. The user's own key is not checked, because it may belong to another batch.
    guard rejection.isExplicit, let key = request.key, key != job.batchKey else { return rejection.isExplicit }
    return (try? await backend.lookUp(key: key)) == .unused
  }

  /// Records that the batch is suspended with no task in flight. If the embedded node's attempt log cannot be synced,
  /// clearing `boot` marks it as unreliable.
  func markDrained(_ ledger: inout JobLedger) throws(JobError) {
    if (try? LineFile(path: store.attempts(of: ledger.record)).sync()) == nil { ledger.record.round?.boot = nil }
    ledger.record.round?.isDrained = true
    try store.commitRecord(of: ledger)
  }

  /// Merges the batch's results so far into the ledger, and closes the round if the batch has ended. If this throws,
  /// the caller must discard the ledger.
  ///
  /// - Parameters:
  ///   - storesResults: false to record only the rows' outcomes.
  ///   - isProvisional: true if the ledger will not be committed. The results then also go into the local copy
  ///     (`ReceivedResults`).
  func fold(into ledger: inout JobLedger, storesResults: Bool, isProvisional: Bool = false) async throws {
    guard let round = ledger.record.round, let batch = round.batch else { return }
    let state = try await backend.state(of: batch)
    let count = ledger.rows.count { $0.flags[.inRound] }
    // `ignareo add` may have put more tasks into an open batch.
    guard state.submitted == count || state.submitted > count && !round.isCopied else {
      throw JobError("the batch \(batch) does not have this job's tasks; \(JobError.freshAdvice)")
    }
    let record = ledger.record
    let results = storesResults ? try store.results() : nil
    let received =
      storesResults
      ? try receivedResults(of: record) : try ReceivedResults(at: store.received(of: record), creates: false)
    let fold = RoundFold(
      exchange(&ledger, with: JobLedger(record: record)), round, results: results, received: received,
      attemptLog: store.attempts(of: record))
    let copy = isProvisional ? received : nil
    try await backend.readResults(of: batch) { line in
      try fold.merge(line)
      try copy?.add(line)
    }
    try copy?.sync()
    ledger = try fold.finish(state)
  }
}
