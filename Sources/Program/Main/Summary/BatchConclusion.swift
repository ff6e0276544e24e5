import HTTP
import Ignareo
import JSON
import Job
import Messages
import Net

/// Fetches and prints the summary that `submit` and `run` show when their batch has ended, followed by advice on
/// problems such as timeouts or missed pages.
struct BatchConclusion {
  private(set) var batch: BatchStatus
  let counts: SummaryCounts

  /// Prints the summary and the advice. The summary goes to standard output, unless the results are written there.
  ///
  /// - Parameters:
  ///   - took: the elapsed time, or nil if the batch began before this command did.
  ///   - resumption: when this command resumed the batch. Earlier time does not count as falling short of the rate
  ///     limit.
  ///   - omitted: the number of a crawl's setup results, such as fetches of robots.txt, to leave out of the counts.
  ///   - outputIndexes: maps a task's index in the batch to its index in the output, for a job that spans several
  ///     batches.
  ///   - findings: additional members of the summary, which the client computes.
  init(
    printing response: JSONValue, _ batch: BatchStatus, took: Duration?, _ plan: SubmitPlan, _ client: ClusterClient,
    hasResultsOnStandardOutput: Bool, resumption: Resumption? = nil, omitted: Int = 0, outputIndexes: [Int32] = [],
    findings: [(name: String, value: JSONValue)] = [], view: any NoticeView = NoticePrinter()
  ) async throws(Failure) {
    let by = plan.summaryBy.map { "?by=\(PercentEncoding.encoded($0))" } ?? ""
    // No timeout, because the coordinator may have to read every result, which can take more than a minute.
    var request = client.request("/batches/\(batch.id)/summary\(by)")
    request.timeout = nil
    var summary = CrawlSetup.subtracting(omitted, fromSummary: try await client.fetchJSON(request))
    if let errors = summary["errors"], !outputIndexes.isEmpty {
      summary = summary.setting("errors", to: Self.renumbered(errors, outputIndexes))
    }
    for (name, value) in findings { summary = summary.setting(name, to: value) }
    var starts = StartSpan(batch, summary: summary)
    if let resumption, plan.limit?["rate_per_s"] != nil {
      starts = try await StartSpan(batch, since: resumption, client)
    }
    let lateness = Lateness(starts, summary: summary, limit: plan.limit)
    self.batch = batch
    counts = SummaryCounts(summary)
    self.batch.lateMilliseconds = lateness.milliseconds
    self.batch.warnings = WarningCounts(in: summary)
    self.batch.downloadedBytes = DownloadMeter.totals.received
    if plan.wantsJSON {
      Terminal.write(SummaryReport.json(response, summary, outputWarnings: batch.outputWarnings).line)
    } else {
      let text = SummaryReport(self.batch, summary, field: plan.summaryBy, took: took).text(
        width: Terminal.outputColumns)
      if hasResultsOnStandardOutput { view.inform(String(text.dropLast())) } else { Terminal.write(text) }
    }
    lateness.notes.forEach(view.inform)
    if plan.request.paginates {
      for note in await PagingAdvice.notes(for: batch, client) { view.show(.caution(code: "listing_stopped", note)) }
    }
    if summary["errors"]?["http_status"] != nil || summary["errors"]?["timeout"] != nil {
      let errors = try? await client.fetchJSON("/batches/\(batch.id)/errors")
      if let advice = TimeoutAdvice.text(errors: errors) { view.inform(advice) }
      if let advice = await OverloadAdvice.text(for: batch, errors: errors, client) { view.inform(advice) }
    }
    guard counts.notRepeatable > 0 else { return }
    view.inform(
      "\(Quantity.counted(counts.notRepeatable, "task")) had attempts left, but the server may have executed the "
        + "request; if sending it twice does no harm, `run --resend failed` repeats all failed rows, and "
        + "`run --resend unknown` all unknown ones. --repeatable, or \"repeatable\":true in a task, allows retries, "
        + "and makes a finished `run` start over unless it has --only-new")
  }

  /// Converts the indexes of example results to output indexes. Each error code has an example, and so does each HTTP
  /// status listed under a code.
  private static func renumbered(_ kinds: JSONValue, _ outputIndexes: [Int32]) -> JSONValue {
    .object { object in
      kinds.forEachMember { name, kind in
        var kind = kind
        if let example = kind["example"], let index = example["index"]?.int, outputIndexes.indices.contains(index) {
          kind = kind.setting("example", to: example.setting("index", to: .int(Int(outputIndexes[index]))))
        }
        object.member(name.string, kind.setting("statuses", to: kind["statuses"].map { renumbered($0, outputIndexes) }))
      }
    }
  }
}
