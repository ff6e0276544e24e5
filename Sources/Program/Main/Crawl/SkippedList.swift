import Crawl
import Flags
import JSON
import Job
import Messages

/// Implements `--skipped`: lists each URL that a crawl found but did not fetch, with the reason and a referring page.
///
/// No single task knows which URLs end up skipped. A task skips some of the links on its page, and offers the others to
/// the batch as new tasks. But another page may still lead to a skipped URL, and the batch may reject an offered URL as
/// a duplicate or because of a page limit. So each result reports all of its links, in groups: one for the offered
/// URLs, and one for each skip reason. This type collects the reported URLs in a temporary file (`spool`), and at the
/// end lists those that never got a result.
///
/// The sets store 64-bit hashes (`OnceKey`) instead of URLs. `url.key(.second)` normalizes a URL before hashing it, so
/// that duplicates get the same hash; `.second` selects version 2 of the crawler's normalization rules.
struct SkippedList {
  /// The maximum size of `reported`. Further URLs are not deduplicated, so they are listed each time that they are
  /// found.
  private static let maxRememberedURLs = 16_000_000

  /// Whether the crawl was started without `--skipped`. Its results then report no URLs, because later tasks inherit
  /// the options of the first task.
  private(set) var lacksReports = false
  private let file: ReportFile
  private let hasSiteQuota: Bool
  /// The first error in writing to `spool`. If it is set, the spool is incomplete.
  private var failure: JobError?
  /// One JSON line `[URL,GROUP,REFERRER]` for each reported URL.
  private var spool = LineFile()
  /// The URLs that results have reported so far, so that each is written to `spool` only once.
  private var reported: Set<OnceKey> = []
  /// The URLs that have a result, exactly as requested. The crawl's `max_pages` bounds this set and `requestedKeys`.
  private var requested: Set<OnceKey> = []
  /// The same URLs, normalized by the crawl's deduplication rules.
  private var requestedKeys: Set<OnceKey> = []
  /// The URLs that the batch accepted, but whose tasks then sent no request.
  private var unsent: Set<OnceKey> = []

  /// Returns nil unless `--skipped` is set.
  init?(_ flags: ScannedFlags) throws(UsageError) {
    guard let file = try ReportFile(.skipped, in: flags, columns: ["url", "reason", "referrer"]) else { return nil }
    self.file = file
    hasSiteQuota = flags.has(.maxPagesPerSite)
  }

  mutating func removeAll() {
    spool = LineFile()
    reported = []
    requested = []
    requestedKeys = []
    unsent = []
  }

  mutating func add(_ result: JSONValue) {
    guard let id = result["id"], let url = id.string else { return }
    let value = result["value"]
    // `role` is nil for a fetched page, and `skipped` for a task that sent no request. For a helper task it says what
    // the task read, such as `robots` or `sitemap`.
    let role = value?["crawl"]?.string
    guard role != "skipped" else {
      unsent.insert(OnceKey(url.utf8))
      // A missing reason means that the URL filters changed before the task started.
      return append(id, value?["reason"]?.string ?? SkipReason.excluded.rawValue, result["meta"]?["referrer"])
    }
    if role == nil {
      requested.insert(OnceKey(url.utf8))
      if let key = CrawlURL(url)?.key(.second) { requestedKeys.insert(key) }
    }
    // A crawl starts by reading robots.txt. That result has a link report whenever the crawl began with `--skipped`.
    if role == "robots", value?[LinkReport.field] == nil { lacksReports = true }
    // A page or sitemap is the referrer of the URLs that it reports. Other tasks pass on their own referrer.
    let referrer = role == nil || role == "sitemap" ? id : result["meta"]?["referrer"]
    value?[LinkReport.field]?.forEachMember { group, urls in
      urls.forEachElement { if isNew($0) { append($0, group.string, referrer) } }
    }
  }

  /// Writes the list to the `--skipped` file.
  ///
  /// - Parameters:
  ///   - isComplete: whether the crawl has finished. If not, an offered URL may still get a result.
  ///   - hasReachedLimit: whether the batch skipped URLs because of `max_pages`.
  /// - Returns: the number of URLs listed.
  func write(isComplete: Bool, hasReachedLimit: Bool) throws(Failure) -> Int {
    // An offered URL that has no result and is not a duplicate was rejected by a page limit. Blame the per-site limit
    // if there is one, unless the overall limit was reached.
    let limitReason = hasSiteQuota && !hasReachedLimit ? SiteQuota.skipReason : SkipReason.maxPages.rawValue
    if let failure { throw Failure(failure) }
    return try file.write { add throws(Failure) in
      let reader = LineFile.Reader(spool)
      while let line = try Failure.wrapping(reader.nextLine) {
        guard let entry = JSONValue(trusted: line).elements, let url = entry[0].string,
          let reason = reason(of: url, in: entry[1].string ?? "", ifOffered: isComplete ? limitReason : nil)
        else { continue }
        add([entry[0], .string(reason), entry[2]])
      }
    }
  }

  /// Returns the reason to list for a URL, or nil if the URL must not be listed.
  ///
  /// - Parameter limitReason: the reason to list for an offered URL that the batch did not accept and that is not a
  ///   duplicate.
  private func reason(of url: String, in group: String, ifOffered limitReason: String?) -> String? {
    guard !requested.contains(OnceKey(url.utf8)) else { return nil }
    // `included` is like `offered`, for URLs that `--include` exempts from deduplication. Any other group is a skip
    // reason.
    guard group == LinkReport.offered || group == LinkReport.included else { return group }
    // `add` has already spooled an unsent URL with its real reason.
    guard !unsent.contains(OnceKey(url.utf8)) else { return nil }
    if group == LinkReport.offered, let key = CrawlURL(url)?.key(.second), requestedKeys.contains(key) {
      return "duplicate"
    }
    return limitReason
  }

  private mutating func isNew(_ url: JSONValue) -> Bool {
    let key = OnceKey(url.bytes)
    return reported.count < Self.maxRememberedURLs ? reported.insert(key).inserted : !reported.contains(key)
  }

  private mutating func append(_ url: JSONValue, _ group: String, _ referrer: JSONValue?) {
    let entry = JSONValue.writing { writer in
      writer.array { list in for cell in [url, .string(group), referrer ?? .null] { list.value(cell) } }
    }
    do { try spool.append(entry.bytes) } catch { failure = failure ?? error }
  }
}
