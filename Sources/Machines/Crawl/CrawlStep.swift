package import HTTP
package import JSON
package import Messages

/// The per-task state of a crawl: the `crawl` argument of a task that a crawl has added.
///
/// Every such task carries one, so it is encoded as a short list: `[REVISION,"page",CRAWL,DEPTH,…]`. Trailing zeros are
/// dropped, and any `withheldLink` and `site` follow the numbers. REVISION is the version of the crawl rules. The first
/// revision omits it, and has only the first seven numbers.
///
/// A URL's key is the hash by which the batch deduplicates tasks.
package struct CrawlStep: Equatable, Sendable {
  package enum Kind: String, Sendable {
    /// A start URL, or where one redirects to.
    case start
    case page
    /// Outside the scope: requested, but not read.
    case external
    /// In the scope, but only checked, because `follow` or `nofollow` keeps the crawl from reading it.
    case check
    case sitemap
    /// The target of a redirect to a possible alias (another origin of the same site). It is not requested, but
    /// evaluated again once the start URLs have shown whether that origin joins the scope.
    case moved
    /// Checks whether a page was removed, after a link to it has disappeared since an earlier crawl. Only a crawl with
    /// the `cache` option has probes.
    case probe
  }

  /// How many numbers follow the kind in the encoded list.
  private static let numberCount = 13
  private static let firstRevisionCount = 7
  /// The number of elements in the longest step: the numbers, the revision, the kind, `withheldLink` and `site`.
  package static let elementLimit = numberCount + 4

  package var kind: Kind
  /// `CrawlPlan.id`.
  package let crawl: Int
  /// The number of links followed from a start URL. For a sitemap, the number of indexes that led to it.
  package internal(set) var depth = 0
  /// The number of redirects that led to this URL.
  package internal(set) var redirects = 0
  /// Detects endless pagination. `run` counts consecutive pages whose URLs differ only in numbers and whose remaining
  /// links were identical. `digest` is a hash of those links.
  var run = 0
  var digest = 0
  /// Used to detect redirect loops and duplicates. After a redirect, these are 32-bit hashes of the first URL in the
  /// redirect chain: one of its key, and one of the exact URL.
  var firstKey = 0
  var firstURL = 0
  /// The 32-bit hash of the exact URL that redirected here.
  var previousURL = 0
  /// State for detecting an endless calendar (a chain of pages whose URLs differ only in dates).
  var calendar = CalendarChain()
  /// For a sitemap, or a link that is checked at an external site: whether a site with a public address has led to it.
  /// If so, it may not lead to a private address (SSRF protection).
  package internal(set) var isOfPublicSite = false
  /// Set if a redirect from another server has led to this URL, and it is outside the crawl's sites.
  package internal(set) var redirectSource: RedirectSource?
  /// For a day page of a suspected endless calendar: the link to a further month that was not followed. It is followed
  /// after all if this page has content.
  var withheldLink: CrawlURL?
  /// Lets the task skip link extraction when its site's page quota is full. This is the value of `max_pages_per_site`
  /// if the links found together with this page exhausted that quota, or else 0.
  var exhaustedQuota = 0
  /// The site of the task's input row, in a crawl with a separate site for each row.
  package var site: RowSite?

  init(_ kind: Kind, crawl: Int, depth: Int = 0) {
    self.kind = kind
    self.crawl = crawl
    self.depth = depth
  }

  package init?(json: JSONValue) {
    var kind = Kind?.none
    var numbers = SIMD16<UInt32>.zero
    var count = 0
    var isValid = true
    var isFirstElement = true
    var withheld = CrawlURL?.none
    var site: RowSite?
    json.forEachElement { element in
      defer { isFirstElement = false }
      if kind == nil {
        // Skips a leading revision number.
        if isFirstElement, element.int.flatMap(CrawlRevision.init(stored:)) ?? .first != .first { return }
        kind = element.isString("page") ? .page : element.string.flatMap(Kind.init)
        isValid = isValid && kind != nil
      } else if count < Self.numberCount, let number = element.int.flatMap(UInt32.init(exactly:)) {
        numbers[count] = number
        count = count + 1
      } else if element.kind == .object {
        site = RowSite(json: element)
      } else {
        withheld = element.string.flatMap { CrawlURL($0) }
        isValid = isValid && withheld != nil
      }
    }
    guard isValid, let kind, count > 0 else { return nil }
    self.init(kind, crawl: Int(numbers[0]), depth: Int(numbers[1]))
    redirects = Int(numbers[2])
    run = Int(numbers[3])
    digest = Int(numbers[4])
    firstKey = Int(numbers[5])
    firstURL = Int(numbers[6])
    previousURL = Int(numbers[7])
    calendar = CalendarChain(length: Int(numbers[8]), lastChangeYear: Int(numbers[9]), digests: numbers[10])
    isOfPublicSite = numbers[11] & 1 != 0
    redirectSource = RedirectSource(rawValue: UInt8(truncatingIfNeeded: numbers[11] >> 1))
    withheldLink = withheld
    exhaustedQuota = Int(numbers[12])
    self.site = site
  }

  /// The revision that a step names. Any other `crawl` argument counts as the first.
  package static func revision(of json: JSONValue) -> CrawlRevision {
    // Reads the digit after the `[` without parsing the list.
    guard json.kind == .array, let digit = json.bytes.dropFirst().first(where: { !$0.isSpace }), digit.isDigit else {
      return .first
    }
    return CrawlRevision(stored: Int(digit - UInt8(ascii: "0"))) ?? .second
  }

  /// Returns the key under which the batch holds this task, so that a node can drop further links to exactly this URL.
  /// Returns nil for sitemaps, probes, checks and redirect targets, whose tasks may have been added under a different
  /// key than a link's.
  package func onceKey(at url: CrawlURL) -> OnceKey? {
    // With a separate site for each input row, an external URL has a separate key too, because it may be a page of
    // another row.
    let isCheck = kind == .check || kind == .external && site != nil
    return kind == .sitemap || kind == .probe || isCheck || redirects > 0 ? nil : url.exactKey
  }

  /// The step for following the redirect of `url` within its own task.
  package func redirected(from url: CrawlURL) -> CrawlStep {
    var next = self
    next.redirects = redirects + 1
    next.previousURL = Self.shortHash(url.exactKey)
    return next
  }

  static func shortHash(_ key: OnceKey) -> Int { Int(key.hash >> 32) }

  func write(_ revision: CrawlRevision, into writer: inout JSONWriter) {
    let provenance = Int(redirectSource?.rawValue ?? 0) << 1 | (isOfPublicSite ? 1 : 0)
    let numbers = SIMD16<Int>(
      crawl, depth, redirects, run, digest, firstKey, firstURL, previousURL, calendar.length, calendar.lastChangeYear,
      Int(calendar.digests), provenance, exhaustedQuota, 0, 0, 0)
    var count = revision == .first ? Self.firstRevisionCount : Self.numberCount
    while count > 2, numbers[count - 1] == 0 { count -= 1 }
    writer.array { list in
      if revision != .first { list.int(revision.rawValue) }
      list.string(kind.rawValue)
      for index in 0..<count { list.int(numbers[index]) }
      if let withheldLink { list.string(withheldLink.text) }
      if let site { list.value(site.json) }
    }
  }
}

extension ChildTask {
  /// The task's crawl step, or nil if the task was not added by a crawl.
  var step: CrawlStep? { json["args"]?["crawl"].flatMap(CrawlStep.init(json:)) }

  /// Changes the task's crawl step. Does nothing if the task was not added by a crawl.
  package mutating func changeStep(_ change: (inout CrawlStep) -> Void) {
    guard let args = json["args"], let crawl = args["crawl"], var step = CrawlStep(json: crawl) else { return }
    change(&step)
    // The first revision cannot encode the fields that callers change, so its step is written as the second.
    let revision = CrawlStep.revision(of: crawl)
    let changed = JSONValue.writing { step.write(revision == .first ? .second : revision, into: &$0) }
    source = .parentPatch(json.setting("args", to: args.setting("crawl", to: changed)))
  }
}
