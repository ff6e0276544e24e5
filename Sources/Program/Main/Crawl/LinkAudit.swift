import Crawl
import Flags
import JSON
import Job
import Pattern

/// `--check-links`: spools the links of all pages, and has them judged after the last result.
///
/// Guarded by: the loop's thread, on which the command runs.
final class LinkAudit: ResultObserver, @unchecked Sendable {
  private let report: ReportFile?
  private let emptyJudge: LinkJudge
  private var judge: LinkJudge
  /// A line `[PAGE,EVIDENCE]` for each page with links.
  private var spool = LineFile()
  /// The spool is incomplete.
  private var failure: JobError?
  /// The pages and sitemaps that were searched for links.
  private var pageCount = 0
  private var hasBegun = false
  /// The results are those of an earlier crawl without `--check-links`.
  private var lacksEvidence = false

  /// Nil without `--check-links`.
  init?(_ flags: ScannedFlags) throws(UsageError) {
    guard flags.has("check-links") else { return nil }
    report = try ReportFile("report", in: flags, columns: ["page", "link", "verdict", "reason"])
    let exclude = flags.values("exclude").compactMap { try? Pattern($0) }
    emptyJudge = LinkJudge(exclude: exclude, checksOtherSites: !flags.has("internal-only"))
    judge = emptyJudge
  }

  func begin() {
    judge = emptyJudge
    pageCount = 0
    spool = LineFile()
    failure = nil
    hasBegun = true
    lacksEvidence = false
  }

  func add(_ line: ArraySlice<UInt8>) {
    guard let result = try? JSONValue.parse(line, depthLimit: 2 * JSONLimits.depth) else { return }
    let value = result["value"]
    let evidence = value?[LinkEvidence.field]
    if value?["crawl"]?.isString("robots") == true, evidence == nil { lacksEvidence = true }
    judge.add(result, LinkEvidence(json: evidence ?? .null, reading: .target))
    // After a cookie test, the page is not the one that the task began with.
    guard let evidence, evidence["base"] != nil, let page = value?["url"] ?? result["id"] else { return }
    pageCount += 1
    guard evidence["links"] != nil else { return }
    let entry = JSONValue.writing { writer in
      writer.array { list in for cell in [page, evidence] { list.value(cell) } }
    }
    do { try spool.append(entry.bytes) } catch { failure = failure ?? error }
  }

  func shown(_ result: ArraySlice<UInt8>) -> ArraySlice<UInt8> { result }

  /// Writes the file of `--report`.
  ///
  /// - Parameter isComplete: whether every task has its result.
  /// - Returns: nil if there were no results to read.
  func end(isComplete: Bool) throws(Failure) -> LinkSummary? {
    guard hasBegun else { return nil }
    if let failure { throw Failure(failure) }
    guard !lacksEvidence else {
      throw Failure("no link was checked, because this crawl began without --check-links; --fresh crawls all again")
    }
    judge.isComplete = isComplete
    var summary = LinkSummary(pages: pageCount, hasReport: report != nil)
    guard let report else {
      try join(into: &summary) { _ in }
      return summary
    }
    try report.write { add throws(Failure) in try join(into: &summary, addRow: add) }
    return summary
  }

  private func join(into summary: inout LinkSummary, addRow: ([JSONValue]) -> Void) throws(Failure) {
    let reader = LineFile.Reader(spool)
    while let line = try Failure.wrapping(reader.nextLine) {
      guard let entry = JSONValue(trusted: line).elements, let page = entry[0].string else { continue }
      let findings = judge.findings(in: LinkEvidence(json: entry[1], reading: .links))
      summary.add(findings, on: page)
      for finding in findings {
        addRow([page, finding.link, finding.problem.verdict.rawValue, finding.problem.reason].map(JSONValue.string))
      }
    }
  }
}
