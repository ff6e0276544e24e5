package import JSON

/// Records which start URLs of a crawl have set cookies.
///
/// A site may set a cookie on its first page and expect it on all others, but those pages run on other nodes, and
/// cookies are not stored in the batch. Each node therefore requests the recorded URLs again to fill its own cookie
/// jar. A site without cookies gets no extra request.
///
/// The URLs are stored in the batch's context (a JSON object that all its tasks share), as
/// `"cookies REDIRECTS ORIGIN": URL`. REDIRECTS is the URL's position in the redirect chain of a start URL, so an
/// origin has at most one URL for each position.
package struct CookieSources: Sendable {
  /// One recorded URL.
  private struct Source {
    /// How many redirects led from the start URL to `url`, or one of the negative markers `pending` and `revalidated`.
    let redirects: Int
    let origin: [UInt8]
    let url: JSONValue
  }

  private static let prefix = "cookies "
  /// The `redirects` value for a start URL that has not responded yet.
  private static let pending = -1
  /// The `redirects` value for a start URL that normally sets cookies, but responded with a 304 without them.
  private static let revalidated = -2

  /// Sorted by `redirects`.
  private var sources: [Source] = []

  package init() {}

  init(context: JSONValue) {
    context.forEachMember { key, url in
      guard url.kind == .string, key.string.hasPrefix(Self.prefix) else { return }
      let words = key.string.split(separator: " ", maxSplits: 2)
      guard words.count == 3, let redirects = Int(words[1]) else { return }
      sources.append(Source(redirects: redirects, origin: Array(words[2].utf8), url: url.detached))
    }
    sources.sort { $0.redirects < $1.redirects }
  }

  /// Returns the context members that mark start URLs as pending. They are needed when other pages, such as those of a
  /// sitemap, do not wait for the start URLs.
  package static func announcing(_ starts: [CrawlURL]) -> JSONValue {
    var origins: Set<String> = []
    return .object { members in
      for url in starts where origins.insert(url.origin).inserted { members.member(name(pending, url), url.text) }
    }
  }

  /// Returns the URLs whose cookies a task on this site needs, as strings that may have placeholders for secrets. A
  /// task in a start URL's redirect chain gets only the URLs that precede it.
  ///
  /// - Parameter step: the task's crawl state.
  package func urls(for site: CrawlSite, before step: CrawlStep) -> [JSONValue] {
    urls(for: site, redirects: 0..<(step.kind == .start ? step.redirects : .max))
  }

  /// Like `urls(for:before:)`, but for the start URLs that may still set cookies.
  package func pendingURLs(for site: CrawlSite, before step: CrawlStep) -> [JSONValue] {
    step.kind == .start ? [] : urls(for: site, redirects: Self.pending..<0)
  }

  /// Like `urls(for:before:)`, but for the start URLs whose 304 has omitted their cookies.
  package func revalidatedURLs(for site: CrawlSite, before step: CrawlStep) -> [JSONValue] {
    step.kind == .start ? [] : urls(for: site, redirects: Self.revalidated..<Self.pending)
  }

  /// Returns the URLs at the site's origin. If the site is an alias, such as a `www` variant, the URLs at the original
  /// origin count too.
  private func urls(for site: CrawlSite, redirects: Range<Int>) -> [JSONValue] {
    sources.compactMap {
      redirects.contains($0.redirects) && ($0.origin == site.origin || $0.origin == site.aliasOf) ? $0.url : nil
    }
  }

  /// The context members that a task sets; nil if there are none.
  ///
  /// - Parameters:
  ///   - hasCookies: whether the task's response has set a cookie.
  ///   - lacksCookies: whether the response was a 304 without the cookies of the full response.
  package func changes(after step: CrawlStep, at url: CrawlURL, hasCookies: Bool, lacksCookies: Bool = false)
    -> JSONValue?
  {
    guard step.kind == .start else { return nil }
    let recordedPositions = sources.filter { $0.origin.elementsEqual(url.originBytes) }.map(\.redirects)
    let isNew = hasCookies && !recordedPositions.contains(step.redirects)
    let wasPending = recordedPositions.contains(Self.pending)
    guard isNew || wasPending || lacksCookies else { return nil }
    return .object { members in
      if isNew { members.member(Self.name(step.redirects, url), url.text) }
      if lacksCookies { members.member(Self.name(Self.revalidated, url), url.text) }
      if wasPending { members.member(Self.name(Self.pending, url), JSONValue.null) }
    }
  }

  private static func name(_ redirects: Int, _ url: CrawlURL) -> String { "\(prefix)\(redirects) \(url.origin)" }
}
