import JSON
import Job

/// Reads all results of a job, and reports what it has found when the job ends.
protocol JobReporter: ResultObserver, Sendable {
  /// The number of a crawl's setup results, which the counts shown to the user omit.
  var setups: CrawlSetup.Counts? { get }
  func report(into findings: inout Findings) throws(Failure)
}

extension JobReporter {
  var setups: CrawlSetup.Counts? { nil }
}

/// How a job has ended, and what its reporters add to the summary.
struct Findings {
  /// Whether every task has a result.
  let isComplete: Bool
  /// The number of URLs that the last batch skipped, by reason.
  let skipped: [(reason: String, count: Int)]
  var notices: [Notice] = []
  /// Shown like `notices`, but their warnings do not count for `--fail-if`.
  var advisories: [Notice] = []
  /// Members of the JSON summary.
  var members: [(name: String, value: JSONValue)] = []
  /// The reports that follow the summary.
  var texts: [String] = []
  /// Whether the command fails even if every task is ok.
  var hasFailed = false
}
