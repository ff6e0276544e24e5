import Crawl
import Flags
import JSON
import Job

/// Reads all results of a crawl, and warns the user about pages that the crawl did not cover.
///
/// A setup result (`CrawlSetup`) comes from a task that fetched no page, such as a read of robots.txt or a sitemap. A
/// trap is a URL pattern that generates endless pages, such as a calendar.
///
/// Guarded by: the loop's thread, on which the command runs.
final class CrawlCoverage: JobReporter, @unchecked Sendable {
  /// The members of a result's value that only this command reads. `sign` is the member's JSON key as bytes, for a fast
  /// search.
  private static let internalFields = [LinkReport.field, LinkEvidence.field, OmittedLinks.field].map {
    (name: $0, sign: Array("\"\($0)\":".utf8))
  }

  /// The list for `--skipped`; nil without that flag.
  private var skipped: SkippedList?
  /// Whether a single page is no surprise: the flags limit the crawl to its start URLs, or it reads a whole directory.
  private let mayHaveOnePage: Bool
  /// Detects `--follow` selectors that match no link.
  private var follow: FollowWatch
  /// The number of results that are not redirects, capped at two.
  private var pageCount = 0
  private var hasFailure = false
  private var hasBegun = false
  /// Detects rows without a result, and sites with only one page. Nil unless the sites come from a file.
  private var sites: SiteWatch?
  /// Detects pages that are missing from the cache. Nil unless the crawl is `--offline` and has a page limit.
  private var replay: ReplayWatch?
  private(set) var setups: CrawlSetup.Counts? = CrawlSetup.Counts()

  init(_ flags: ScannedFlags, _ start: CrawlStart) throws(UsageError) {
    sites = start.isFile ? SiteWatch() : nil
    skipped = try SkippedList(flags)
    mayHaveOnePage =
      start.directory != nil || flags.text(.depth) == "0"
      || [AnyFlag.maxURLs, .maxPagesPerSite].contains { flags.text($0) == "1" }
    follow = FollowWatch(flags)
    replay = try ReplayWatch(flags)
  }

  /// Resets the state. Called before the crawl's complete results are passed to `add`.
  func begin() {
    pageCount = 0
    hasFailure = false
    hasBegun = true
    setups = CrawlSetup.Counts()
    if sites != nil { sites = SiteWatch() }
    follow.reset()
    replay?.reset()
    skipped?.removeAll()
  }

  func add(_ line: ArraySlice<UInt8>) {
    let setup = CrawlSetup(line)
    if let setup { setups?.add(setup) }
    // Parse the result only if something still needs it.
    guard skipped != nil || sites != nil || replay != nil || pageCount < 2 || follow.isWatching,
      let result = try? JSONValue.parse(line)
    else { return }
    follow.observe(result)
    skipped?.add(result)
    replay?.observe(result, isPage: setup == nil)
    // A seed is a task that the user submitted, one for each site.
    if setup?.isSeed == true { sites?.observe(seed: result) }
    guard setup == nil else { return }
    let isRedirect = result["value"]?["location"]?.isNull == false
    sites?.observe(page: result, isRedirect: isRedirect)
    guard !isRedirect else { return }
    pageCount = min(pageCount + 1, 2)
    hasFailure = hasFailure || result["status"]?.isString("ok") != true
  }

  /// Returns the result without the `internalFields` members, which are not meant for the user's output.
  func shown(_ line: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    Self.internalFields.reduce(line) { line, field in
      guard line.firstMatch(of: field.sign) != nil, let result = try? JSONValue.parse(line),
        let value = result["value"], value[field.name]?.kind == .object
      else { return line }
      return result.setting("value", to: value.setting(field.name, to: nil)).bytes
    }
  }

  func report(into findings: inout Findings) throws(Failure) {
    if hasBegun { findings.notices += try end(isComplete: findings.isComplete, skipped: findings.skipped) }
  }

  /// Writes the `--skipped` file, and returns the notices to show to the user.
  private func end(isComplete: Bool, skipped counts: [(reason: String, count: Int)]) throws(Failure) -> [Notice] {
    var notices: [Notice] = []
    let traps = counts.reduce(0) { SkipReason(rawValue: $1.reason)?.isTrap == true ? $0 + $1.count : $0 }
    let listingAdvice = skipped == nil ? "--skipped FILE lists them" : "the file of --skipped lists them"
    let hasReachedLimit = counts.contains { $0.reason == SkipReason.maxPages.rawValue }
    if let count = try skipped?.write(isComplete: isComplete, hasReachedLimit: hasReachedLimit) {
      let cause = "the file of --skipped is incomplete, because this crawl began without it; --fresh crawls all again"
      notices.append(
        skipped?.lacksReports == true
          ? .warning(code: "skipped_unknown", cause)
          : .info("--skipped: \(Quantity.counted(count, "URL")) listed\(isComplete ? "" : " so far")"))
    }
    if traps > 0 {
      let advice = "\(listingAdvice), and --include REGEX crawls such pages and those after them"
      notices.append(.warning(code: "traps", "\(Quantity.counted(traps, "URL")) looked like a trap; \(advice)"))
    }
    if isComplete, let warning = sites?.missingRows { notices.append(warning) }
    if isComplete, let warning = replay?.warning(skipped: counts) { notices.append(warning) }
    // If the crawl has `--follow` selectors, their warnings replace the one-page warnings below.
    if follow.searchedPages > 0 {
      return notices + follow.warnings(isComplete: isComplete, skipped: counts, listing: listingAdvice)
    }
    // Warn if a finished crawl found only one page, unless a limit or a failed request explains that.
    guard isComplete, !mayHaveOnePage, !hasReachedLimit else { return notices }
    if let sites { return notices + [sites.sitesWithOnePage(listing: listingAdvice)].compactMap(\.self) }
    guard pageCount == 1, !hasFailure else { return notices }
    let reasons = counts.map { "\(Table.printable($0.reason)): \($0.count)" }.joined(separator: ", ")
    let ownSite = counts.contains { $0.reason == "nofollow" } ? ", and for your own site, use --ignore-robots" : ""
    let cause =
      counts.isEmpty
      ? "no link leads to another; if scripts build the site, try --sitemap, and if it needs a login, --login"
      : "its links were skipped (\(reasons)); \(listingAdvice)\(ownSite)"
    return notices + [.warning(code: "one_page", "the crawl found only one page, and \(cause)")]
  }
}
