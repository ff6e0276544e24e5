import Crawl
import Flags
import JSON
import Job
import Messages

/// `--skipped`: each URL that a crawl has found and that has no result, with the reason and a page that refers to it.
///
/// A node cannot know whether another page leads to a URL that it skips, or whether the batch takes one that it offers.
/// So each result reports its URLs, and the list is what remains of them after the last result.
struct SkippedList {
  /// Beyond so many, URLs are not remembered, and are listed each time that they are found.
  private static let rememberedLimit = 16_000_000

  /// The crawl began without `--skipped`, and its tasks keep the options of the first.
  private(set) var lacksReports = false
  private let file: ReportFile
  private let hasSiteQuota: Bool
  /// The spool is incomplete.
  private var failure: JobError?
  /// A line `[URL,GROUP,REFERRER]` for each URL in `reported`.
  private var spool = LineFile()
  private var reported: Set<OnceKey> = []
  /// The URLs with a result, as they were requested and as the duplicate rules see them. `max_pages` bounds both.
  private var requested: Set<OnceKey> = []
  private var requestedKeys: Set<OnceKey> = []
  /// The URLs that the batch has taken, but whose tasks have skipped them.
  private var unsent: Set<OnceKey> = []

  /// Nil without the flag.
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
    let (value, role) = (result["value"], result["value"]?["crawl"]?.string)
    guard role != "skipped" else {
      unsent.insert(OnceKey(url.utf8))
      // Without a reason, the filters had changed when its task began.
      return append(id, value?["reason"]?.string ?? SkipReason.excluded.rawValue, result["meta"]?["referrer"])
    }
    if role == nil {
      requested.insert(OnceKey(url.utf8))
      if let key = CrawlURL(url)?.key(.second) { requestedKeys.insert(key) }
    }
    if role == "robots", value?[LinkReport.field] == nil { lacksReports = true }
    let referrer = role == nil || role == "sitemap" ? id : result["meta"]?["referrer"]
    value?[LinkReport.field]?.forEachMember { group, urls in
      urls.forEachElement { if isNew($0) { append($0, group.string, referrer) } }
    }
  }

  /// - Parameters:
  ///   - isComplete: if not, a URL that was offered may still get its result.
  ///   - hasReachedLimit: the batch has skipped URLs for `max_pages`.
  /// - Returns: how many URLs it has listed.
  func write(isComplete: Bool, hasReachedLimit: Bool) throws(Failure) -> Int {
    let limit = hasSiteQuota && !hasReachedLimit ? SiteQuota.skipReason : SkipReason.maxPages.rawValue
    if let failure { throw Failure(failure) }
    return try file.write { add throws(Failure) in
      let reader = LineFile.Reader(spool)
      while let line = try Failure.wrapping(reader.nextLine) {
        guard let entry = JSONValue(trusted: line).elements, let url = entry[0].string,
          let reason = reason(of: url, in: entry[1].string ?? "", ifOffered: isComplete ? limit : nil)
        else { continue }
        add([entry[0], .string(reason), entry[2]])
      }
    }
  }

  /// Nil if the URL is not listed.
  ///
  /// - Parameter limit: the reason why the batch has not taken a new URL.
  private func reason(of url: String, in group: String, ifOffered limit: String?) -> String? {
    guard !requested.contains(OnceKey(url.utf8)) else { return nil }
    guard group == LinkReport.offered || group == LinkReport.included else { return group }
    guard !unsent.contains(OnceKey(url.utf8)) else { return nil }
    if group == LinkReport.offered, let key = CrawlURL(url)?.key(.second), requestedKeys.contains(key) {
      return "duplicate"
    }
    return limit
  }

  private mutating func isNew(_ url: JSONValue) -> Bool {
    let key = OnceKey(url.bytes)
    return reported.count < Self.rememberedLimit ? reported.insert(key).inserted : !reported.contains(key)
  }

  private mutating func append(_ url: JSONValue, _ group: String, _ referrer: JSONValue?) {
    let entry = JSONValue.writing { writer in
      writer.array { list in for cell in [url, .string(group), referrer ?? .null] { list.value(cell) } }
    }
    do { try spool.append(entry.bytes) } catch { failure = failure ?? error }
  }
}
