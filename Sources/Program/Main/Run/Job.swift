import Clockwork
import JSON
import Loop

/// `run`, from its state on disk to its exit status: decides what this run has to do, and records what came of it.
///
/// Guarded by: the loop's thread, on which the command runs.
final class Job: @unchecked Sendable {
  private let plan: RunPlan
  private let tasks: JobTasks
  private let output: OutputFile
  private let client: ClusterClient
  /// Nil if the output is a stream, and no state is kept.
  private let directory: JobDirectory?

  init(_ plan: RunPlan, _ tasks: JobTasks, _ output: OutputFile, _ client: ClusterClient) {
    (self.plan, self.tasks, self.output, self.client) = (plan, tasks, output, client)
    directory = output.isRegular ? plan.submit.output.path.map(JobDirectory.init) : nil
  }

  private var coordinator: String? { plan.node == nil ? client.group.text : nil }
  private var outputName: String { Table.printable(plan.submit.output.path ?? "-") }

  func run() async throws -> ExitCode {
    plan.submit.conditions.doubts.forEach(Terminal.say)
    guard let directory else { return try await perform(newRecord(), nil) }
    guard let last = plan.isFresh ? nil : try directory.load() else {
      guard plan.retriesFailed else { return try await startOver(in: directory) }
      // Only a job without errors leaves an output and no state.
      guard output.isEmpty else { return nothingToRetry() }
      throw Failure(
        "\(outputName): no earlier run wrote this file; pass the same --output, or leave out --retry-failed",
        status: .usage)
    }
    switch last.next(
      input: tasks.identity, isRepeatable: tasks.areRepeatable, coordinator: coordinator,
      retriesFailed: plan.retriesFailed)
    {
    case .refuse(let why): throw Failure("\(outputName): \(why)", status: .usage)
    case .start: return try await startOver(in: directory)
    case .sendNothing where plan.retriesFailed: return nothingToRetry()
    case .sendNothing:
      // The columns may have changed, or the file may be gone.
      let results = try LineFile(path: directory.results(ofRound: last.round), isNew: false)
      try JobOutput.rewrite(plan.submit.output, output, from: results)
      Terminal.say(
        "this job has finished (it started at \(last.startedAt), \(Quantity.counted(last.failed ?? 0, "task")) failed) "
          + "and is not repeatable, so nothing was sent and its results were written again. --retry-failed reruns the "
          + "errors that are safe to resend; --fresh sends everything again")
      return last.failed == 0 ? .well : .failed
    case .resume:
      Terminal.say("resuming the run that started at \(last.startedAt); --fresh would start over")
      guard last.round > 0 else { return try await perform(last, nil) }
      return try await perform(last, results(ofRound: last.round - 1, last, in: directory))
    case .retryFailed: return try await retryFailed(after: last, in: directory)
    }
  }

  private func results(ofRound round: Int, _ record: JobRecord, in directory: JobDirectory) throws -> EarlierResults {
    let path = directory.results(ofRound: round)
    return try record.grownInRound == nil ? EarlierResults(path: path, of: tasks) : EarlierResults(grownAt: path)
  }

  private func nothingToRetry() -> ExitCode {
    Terminal.say("no failed tasks are recorded for \(outputName), so nothing was sent; --fresh runs everything again")
    return .well
  }

  private func startOver(in directory: JobDirectory) async throws -> ExitCode {
    if let last = try? directory.load(), last.failed == nil, let batch = last.batch, let base = last.coordinator {
      let isCancelled =
        CoordinatorGroup.overlap(base, coordinator)
        ? (try? await client.order("/batches/\(batch)", method: "DELETE")) != nil : false
      if !isCancelled { Terminal.say("the discarded run is still at \(base); `ignareo cancel \(batch)` ends it") }
    }
    directory.remove()
    return try await perform(newRecord(), nil, rollBack: directory.remove)
  }

  private func retryFailed(after last: JobRecord, in directory: JobDirectory) async throws -> ExitCode {
    let earlier = try results(ofRound: last.round, last, in: directory)
    let hasGrown = last.grownInRound != nil
    guard hasGrown || earlier.succeeded == last.succeeded else {
      throw Failure(
        "\(outputName): --retry-failed allows changes only to the tasks that failed; --fresh runs all of them",
        status: .usage)
    }
    let cause = hasGrown ? "are invalid or may have taken effect," : "may have taken effect"
    let skipped = "; \(Quantity.count(earlier.unsafe)) \(cause) and will not be sent again"
    Terminal.say(
      "retrying \(Quantity.counted(earlier.retried.count, "failed task"))\(earlier.unsafe > 0 ? skipped : "")")
    guard !earlier.retried.isEmpty else { return .failed }
    var record = newRecord()
    (record.round, record.isRepeatable) = (last.round + 1, last.isRepeatable && tasks.areRepeatable)
    if hasGrown {
      Terminal.say("they keep their settings; only new secrets, --limit and --stop-after apply")
      (record.grownInRound, record.retryOf, record.limit) = (last.grownInRound, last.batch, last.limit)
    }
    return try await perform(record, earlier) { try directory.store(last) }
  }

  private func newRecord() -> JobRecord {
    var random = SystemRandomNumberGenerator()
    let key = plan.retriesFailed ? nil : plan.submit.idempotencyKey
    return JobRecord(
      input: tasks.identity, isRepeatable: tasks.areRepeatable, coordinator: coordinator,
      startedAt: WallClock.now.rfc3339, idempotencyKey: key ?? "run-\(UUIDv7(at: WallClock.now, using: &random).text)",
      limit: plan.limit.text)
  }

  // MARK: A round

  /// - Parameter rollBack: undoes the record if its batch is refused. A resumed round has none: an earlier run may have
  ///   submitted its batch.
  private func perform(_ record: JobRecord, _ earlier: EarlierResults?, rollBack: () throws -> Void = {}) async throws
    -> ExitCode
  {
    try directory?.store(record)
    let round = JobRound(plan, record, tasks, earlier, directory, output, client)
    let outcome: Result<BatchConclusion?, any Error>
    do { outcome = .success(try await round.run()) } catch { outcome = .failure(error) }
    // In a task of its own, which an interrupt has not cancelled.
    await client.loop.spawn { await round.close() }.value
    if case .failure = outcome, round.wasRefused { try rollBack() }
    guard let report = try outcome.get() else { return .well }
    var (batch, record) = (report.batch, round.record)
    record.failed = round.failed ?? batch.notOK
    if batch.added > 0 { record.grownInRound = record.grownInRound ?? record.round }
    if record.failed != 0, record.grownInRound == nil, let directory {
      record.succeeded = try? EarlierResults(path: directory.results(ofRound: record.round), of: tasks).succeeded
    }
    if record.failed == 0, record.isRepeatable { directory?.remove() } else { try directory?.store(record) }
    if let earlier {
      let total = earlier.count + batch.added - output.omittedResults
      (batch.total, batch.error, batch.cancelled, batch.unknown) = (total, record.failed ?? 0, 0, 0)
      batch.ok = total - batch.error
      Terminal.say("\(outputName) now has \(Quantity.count(batch.ok)) ok of \(Quantity.counted(total, "result"))")
    }
    if directory != nil, report.counts.worthRetrying > 0 {
      Terminal.say(
        "\(Quantity.counted(report.counts.worthRetrying, "error")) may be transient: rerun with --retry-failed")
    }
    if report.batch.unknown > 0 {
      Terminal.say("tasks with the status unknown may have taken effect; check them at the server")
    }
    return plan.submit.conditions.judge(batch)
  }
}
