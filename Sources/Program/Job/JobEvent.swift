package import Messages

/// What a job tells its user while it runs.
package enum JobEvent: Sendable {
  /// The final result of a row, at most once: stored ones first, then the others as they arrive. Its `index` is the
  /// row's position in the input, or beyond the input for a task that a result added.
  case result(ArraySlice<UInt8>)
  /// All results that have arrived were passed on, so buffered ones should be written.
  case caughtUp
  case resuming(startedAt: String)
  case startingOver(Restart)
  /// The coordinator lacks the last run's batch. The counts are of its rows without a result.
  case batchMissing(unknown: Int, rerun: Int)
  case batchFound(String, rows: Int)
  /// The batch lacks results that the job has received from it.
  case batchStale(String)
  /// These writes failed at a coordinator that this run does not use.
  case retriesUnknown(at: String, rows: Int)
  /// Another client has retried these rows, which get that batch's results once it has ended.
  case takenOver(by: String, rows: Int, isRunning: Bool)
  /// The coordinator has not recorded which tasks that batch retried.
  case possiblyTakenOver(by: String, rows: Int)
  /// Only for a job that has run before.
  case planned(RerunSummary)
  /// `--only-new` cannot know which rows the existing output covers.
  case outputWithoutState
  /// A released coordinator cannot change the tasks that results have added.
  case addedTasksKeepSettings
}

/// What a run does with the rows of its input and the tasks that results have added.
package struct RerunSummary: Equatable, Sendable {
  package internal(set) var toSend = 0
  /// Of those to send, how many have a result already.
  package internal(set) var resent = 0
  /// Of those, how many had succeeded with side effects.
  package internal(set) var repeated = 0
  package internal(set) var kept = 0
  /// Kept rows whose request has changed.
  package internal(set) var changed = 0
  /// Kept rows whose uploaded file has changed.
  package internal(set) var changedFiles = 0
  /// Rows that count as sent because only their request is the same as before.
  package internal(set) var matchedByRequest = 0
  /// Kept rows whose cells have changed only in spelling.
  package internal(set) var respelled = 0
  /// Kept rows that did not succeed, but may have taken effect.
  package internal(set) var unsafe = 0
  /// Stored failures that an ignored check turns into warnings.
  package internal(set) var waived = 0
  /// Ignored failures that remain, because they have no response for `--ok-if` to test.
  package internal(set) var untested = 0
  /// Rows whose status `--ok-if` has changed, and rows whose stored results do not suffice for a new condition.
  package internal(set) var reassessed = 0
  package internal(set) var unassessed = 0
  /// Rows beyond `first` that are still to run.
  package internal(set) var postponed = 0
  /// Rows with a result that have left the input since the last run.
  package internal(set) var removed = 0
  /// Pages that have left with their row, although other rows of their site may link to them.
  package internal(set) var sharedPages = 0
  /// `--repeatable` is new, and the job does not start over.
  package internal(set) var becomesRepeatable = false
  package internal(set) var wasFinished = false
  /// The age of a finished job's oldest results; nil if the command asks only for what is missing.
  package internal(set) var age: Duration?
  package internal(set) var changedSettings: [String] = []
  /// A crawl's filters have changed, but its skipped links stay skipped.
  package internal(set) var hasNewFilters = false
}

/// The results in a job's output.
package struct JobTotals: Equatable, Sendable {
  package internal(set) var ok = 0
  package internal(set) var failed = 0
  /// Among the failed ones.
  package internal(set) var cancelled = 0
  package internal(set) var unknown = 0
  /// Failures that are safe to resend, and that may pass with time or with other credentials.
  package internal(set) var worthRetrying = 0
  /// Failures only because the columns need JSON.
  package internal(set) var notJSON = 0
  /// The checks that the failed results name.
  package internal(set) var failedChecks = CheckSet()
  /// Rows without a result.
  package internal(set) var pending = 0

  package var results: Int { ok + failed + unknown }
  var isComplete: Bool { failed + unknown + pending == 0 }

  /// Without so many successful results that the output does not show.
  package func omitting(_ count: Int) -> JobTotals {
    var totals = self
    totals.ok -= count
    return totals
  }
}
