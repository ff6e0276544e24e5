import Flags
import JSON
import Job
import Messages

/// `run` and `crawl` after their input is read: runs the job, prints what it reports, and decides the exit status.
struct JobRun: Sendable {
  private static let previewed = 3

  private let plan: RunPlan
  private let tasks: JobInput
  private let client: ClusterClient
  private let interruption: Interruption
  private let backend: ClusterBackend
  private let messages: JobMessages
  private let inputWarnings: WarningCounts

  init(_ plan: RunPlan, _ tasks: JobInput, inputName: String, _ warnings: WarningCounts, _ client: ClusterClient) {
    inputWarnings = warnings
    (self.plan, self.tasks, self.client, interruption) = (plan, tasks, client, Interruption(on: client.loop))
    backend = ClusterBackend(plan, tasks, inputName: inputName, client, interruption)
    messages = JobMessages(
      job: plan.job, output: Table.printable(plan.submit.output.path ?? "-"), mayGrow: tasks.mayGrow,
      rereadsPages: tasks.hasPages && !tasks.hasSideEffects, hasUploads: tasks.hasUploads)
  }

  /// - Parameter output: nil for a dry run.
  func run(to output: OutputFile?) async throws -> ExitCode {
    plan.submit.conditions.doubts.forEach(Terminal.say)
    return try await interruption.deferred {
      var warnings = inputWarnings
      let runner = JobRunner(tasks, on: backend) { event in
        messages.lines(for: event).forEach(Terminal.say)
        for (code, text) in messages.warnings(for: event) { warnings.add(code: code, text) }
      }
      let outcome: Result<ExitCode, any Error>
      do {
        switch (output, runner) {
        case (nil, _): outcome = .success(try await preview(runner))
        case (let output?, nil): outcome = .success(try await stream(to: output))
        case (let output?, let runner?):
          let file = AtomicOutput(plan.submit.output, output, figures: ResultFigures(for: plan.submit.conditions))
          outcome = .success(try await run(runner, to: file) { warnings })
        }
      } catch let error as JobError { outcome = .failure(Failure(error)) } catch {
        outcome = .failure((error as? BatchRejection)?.cause ?? error)
      }
      await backend.close()
      if output != nil { runner?.cleanUp() }
      return try outcome.get()
    }
  }

  private func preview(_ runner: JobRunner?) async throws -> ExitCode {
    let (summary, first) = try await runner?.preview(tasks: Self.previewed) ?? tasks.preview(tasks: Self.previewed)
    for task in first { Terminal.write(task.line) }
    messages.dryRun(summary, shown: first.count).forEach(Terminal.say)
    return .well
  }

  private func stream(to output: OutputFile) async throws -> ExitCode {
    if plan.job.first != nil, tasks.hasSideEffects {
      Terminal.say("warning: without --output FILE these rows are not remembered, and a later run sends them again")
    }
    guard plan.job.first != 0 else { return .well }
    try await backend.openWithoutState()
    let batch = try await backend.submit(tasks.wholeBatch())
    if case .suspended(let cause, _) = try await backend.follow(batch, streamingTo: output) {
      throw Self.failure(cause, "Only a run with --output FILE can be resumed.")
    }
    if let failure = output.failure { throw failure }
    guard let status = try await conclude(output, totals: nil) else { return .well }
    if status.unknown > 0 {
      Terminal.say("tasks with the status unknown may have taken effect; check them at the server")
    }
    return plan.submit.conditions.judge(status)
  }

  private func run(_ runner: JobRunner, to output: AtomicOutput, planWarnings: () -> WarningCounts) async throws
    -> ExitCode
  {
    switch try await outcome(of: runner, to: output) {
    case .detached: return .well
    case .nothingToResend:
      Terminal.say(messages.nothingToResend)
      return .well
    case .suspended(let totals, let cause):
      let fix = (cause as? Failure)?.status == .interrupted ? "Repeat" : "Fix the cause, then repeat"
      let resume = plan.job.isFresh ? "without --fresh to resume" : "to resume"
      let how = tasks.hasTimedFlows ? "with --fresh to start over, which sends every request again" : resume
      let progress = messages.progress(totals.omitting(output.written.omittedResults))
      throw Self.failure(cause, "\(progress) \(fix) the command \(how).")
    case .done(let all):
      let totals = all.omitting(output.written.omittedResults)
      var warnings = output.outputWarnings
      warnings.add(planWarnings())
      let last = try await conclude(output.written, totals: all, warnings)
      if last == nil {
        for entry in output.warnings.entries {
          Terminal.say(Table.printable("warning: \(Quantity.counted(entry.count, "stored result")): \(entry.example)"))
        }
      }
      messages.ending(totals, repeatsCounts: last?.ok != totals.ok || last?.total != totals.results).forEach(
        Terminal.say)
      if tasks.hasPages, tasks.hasSideEffects, totals.failed > 0 || last?.skipped.isEmpty == false {
        Terminal.say("to change --next, --next-while or --max-pages, add --fresh, which sends every request again")
      }
      return judge(totals, last, output, jobWarnings: warnings)
    }
  }

  /// Errors such as a full disk advise repeating the command, which with `--fresh` would send every row again.
  private func outcome(of runner: JobRunner, to output: AtomicOutput) async throws -> JobRunner.Ending {
    do { return try await runner.run(to: output) } catch  where plan.job.isFresh && tasks.hasSideEffects {
      let cause = (error as? JobError).map(Failure.init) ?? (error as? BatchRejection)?.cause ?? error
      throw Self.failure(cause, "If any row was sent, repeat the command without --fresh, which would send it again.")
    }
  }

  /// Prints the summary of the last batch; nil if this run has sent nothing.
  private func conclude(_ output: OutputFile, totals: JobTotals?, _ warnings: WarningCounts? = nil) async throws
    -> BatchStatus?
  {
    let counted = totals?.omitting(output.omittedResults)
    guard let (document, status, took) = backend.ended else {
      if plan.submit.wantsJSON, let counted { Terminal.write(Self.document(.null, with: counted).line) }
      return nil
    }
    // Otherwise, nearly all that the output omits are results of earlier batches.
    let omitted = totals?.results ?? status.total == status.total ? output.omittedResults : 0
    var shown = CrawlSetup.subtracting(omitted, from: document)
    // A program must not notice that a resumed job took several batches.
    if plan.submit.wantsJSON, plan.job.resend.isEmpty, let counted, status.cancelled == 0 {
      shown = Self.document(shown, with: counted)
    }
    var batch = BatchStatus(shown) ?? status
    batch.outputWarnings = warnings ?? status.outputWarnings
    if warnings == nil { batch.outputWarnings.add(inputWarnings) }
    return try await BatchConclusion(
      printing: shown, batch, took: took, plan.submit, client,
      hasResultsOnStandardOutput: output.isStandardOutput, omitted: omitted
    ).batch
  }

  private static func document(_ batch: JSONValue, with totals: JobTotals) -> JSONValue {
    [("total", totals.results), ("ok", totals.ok), ("error", totals.failed), ("unknown", totals.unknown)]
      .reduce(batch) { $0.setting($1.0, to: .int($1.1)) }
  }

  /// Judges the whole job. `JobRunner` has refused the conditions that only the last batch has figures for.
  private func judge(_ totals: JobTotals, _ last: BatchStatus?, _ output: AtomicOutput, jobWarnings: WarningCounts)
    -> ExitCode
  {
    var status = last ?? BatchStatus(state: "done")
    if last?.total != totals.results { output.figures?.apply(to: &status) }
    status.cancelled = totals.cancelled
    (status.total, status.ok) = (totals.results, totals.ok)
    // A resend that failed without effect is an error, although its row keeps the earlier result.
    (status.error, status.unknown) = (max(status.error, totals.failed - status.cancelled), totals.unknown)
    (status.warnings, status.outputWarnings) = (output.warnings, jobWarnings)
    return plan.submit.conditions.judge(status)
  }

  private static func failure(_ cause: any Error, _ advice: String) -> Failure {
    Failure("\(cause)\n\(advice)", status: (cause as? Failure)?.status ?? (cause is UsageError ? .usage : .failed))
  }
}

extension BatchStatus {
  fileprivate init(state: String) { self.state = state }
}
