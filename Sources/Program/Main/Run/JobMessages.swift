import Clockwork
import Job
import Loop
import Messages

/// Builds the messages and warnings that `ignareo run` shows for a job's events.
///
/// A job turns each input row into a task and stores the results, so that a rerun sends only the rows that still need
/// it. A "kept" row keeps its stored result and is not sent.
///
/// A listing is a paginated request. A result has the status `unknown` if its request may or may not have been
/// executed. A check is a built-in test that fails a suspicious response, such as a login page.
struct JobMessages: Sendable {
  typealias Warning = (code: String, text: String)

  let job: JobDescription
  /// The display name of the output.
  let output: String
  /// Whether results can add more tasks, as in a crawl.
  let mayGrow: Bool
  /// Whether the job has listings or crawls, and can start over without repeating a side effect.
  let rereadsPages: Bool
  let hasUploads: Bool
  /// Whether the job fetches data (listings, or the rows of one response) with a method that may write, such as POST.
  let exportsByWrite: Bool
  /// Whether any task is unsafe to send twice.
  let hasSideEffects: Bool
  /// Whether the job runs with `--check-links`.
  let checksLinks: Bool
  /// The text of a `--fail-if` condition on durations, if the job has one.
  let latencyCondition: String?

  private var stateDirectory: String { Table.printable(job.stateDirectory ?? "") }

  private func rows(_ count: Int) -> String { Quantity.counted(count, mayGrow ? "task" : "row") }

  /// The message for a run that should resend failed tasks, but finds none.
  var nothingToResend: String {
    "no failed tasks are recorded for \(output), so nothing was sent; --fresh runs everything again"
  }

  /// Returns everything to show for an event: its messages, followed by its warnings.
  func notices(for event: JobEvent) -> [Notice] {
    let lines = information(for: event)
    let warnings = warnings(for: event).map { Notice.warning(code: $0, $1) }
    switch event {
    case .planned(let summary): return lines.map(Notice.info) + notes(summary) + warnings
    case .resuming, .batchFound, .takenOver: return lines.map(Notice.info) + warnings
    default: return lines.map(Notice.alert) + warnings
    }
  }

  /// Returns the event's messages other than warnings.
  private func information(for event: JobEvent) -> [String] {
    switch event {
    case .result, .caughtUp, .outputWithoutState, .retriesUnknown: return []
    case .batchStale(let batch):
      return [
        "the batch \(batch) lacks results that the job has stored, so the coordinator runs on an older copy of its "
          + "data. Writes without a result may have been sent, and are unknown"
      ]
    case .resuming(let startedAt): return ["resuming the job that started at \(startedAt)"] + ageNote(since: startedAt)
    case .startingOver(.urlChanged): return ["the URL has changed, and the job only reads, so it starts over"]
    case .startingOver(.batchMissing): return ["its batch no longer exists, and the job only reads, so it starts over"]
    // The first value is the number of rows with an unknown outcome.
    case .batchMissing(0, let rerun):
      return [
        "the last run's batch no longer exists, so the job starts over for \(rows(rerun)) without a stored result"
      ]
    case .batchMissing(let unknown, _):
      return [
        "the last run's batch no longer exists, and may have sent \(rows(unknown)) without a stored result. If the "
          + "coordinator's data is restored, repeating the command settles them"
      ]
    // Another client has retried some of the job's rows in its own batch, so the job uses the results of that batch.
    case .takenOver(let batch, let count, isRunning: true):
      return ["the batch \(batch) is retrying \(rows(count)), whose results the job takes once it has ended"]
    case .takenOver(let batch, let count, _):
      return ["the batch \(batch) has retried \(rows(count)); taking its results"]
    case .possiblyTakenOver(let batch, let count):
      return [
        "the batch \(batch) may have retried \(rows(count)), but the coordinator has not recorded which. Check "
          + "`ignareo results \(batch)`; only --resend sends such rows again"
      ]
    case .batchFound(let batch, let count): return ["the batch \(batch) is back, and settles \(rows(count))"]
    case .startingOver(.traversalChanged): return ["the rules for following pages have changed, so the job starts over"]
    case .addedTasksKeepSettings:
      return ["an older version has these tasks, so only new secrets, --limit and --stop-after apply"]
    case .planned(let summary) where summary.toSend == 0:
      // Suggest ways to send more only if the user has not already chosen the rows with a flag.
      let advice =
        job.sendsOnlyNew || !job.resend.isEmpty || job.first != nil
        ? "" : ". --retry-failed reruns the errors that are safe to resend; --fresh sends everything again"
      return ["nothing to send; writing the stored results of \(rows(summary.kept))\(advice)"]
    case .planned(let summary):
      let again = summary.resent > 0 ? " (\(Quantity.count(summary.resent)) again)" : ""
      return ["sending \(rows(summary.toSend))\(again), and keeping the results of \(Quantity.count(summary.kept))"]
    }
  }

  /// A link check that resumes does not read its earlier pages again, although the site may have been edited.
  private func ageNote(since startedAt: String) -> [String] {
    guard checksLinks, let age = Timestamp(rfc3339: startedAt)?.duration(to: WallClock.now) else { return [] }
    return [
      "its stored results are up to \(Quantity.span(seconds: max(0, age.inSeconds))) old, so it misses later edits of "
        + "those pages; --fresh checks all of them again"
    ]
  }

  /// The warnings for an event. They count toward `--fail-if 'warnings>0'`.
  func warnings(for event: JobEvent) -> [Warning] {
    switch event {
    case .planned(let summary): warnings(about: summary)
    case .outputWithoutState:
      [("no_state", "\(output) exists, but \(stateDirectory)/ does not, so this run treats every row as new")]
    case .retriesUnknown(let coordinator, let count):
      [("other_coordinator", "\(rows(count)) failed at \(coordinator); this run cannot see or prevent a retry there")]
    default: []
    }
  }

  /// Returns the warnings about stored results that a rerun keeps or drops. `summary` is the rerun's plan, which counts
  /// the rows to send and to keep.
  private func warnings(about summary: RerunSummary) -> [Warning] {
    var warnings: [Warning] = []
    if let text = stalenessWarning(summary) { warnings.append(("stale_results", text)) }
    if checksLinks, summary.wasFinished, job.sendsOnlyNew, summary.kept > 0 {
      let text = "the links are judged by the stored results of an earlier run; --fresh checks all of them again"
      warnings.append(("stale_results", text))
    }
    if summary.matchedByRequest > 0 {
      let text =
        "\(rows(summary.matchedByRequest)) with other cells, but a request that was already sent, kept that result; "
        + "if they are new, send them with --id-column NAME --resend @FILE"
      warnings.append(("same_request", text))
    }
    if summary.reformatted > 0 {
      let text =
        "\(rows(summary.reformatted)) changed only in spelling (such as 00101 and 101, or the format of a date), and "
        + "kept the earlier result; to send such a row again, use --id-column NAME --resend @FILE"
      warnings.append(("respelled_row", text))
    }
    if summary.changedFiles > 0 {
      let text =
        "the uploaded file has changed for \(rows(summary.changedFiles)), and the server keeps the old content; "
        + "--resend changed sends such rows again, which may repeat their effects"
      warnings.append(("file_changed", text))
    }
    if summary.sharedPages > 0 {
      let text =
        "\(Quantity.counted(summary.sharedPages, "page")) left the output with a row whose site has other rows. Those "
        + "will not get these pages even if they link to them; --fresh crawls all sites again"
      warnings.append(("shared_site", text))
    }
    // Warn only with `--events`, because a terminal user already sees the list of changed settings.
    if summary.hasNewFilters, job.emitsResults {
      let text =
        "the crawl's filters have changed, but links that were skipped stay skipped; --fresh crawls all pages again"
      warnings.append(("filters_changed", text))
    }
    if summary.unassessed > 0 {
      let text =
        "the new --ok-if cannot be applied to the stored results of \(rows(summary.unassessed)), which keep their "
        + "status; check them at the server before any --resend"
      warnings.append(("ok_if_not_applied", text))
    }
    return warnings
  }

  /// Warns that stored results were reused, because a user who repeats an export or a latency measurement expects fresh
  /// ones. Returns nil for a run that fixes earlier failures, since that run only continues the job.
  private func stalenessWarning(_ summary: RerunSummary) -> String? {
    // `waived` and `reassessed` count the rows whose status `--ignore-check` and `--ok-if` have changed.
    guard let age = summary.age, summary.kept > 0, summary.resent + summary.waived + summary.reassessed == 0 else {
      return nil
    }
    let earlier = "the run that started \(Quantity.span(seconds: max(0, age.inSeconds))) ago"
    if exportsByWrite { return "the output has the rows of \(earlier), which were not requested again\(restartAdvice)" }
    guard summary.toSend == 0, let latencyCondition else { return nil }
    return "no new request has tested --fail-if '\(latencyCondition)'; the durations are those of \(earlier)"
      + restartAdvice
  }

  /// The end of a staleness warning, which says how to get fresh results.
  private var restartAdvice: String {
    guard job.isRepeatable else {
      return
        ". If the requests change nothing, add --repeatable, with which a finished job starts over\(withoutResend) "
        + "and sends all of them again; --only-new keeps the results without this warning"
    }
    return hasSideEffects
      ? "; some tasks are not repeatable, so only --fresh starts over, which sends all of them again"
      : "; with --repeatable, the next run starts over\(withoutResend)"
  }

  /// A reminder to omit the flags that resend selected rows; empty if the run has none of them.
  private var withoutResend: String { job.resend.isEmpty ? "" : " (without --retry-failed and --resend)" }

  /// The informational notes about a rerun, and a warning if it keeps the results of changed requests.
  private func notes(_ summary: RerunSummary) -> [Notice] {
    guard summary.changed > 0 else { return details(summary).map(Notice.info) }
    // If a program reads the results (`--events`), the message does not name `--only-new`, which `--resume` implies.
    let flag = job.emitsResults ? "the job" : "--only-new"
    let advice =
      rereadsPages
      ? ", and its later pages keep the old request; --fresh reads all pages again"
      : job.emitsResults ? "; \(JobError.freshAdvice)" : ""
    let text = "\(flag) keeps the old results of \(rows(summary.changed)) whose request has changed\(advice)"
    return details(summary).map(Notice.info) + [.caution(code: "request_changed", text)]
  }

  /// Returns a note for each way in which changed flags or input affect a rerun.
  private func details(_ summary: RerunSummary) -> [String] {
    var notes: [String] = []
    if !summary.changedSettings.isEmpty {
      notes.append(
        "changed: \(summary.changedSettings.joined(separator: ", ")); that applies only to what is still to run")
    }
    if summary.becomesRepeatable {
      notes.append(
        "--repeatable is new: this run keeps the successes and sends the rest; a later one starts over"
          + "\(withoutResend), unless it has --only-new")
    }
    if summary.reassessed > 0 {
      notes.append("--ok-if differs, which changes the status of \(rows(summary.reassessed))")
    }
    if summary.waived > 0 {
      notes.append(
        "now ok, with a warning and without a value: \(rows(summary.waived)) that only an ignored check had failed; "
          + "only --resend @FILE sends such a row again")
    }
    if summary.untested > 0 {
      notes.append(
        "still failed, and not sent again: \(rows(summary.untested)) that only an ignored check had failed, because "
          + "--ok-if has no stored response to test. Check them at the server before any --resend")
    }
    if summary.repeated > 0 { notes.append("--resend repeats \(rows(summary.repeated)) that had already succeeded") }
    if hasUploads, job.coordinator != nil, summary.kept > 0 {
      notes.append("files on the nodes are compared only by path; --resend @FILE uploads a changed one again")
    }
    if summary.removed > 0 {
      notes.append("\(rows(summary.removed)) left the input and so the output; a row that returns has its result again")
    }
    if summary.unsafe > 0 {
      notes.append(
        "\(Quantity.count(summary.unsafe)) may have taken effect without succeeding; only --resend repeats such rows"
      )
    }
    return notes
  }

  /// Returns the messages of `--dry-run`. `shown` is the number of sample tasks that were printed.
  func dryRun(_ summary: RerunSummary, shown: Int) -> [Notice] {
    let sample = shown > 0 && summary.toSend > shown ? ", the first \(shown) of them above" : ""
    let kept = summary.kept > 0 ? ", skip \(Quantity.count(summary.kept)) with a result" : ""
    let later = summary.postponed > 0 ? ", leave \(Quantity.count(summary.postponed)) for a run without --first" : ""
    return notes(summary) + warnings(about: summary).map { .warning(code: $0, $1) } + [
      .alert("would run \(Quantity.counted(summary.toSend, "task"))\(sample)\(kept)\(later); nothing was sent")
    ]
  }

  /// Says how many results a job that stopped early has written so far.
  func progress(_ totals: JobTotals) -> String {
    let total = Quantity.counted(totals.results + totals.pending, "result") + (mayGrow ? " known so far" : "")
    return "\(Quantity.count(totals.results)) of \(total) are in \(output)."
  }

  /// The closing messages of a job.
  ///
  /// - Parameter repeatsCounts: whether to print the job's totals, because the batch summary covered only part of the
  ///   job.
  func ending(_ totals: JobTotals, repeatsCounts: Bool) -> [String] {
    var lines: [String] = []
    // The suggested rerun must omit `--fresh` and `--resend`, which would send the requests again.
    let omitFlagsNote =
      job.isFresh ? " (and without --fresh)" : job.resend.repeatsEffects ? " (and without --resend)" : ""
    if repeatsCounts {
      lines.append("\(output) now has \(Quantity.count(totals.ok)) ok of \(Quantity.counted(totals.results, "result"))")
    }
    if repeatsCounts, !totals.failedChecks.isEmpty {
      lines.append(
        CheckFailure(totals.failedChecks.checks, "a check has failed some of the others").message + omitFlagsNote)
    }
    if totals.notJSON > 0 {
      lines.append(
        "the response is not JSON in \(rows(totals.notJSON)); "
          + "a rerun with --columns value.body\(omitFlagsNote) shows it"
      )
    }
    if totals.worthRetrying > 0 {
      lines.append(
        "\(Quantity.counted(totals.worthRetrying, "error")) may be transient: rerun with --retry-failed\(omitFlagsNote)"
      )
    }
    if totals.unknown > 0 {
      lines.append(
        "\(rows(totals.unknown)) with the status unknown may have taken effect. Check at the server, and list the ids "
          + "of the missing ones for \(job.idColumn == nil ? "--id-column NAME " : "")--resend @FILE; "
          + "--resend unknown sends all of them, and may repeat their effects. "
          + "A rerun with --keep-columns\(omitFlagsNote) writes each row's cells next to its status")
    }
    if let first = job.first, totals.pending > 0 {
      lines.append(
        "stopped at --first \(first); without it\(omitFlagsNote), and with the same --output, "
          + "the command sends the other \(rows(totals.pending))"
      )
    }
    return lines
  }
}
