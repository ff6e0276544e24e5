package import Messages

/// Progress that a job reports to its user while it runs.
///
/// A job sends one task for each row of its input, and a result may add child tasks. A rerun of the job keeps stored
/// results and sends the remaining rows. A write is a task with side effects.
package enum JobEvent: Sendable {
  /// The final result of a row, emitted at most once. Stored results come first, then the others as they arrive. The
  /// result's `index` is the row's position in the input, or a higher number for a child task.
  case result(ArraySlice<UInt8>)
  /// All results received so far have been emitted, so the consumer should flush its buffer.
  case caughtUp
  /// The job continues an unfinished earlier run.
  case resuming(startedAt: String)
  case startingOver(Restart)
  /// The coordinator no longer has the last run's batch. Of its rows without a result, `unknown` may have taken effect,
  /// and `rerun` are sent again.
  case batchMissing(unknown: Int, rerun: Int)
  /// A batch that was missing in an earlier run exists again.
  case batchFound(String, rows: Int)
  /// The batch lacks results that the job has already received from it, so it was restored from a backup.
  case batchStale(String)
  /// These writes failed at a coordinator that this run does not use, so the job cannot check whether another client
  /// has retried them.
  case retriesUnknown(at: String, rows: Int)
  /// Another client has retried these rows, which get that batch's results once it has ended.
  case takenOver(by: String, rows: Int, isRunning: Bool)
  /// Another batch may have retried these rows, but the coordinator has not recorded which tasks it retried.
  case possiblyTakenOver(by: String, rows: Int)
  /// What this run will send. Emitted only for a job that has run before.
  case planned(RerunSummary)
  /// The output file has content but the job has no stored state, so `--only-new` cannot know which rows were sent.
  case outputWithoutState
  /// The stored job lacks the indexes of its child tasks, so changed settings cannot be applied to them.
  case addedTasksKeepSettings
}

/// Counts what a run does with the input rows and child tasks. A kept row keeps its stored result and is not sent.
package struct RerunSummary: Equatable, Sendable {
  package internal(set) var toSend = 0
  /// The number of rows in `toSend` that already have a result.
  package internal(set) var resent = 0
  /// The number of rows in `resent` that had succeeded with side effects.
  package internal(set) var repeated = 0
  package internal(set) var kept = 0
  /// Kept rows whose request has changed.
  package internal(set) var changed = 0
  /// Kept rows whose uploaded file has changed.
  package internal(set) var changedFiles = 0
  /// Rows whose cells have changed, but that count as sent because their request is unchanged.
  package internal(set) var matchedByRequest = 0
  /// Kept rows whose cells have changed only in formatting, such as `007` to `7`.
  package internal(set) var reformatted = 0
  /// Kept rows that did not succeed, but may have taken effect.
  package internal(set) var unsafe = 0
  /// Stored failures that `--ignore-check` turns into warnings. A check is a built-in test that fails a suspicious
  /// response, such as a login page.
  package internal(set) var waived = 0
  /// Failures of an ignored check that remain failures, because they have no response for `--ok-if` to test.
  package internal(set) var untested = 0
  /// Rows whose status `--ok-if` has changed.
  package internal(set) var reassessed = 0
  /// Rows whose stored results lack the data to evaluate a new `--ok-if`.
  package internal(set) var unassessed = 0
  /// Rows beyond the limit of `--first` that are still to run.
  package internal(set) var postponed = 0
  /// Rows with a result that were removed from the input since the last run.
  package internal(set) var removed = 0
  /// Crawled pages that were dropped because their row was removed, although other rows of their site may link to them.
  package internal(set) var sharedPages = 0
  /// Whether this run adds `--repeatable` to a job that keeps its stored results.
  package internal(set) var becomesRepeatable = false
  package internal(set) var wasFinished = false
  /// The age of a finished job's oldest results; nil if the job is unfinished, or if the command asks only for missing
  /// results.
  package internal(set) var age: Duration?
  package internal(set) var changedSettings: [String] = []
  /// A crawl's filters have changed, but its skipped links stay skipped.
  package internal(set) var hasNewFilters = false
}

/// Counts the results in a job's output.
package struct JobTotals: Equatable, Sendable {
  package internal(set) var ok = 0
  package internal(set) var failed = 0
  /// These also count as `failed`.
  package internal(set) var cancelled = 0
  /// Results whose task may or may not have run.
  package internal(set) var unknown = 0
  /// Failures that are safe to resend, and that may succeed later or with other credentials.
  package internal(set) var worthRetrying = 0
  /// Results that failed only because the output columns need a JSON response.
  package internal(set) var notJSON = 0
  /// The checks that the failed results name.
  package internal(set) var failedChecks = CheckSet()
  /// Rows without a result.
  package internal(set) var pending = 0

  package var results: Int { ok + failed + unknown }
  var isComplete: Bool { failed + unknown + pending == 0 }

  /// The totals without `count` successful results that the output does not show.
  package func omitting(_ count: Int) -> JobTotals {
    var totals = self
    totals.ok -= count
    return totals
  }
}
