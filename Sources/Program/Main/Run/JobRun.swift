import Coordinator
import Flags
import Ignareo
import IgnareoClient
import JSON
import Job
import Messages

/// Executes `ignareo run` or `crawl` once the input is read: runs the job, shows its events, and determines the exit
/// status.
///
/// A job with a state directory stores its results, can be resumed, and may span several batches. A stateless job is a
/// single batch. With `--events`, another program reads the results as JSON lines. A crawl's setup results
/// (`CrawlSetup`, such as fetches of robots.txt) are left out of the output and the counts.
struct JobRun: Sendable {
  /// The number of tasks that a dry run prints.
  private static let previewTaskCount = 3

  private let plan: RunPlan
  private let tasks: JobInput
  private let inputName: String
  private let client: ClusterClient
  /// Restricts Ctrl-C to the waits that are wrapped in `allowed`, so that an interrupted job can still store its
  /// results.
  private let interruption: Interruption
  private let backend: ClusterBackend
  private let messages: JobMessages
  /// The warnings that came up while the input was read.
  private let inputWarnings: WarningCounts
  private let output: OutputFile?
  /// The writer of `--events`; nil without the flag.
  private let events: EventWriter?
  /// Shows results and notices: `events` if that is set, or else the terminal.
  private let view: any JobView

  /// - Parameter output: nil for a dry run, or if the results are delivered only as events.
  init(
    _ plan: RunPlan, _ tasks: JobInput, inputName: String, _ warnings: WarningCounts, _ client: ClusterClient,
    to output: OutputFile?
  ) throws(UsageError) {
    inputWarnings = warnings
    self.output = output
    self.plan = plan
    self.tasks = tasks
    self.inputName = inputName
    self.client = client
    interruption = Interruption(on: client.loop)
    let stream = plan.job.stateDirectory == nil ? output : nil
    let writer = stream.map { ResultWriter(plan.submit.output, $0, emit: Terminal.show) }
    events =
      plan.job.emitsResults
      ? try EventWriter(plan.submit, copyingTo: writer, on: client.loop, onClose: interruption.trigger) : nil
    view = events ?? TerminalView(writer)
    backend = ClusterBackend(plan, tasks, inputName: inputName, client, interruption, view)
    let name = plan.submit.output.path ?? plan.resumeDirectory?.path ?? (plan.writesResults ? "-" : "the crawl")
    messages = JobMessages(
      job: plan.job, output: Table.printable(name), mayGrow: tasks.mayGrow,
      rereadsPages: tasks.hasPages && !tasks.hasSideEffects, hasUploads: tasks.hasUploads,
      // The job fetches data with write requests if it paginates them, or splits a single response into rows.
      exportsByWrite: tasks.hasWrites && (tasks.hasPages || tasks.count == 1 && plan.job.splitsResponses),
      hasSideEffects: tasks.hasSideEffects, checksLinks: plan.checksLinks,
      latencyCondition: plan.submit.conditions.all.first { tasks.hasWrites && $0.unit == .milliseconds }?.text)
  }

  func run() async throws -> ExitCode {
    defer { events?.close() }
    announce()
    let status = try await interruption.deferred {
      var warnings = inputWarnings
      let runner = JobRunner(tasks, on: backend) { event in
        show(event)
        for (code, text) in messages.warnings(for: event) { warnings.add(code: code, text) }
      }
      let outcome: Result<ExitCode, any Error>
      do {
        if let directory = plan.resumeDirectory {
          try await interruption.allowed { try await directory.lock(on: client.loop) }
        }
        // `runner` is nil for a stateless job.
        switch (plan.submit.source.isDryRun, runner) {
        case (true, _): outcome = .success(try await preview(runner))
        case (false, nil): outcome = .success(try await runStateless())
        case (false, let runner?): outcome = .success(try await run(runner) { warnings })
        }
      } catch let error as JobError { outcome = .failure(Failure(error)) } catch {
        outcome = .failure((error as? BatchRejection)?.cause ?? error)
      }
      await backend.close()
      if !plan.submit.source.isDryRun { runner?.cleanUp() }
      events?.flush()
      if let failure = events?.failure { throw Failure(failure) }
      return try outcome.get()
    }
    events?.end(limit: plan.job.limit, stopAfter: plan.stopAfter(isRetry: false))
    return status
  }

  private var setups: CrawlSetup.Counts? { plan.reporters.compactMap { $0.setups }.first }
  private var stateless: StatelessJob { StatelessJob(tasks, on: backend, emit: show) }

  /// Shows the notices that precede the job, and routes the client's connection messages to the view.
  private func announce() {
    client.reportOutages(to: view.alert)
    events?.start(rows: tasks.count)
    // Only `--events` needs these warnings here. A terminal showed them while the input was read.
    for entry in inputWarnings.entries { events?.show(.warning(code: entry.code, entry.example)) }
    if let caution = plan.loginWarning { view.show(.warning(code: "logged_in_crawl", caution)) }
    if let notice = plan.cache?.rotationNotice { view.alert(notice) }
    for warning in plan.submit.conditions.warnings { view.show(.caution(code: "inverted_condition", warning)) }
  }

  private func show(_ event: JobEvent) {
    switch event {
    case .result(let result):
      // A job with a state directory feeds the reporters through `FinalResults` instead, which includes the results
      // of earlier runs.
      if plan.job.stateDirectory == nil { for reporter in plan.reporters { reporter.add(result) } }
      view.add(plan.reporters.reduce(result) { $1.shown($0) })
    case .caughtUp: view.flush()
    default: messages.notices(for: event).forEach(view.show)
    }
  }

  /// Performs a dry run: prints the first tasks, and what a real run would send.
  private func preview(_ runner: JobRunner?) async throws -> ExitCode {
    let (summary, first) =
      try await runner?.preview(tasks: Self.previewTaskCount) ?? stateless.preview(tasks: Self.previewTaskCount)
    for task in first.map({ JSONValue(trusted: plan.submit.target.original(of: $0.bytes)) }) {
      if let events { events.alert(task.text) } else { Terminal.write(task.line) }
    }
    messages.dryRun(summary, shown: first.count).forEach(view.show)
    return .success
  }

  /// Leaves the job to the coordinator, which submits it at each tick.
  private func store(as schedule: SchedulePlan) async throws -> ExitCode {
    var submission = Submission(
      conversionOptions: plan.submit.source.conversionOptions, target: .schedule(schedule), options: plan.submit.options
    )
    submission.options.stopAfter = plan.stopAfter(isRetry: false)
    let upload = Upload(client, submission, view: view)
    let response = try await interruption.allowed {
      try await upload.send(stateless.lines(), from: inputName, checksFirstTask: true)
    }
    return schedule.report(response, client)
  }

  /// Runs a job without a state directory as one batch, and outputs its results as they arrive.
  private func runStateless() async throws -> ExitCode {
    if let schedule = plan.submit.schedule { return try await store(as: schedule) }
    let job = stateless
    let flag = events != nil ? "--resume" : plan.writesResults ? "--output FILE" : "--report FILE"
    if plan.job.first != nil, tasks.hasSideEffects {
      let text = "without \(flag) these rows are not remembered, and a later run sends them again"
      view.show(.warning(code: "not_remembered", text))
    }
    guard plan.job.first != 0 else { return .success }
    let batch = try await job.submit()
    for reporter in plan.reporters { reporter.begin() }
    do {
      switch try await job.follow(batch) {
      case .detached: return Self.detach(from: batch)
      case .suspended(let cause, _):
        let isResumable = plan.node?.checkedSite == nil
        throw Self.failure(
          cause, isResumable ? "Only a run with \(flag) can be resumed." : "The next check starts over.")
      case .ended: break
      }
    } catch {
      view.endResults()
      _ = try? reportFindings(isComplete: false)
      throw error
    }
    var warnings = view.endResults()
    warnings.add(inputWarnings)
    if let failure = view.failure { throw Failure(failure) }
    let findings = try reportFindings(isComplete: true)
    for case .warning(let code, let text) in findings.notices { warnings.add(code: code, text) }
    guard let status = try await printSummary(totals: nil, warnings, findings) else { return .success }
    if status.unknown > 0 {
      view.alert("tasks with the status unknown may have taken effect; check them at the server")
    }
    return try judge(status, findings)
  }

  /// Runs a job that has a state directory, and reports on all of its results, including those of earlier runs.
  ///
  /// - Parameter planWarnings: returns the warnings collected so far from the input and from the job's events.
  private func run(_ runner: JobRunner, planWarnings: () -> WarningCounts) async throws -> ExitCode {
    let statistics = ResultStatistics(for: plan.submit.conditions)
    let observers: [any ResultObserver] = plan.reporters + [statistics].compactMap(\.self)
    let results = FinalResults(plan.submit.output, to: output, observers: observers, emit: Terminal.show)
    let ending = try await outcome(of: runner, to: results)
    let shownWarnings = view.endResults()
    let setupCount = setups?.all ?? 0
    switch ending {
    case .detached(let batch): return Self.detach(from: batch)
    case .nothingToResend:
      view.alert(messages.nothingToResend)
      return .success
    case .suspended(let totals, let cause):
      _ = try? reportFindings(isComplete: false)
      let action = (cause as? Failure)?.status == .interrupted ? "Repeat" : "Fix the cause, then repeat"
      let resume = plan.job.isFresh ? "without --fresh to resume" : "to resume"
      let repeatMode = tasks.hasTimedFlows ? "with --fresh to start over, which sends every request again" : resume
      let progress = totals.map { messages.progress($0.omitting(setupCount)) + " " } ?? ""
      // With `--stop-after-failures`, explain that repeating the command does not resend the failed rows.
      let mentionsFailures = plan.failureLimit ?? 0 > 0 && totals?.failed ?? 0 > 0 && !plan.job.isFresh
      let failures = mentionsFailures ? " Failed rows keep their results; --retry-failed resends the safe ones." : ""
      let login = plan.login == nil ? "" : " It logs in again."
      throw Self.failure(cause, "\(progress)\(action) the command \(repeatMode).\(failures)\(login)")
    case .done(let all):
      let totals = all.omitting(setupCount)
      var warnings = results.writer?.warnings ?? shownWarnings
      // Report the warnings that appeared only when the output file was written.
      for entry in warnings.entries where !shownWarnings.entries.contains(where: { $0.code == entry.code }) {
        events?.show(.warning(code: entry.code, entry.example))
      }
      warnings.add(planWarnings())
      let findings = try reportFindings(isComplete: totals.pending == 0 && totals.cancelled == 0)
      for case .warning(let code, let text) in findings.notices { warnings.add(code: code, text) }
      let lastBatch = try await printSummary(totals: all, warnings, findings, outputIndexes: runner.outputIndexes)
      // If this run sent nothing, no batch summary has shown the warnings of the stored results.
      for entry in results.warnings.entries where lastBatch == nil {
        let text = "\(Quantity.counted(entry.count, "stored result")): \(entry.example)"
        view.show(.warning(code: entry.code, Table.printable(text)))
      }
      let isSummaryPartial = lastBatch?.ok != totals.ok || lastBatch?.total != totals.results
      messages.ending(totals, repeatsCounts: isSummaryPartial).forEach(view.inform)
      if tasks.hasPages, tasks.hasSideEffects, totals.failed > 0 || lastBatch?.skipped.isEmpty == false {
        view.inform("to change --next, --next-while or --max-pages, add --fresh, which sends every request again")
      }
      return try judge(status(of: totals, lastBatch, statistics, results.warnings, jobWarnings: warnings), findings)
    }
  }

  /// Reports the findings that need all results: crawl coverage, cache changes and broken links.
  private func reportFindings(isComplete: Bool) throws(Failure) -> Findings {
    let last = backend.ended?.status
    // The results are incomplete if the last batch did not finish normally or has cancelled tasks.
    let isComplete = isComplete && last.map { $0.state == "done" && $0.cancelled == 0 } != false
    var findings = Findings(isComplete: isComplete, skipped: last?.skipped ?? [])
    for reporter in plan.reporters { try reporter.report(into: &findings) }
    (findings.notices + findings.advisories).forEach(view.show)
    return findings
  }

  /// Prints the id of a batch that keeps running after the command exits (`--detach`).
  private static func detach(from batch: String) -> ExitCode {
    Terminal.write(batch + "\n", orSay: "batch \(batch) was accepted and continues")
    return .success
  }

  /// Runs the job, and corrects the advice in its errors. Errors such as a full disk suggest repeating the command, but
  /// with `--fresh` that would send every row again.
  private func outcome(of runner: JobRunner, to output: FinalResults) async throws -> JobRunner.Ending {
    do { return try await runner.run(to: output) } catch  where plan.job.isFresh && tasks.hasSideEffects {
      let cause = (error as? JobError).map(Failure.init) ?? (error as? BatchRejection)?.cause ?? error
      throw Self.failure(cause, "If any row was sent, repeat the command without --fresh, which would send it again.")
    }
  }

  /// Prints the summary of the last batch and returns its status. Returns nil if this run sent nothing.
  ///
  /// - Parameters:
  ///   - totals: the counts across all of the job's batches; nil for a stateless job.
  ///   - outputIndexes: maps each task index in the last batch to its index in the output; empty if they are the same.
  private func printSummary(
    totals: JobTotals?, _ warnings: WarningCounts, _ findings: Findings, outputIndexes: [Int32] = []
  ) async throws -> BatchStatus? {
    let setups = setups ?? CrawlSetup.Counts()
    let totalsWithoutSetups = totals?.omitting(setups.all)
    let hasResultsOnStandardOutput = events != nil || output?.isStandardOutput == true
    // Print the link report last, because users look at the end of a terminal or a CI log first.
    defer {
      for text in findings.texts {
        if hasResultsOnStandardOutput || plan.submit.wantsJSON {
          view.inform(text)
        } else {
          Terminal.write("\n\(text)\n")
        }
      }
    }
    guard let (document, status, took) = backend.ended else {
      if plan.submit.wantsJSON, let totalsWithoutSetups {
        Terminal.write(Self.document(.null, with: totalsWithoutSetups).line)
      }
      return nil
    }
    // Subtract the crawl's setup results from the batch's counts. If the job spans several batches, `setups` also
    // counts those of earlier batches, so use the last batch's own counts instead.
    let isSingleBatch = self.setups == nil || (totals?.results ?? status.total) == status.total
    let omitted = isSingleBatch ? setups : CrawlSetup.Counts(of: document)
    var shown = CrawlSetup.subtracting(omitted, from: document)
    // The JSON summary has the whole job's totals, so that it looks the same whether or not the job was resumed. A run
    // that resends earlier rows reports only its own batch.
    if plan.submit.wantsJSON, !plan.job.resend.needsEarlierRun, let totalsWithoutSetups, status.cancelled == 0 {
      shown = Self.document(shown, with: totalsWithoutSetups)
    }
    var batch = BatchStatus(shown) ?? status
    batch.outputWarnings = warnings
    return try await BatchConclusion(
      printing: shown, batch, took: took, plan.submit, client,
      hasResultsOnStandardOutput: hasResultsOnStandardOutput,
      resumption: backend.resumptions[status.id], omitted: omitted.all, outputIndexes: outputIndexes,
      findings: findings.members, view: view
    ).batch
  }

  /// Returns a batch's JSON status with its counts replaced by the whole job's.
  private static func document(_ batch: JSONValue, with totals: JobTotals) -> JSONValue {
    [("total", totals.results), ("ok", totals.ok), ("error", totals.failed), ("unknown", totals.unknown)]
      .reduce(batch) { $0.setting($1.0, to: .int($1.1)) }
  }

  /// The status of the whole job, across its batches. `JobRunner` has already rejected any `--fail-if` condition that
  /// needs statistics that are available only for the last batch.
  private func status(
    of totals: JobTotals, _ last: BatchStatus?, _ statistics: ResultStatistics?, _ warnings: WarningCounts,
    jobWarnings: WarningCounts
  ) -> BatchStatus {
    var status = last ?? BatchStatus(state: "done")
    // If the last batch covered only part of the job, use durations and retry counts computed from all results.
    if last?.total != totals.results { statistics?.apply(to: &status) }
    status.tasks.cancelled = totals.cancelled
    status.tasks.total = totals.results
    status.tasks.ok = totals.ok
    // A resend that failed without taking effect counts as an error, although its row keeps the earlier result.
    status.tasks.error = max(status.error, totals.failed - status.cancelled)
    status.tasks.unknown = totals.unknown
    status.warnings = warnings
    status.outputWarnings = jobWarnings
    return status
  }

  /// Determines the exit status. With `--events`, the reading program sees failed tasks among the results, but any
  /// other failure is thrown, so that the program does not mistake the job for complete.
  private func judge(_ status: BatchStatus, _ findings: Findings) throws(Failure) -> ExitCode {
    let conditions = plan.submit.conditions
    let code = conditions.judge(status, view.inform)
    guard code != .success else { return findings.hasFailed ? .failed : .success }
    guard events != nil else { return code }
    if let condition = conditions.all.first(where: { $0.verdict(on: status).hasFailed }) {
      throw Failure("the condition '\(condition.text)' holds: \(condition.verdict(on: status).measured)")
    }
    guard status.state == "done" else { throw Failure("the batch is \(status.state), so the results are incomplete") }
    return code
  }

  private static func failure(_ cause: any Error, _ advice: String) -> Failure {
    Failure("\(cause)\n\(advice)", status: (cause as? Failure)?.status ?? (cause is UsageError ? .usage : .failed))
  }
}

extension BatchStatus {
  fileprivate init(state: String) { tasks = BatchCounts(state: state) }
}
