import Crawl
import Flags
import JSON
import Job
import Pattern

/// Implements `--check-links`. It spools the links of each page as results arrive, and classifies them after the last
/// result, when the outcome of every link target is known.
///
/// A result's evidence (`LinkEvidence`) is the data that its task collected for the link check. `LinkJudge` combines
/// the evidence of all tasks to find dead and unchecked links.
///
/// Guarded by: the loop's thread, on which the command runs.
final class LinkAudit: JobReporter, @unchecked Sendable {
  private let file: ReportFile?
  /// Only `--events` gets a warning for dead links. A terminal user sees the list of links and the exit status.
  private let warnedVerdicts: [LinkProblem.Verdict]
  /// The initial state of `judge`, to which `begin()` resets it.
  private let emptyJudge: LinkJudge
  private var judge: LinkJudge
  private let emptyWatch: PublicURLWatch?
  private var watch: PublicURLWatch?
  /// Never reset, because a check of a preview does not resume.
  private var previewWatch: PreviewWatch?
  /// One JSON line `[PAGE,DEPTH,EVIDENCE]` for each page that has links.
  private var spool = LineFile()
  /// The first error in writing to `spool`. If it is set, the spool is incomplete.
  private var failure: JobError?
  /// The pages and sitemaps that were searched for links.
  private var pageCount = 0
  private var hasBegun = false
  /// Whether the results come from a crawl that was started without `--check-links`.
  private var lacksEvidence = false

  init(_ flags: ScannedFlags, _ start: CrawlStart) throws(UsageError) {
    warnedVerdicts = flags.has(.events) ? [.dead, .unchecked] : [.unchecked]
    file = try ReportFile(.report, in: flags, columns: ["page", "link", "verdict", "reason"])
    let exclude = flags.values(.exclude).compactMap { try? Pattern($0) }
    emptyJudge = LinkJudge(
      exclude: exclude, excludedFragments: try LinkCheckFlags.excludedFragments(flags),
      checksOtherSites: !flags.has(.internalOnly), preview: start.preview)
    previewWatch = start.preview.map(PreviewWatch.init)
    emptyWatch = try PublicURLWatch(flags, start)
    judge = emptyJudge
  }

  /// Resets the state. Called before the crawl's complete results are passed to `add`.
  func begin() {
    judge = emptyJudge
    watch = emptyWatch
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
    // The crawl's first task reads robots.txt, and its result has evidence whenever links are checked.
    if value?["crawl"]?.isString("robots") == true, evidence == nil { lacksEvidence = true }
    // This first pass reads only what is needed to judge links that point to this URL, such as its element IDs.
    let target = LinkEvidence(json: evidence ?? .null, reading: .target)
    judge.add(result, target)
    watch?.observe(result, target)
    previewWatch?.observe(result, target)
    // Only a document that was searched for links has a `base` (the URL that its links are relative to). Name the page
    // by its final URL rather than by the task's ID (the requested URL). The two differ if the site redirected the
    // request to test for cookie support.
    guard let evidence, evidence["base"] != nil, let page = value?["url"] ?? result["id"] else { return }
    pageCount += 1
    guard evidence["links"] != nil else { return }
    let entry = JSONValue.writing { writer in
      writer.array { list in for cell in [page, result["meta"]?["depth"] ?? .null, evidence] { list.value(cell) } }
    }
    do { try spool.append(entry.bytes) } catch { failure = failure ?? error }
  }

  /// Classifies all spooled links, and writes the `--report` file if one was requested.
  func report(into findings: inout Findings) throws(Failure) {
    guard hasBegun else { return }
    if let failure { throw Failure(failure) }
    guard !lacksEvidence else {
      throw Failure("no link was checked, because this crawl began without --check-links; --fresh crawls all again")
    }
    judge.isComplete = findings.isComplete
    var summary = LinkSummary(pages: pageCount, hasReport: file != nil)
    if let file {
      try file.write { add throws(Failure) in try collectFindings(into: &summary, addRow: add) }
    } else {
      try collectFindings(into: &summary) { _ in }
    }
    findings.notices += warnedVerdicts.compactMap(summary.warning)
    if previewWatch?.doubtsPublicURL != true, let watch, let notice = watch.notice(hasDeadLinks: summary.dead > 0) {
      if watch.mayFail { findings.notices.append(notice) } else { findings.advisories.append(notice) }
    }
    findings.notices += previewWatch?.warnings ?? []
    findings.members.append(("links", summary.json))
    findings.texts.append(summary.text)
    findings.hasFailed = findings.hasFailed || summary.hasFailed
  }

  /// Classifies the links of each spooled page, adds the findings to `summary`, and passes each to `addRow` as a report
  /// row.
  private func collectFindings(into summary: inout LinkSummary, addRow: ([JSONValue]) -> Void) throws(Failure) {
    let reader = LineFile.Reader(spool)
    while let line = try Failure.wrapping(reader.nextLine) {
      guard let entry = JSONValue(trusted: line).elements, let page = entry[0].string else { continue }
      let links = LinkEvidence(json: entry[2], reading: .links)
      watch?.examine(page, depth: entry[1].int ?? 0, links, judge)
      previewWatch?.examine(page, links, judge)
      let findings = judge.findings(in: links)
      summary.add(findings, on: page)
      for finding in findings {
        addRow([page, finding.link, finding.problem.verdict.rawValue, finding.problem.reason].map(JSONValue.string))
      }
    }
  }
}
