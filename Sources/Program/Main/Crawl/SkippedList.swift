import Crawl
import Flags
import JSON
import Job
import Messages

/// Implements `--skipped`: lists each URL that a crawl found but did not fetch, with the reason and a referring page.
///
/// A task skips some of the links that it finds, and offers the others to the batch as new tasks. Its node cannot know
/// whether another page leads to a skipped URL, or whether the batch accepts an offered one. So each result reports all
/// its URLs in groups (offered, or by skip reason), and the list consists of the reported URLs that still have no
/// result at the end.
///
/// URLs are compared by `OnceKey`, a 64-bit hash. `key(.second)` hashes a URL after normalizing it by revision 2 of the
/// crawler's deduplication rules.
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
  private var reported: Set<OnceKey> = []
  /// The URLs that have a result, exactly as requested. The crawl's `max_pages` bounds this set and `requestedKeys`.
  private var requested: Set<OnceKey> = []
  /// The same URLs, normalized by the crawl's deduplication rules.
  private var requestedKeys: Set<OnceKey> = []
  /// The URLs that the batch accepted, but whose tasks then sent no request.
  private var unsent: Set<OnceKey> = []

  /// Returns nil unless `--skipped` is set.
  init?(_ flags: ScannedFlags) throws(UsageError) {
    guard let file = try ReportFile("skipped", in: flags, columns: ["url", "reason", "referrer"]) else { return nil }
    self.file = file
    hasSiteQuota = flags.has("max-pages-per-site")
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
    let role = value?["crawl"]?.string
    guard role != "skipped" else {
      unsent.insert(OnceKey(url.utf8))
      // A missing reason means that the URL filters changed before the task started.
      return append(id, value?["reason"]?.string ?? SkipReason.excluded.rawValue, result["meta"]?["referrer"])
    }
    // `role` is nil for a page. For a helper task it says what the task did, such as `robots` or `sitemap`.
    if role == nil {
      requested.insert(OnceKey(url.utf8))
      if let key = CrawlURL(url)?.key(.second) { requestedKeys.insert(key) }
    }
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
    // An offered URL that is no duplicate and has no result was rejected by a page limit, overall or per site.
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
