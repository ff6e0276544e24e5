package import HTTP

/// Detects that a link check without `--public-url` misses pages, because a preview links to them by their public URLs.
///
/// That takes two facts. The canonical links show the public URL, and a hyperlink leads to a page under it for which
/// the check has no result. Canonical links alone show nothing, since many sites have them next to relative links.
package struct PublicURLEvidence {
  /// The most public URLs that are counted. A site's own canonical links suggest only a few.
  private static let maxCandidates = 64

  private let start: ParsedURL
  private let root: URLPrefix
  private let scope: [CrawlURL]
  /// For each possible public URL, the number of pages whose canonical links agree with it.
  private var votes: [String: Int] = [:]
  /// The public URL according to the start page.
  private var startVote: String?
  private var pageCount = 0
  private var canonicalCount = 0

  /// - Parameter within: the user's prefixes for the crawl's scope.
  package init(start: ParsedURL, within: [String]) {
    self.start = start
    root = URLPrefix(start)
    scope = (within.isEmpty ? ["/"] : within).compactMap { ParsedURL($0, base: start).flatMap { CrawlURL($0) } }
  }

  package mutating func add(page: String, _ evidence: LinkEvidence) {
    // Only a page that was searched for links has a `base`. One that only forwards names its destination as canonical.
    guard evidence.base != nil, evidence.incompleteness != .forwarding, let url = ParsedURL(page),
      let path = root.path(of: url).map(Self.stem)
    else { return }
    pageCount += 1
    guard let canonical = evidence.canonical.flatMap({ ParsedURL($0) }), canonical.isHTTP else { return }
    canonicalCount += 1
    let publicPath = Self.stem(canonical.pathBytes)
    guard publicPath.suffix(path.count) == path else { return }
    let candidate = canonical.origin + String(decoding: publicPath.dropLast(path.count), as: UTF8.self) + "/"
    if url.pathBytes == start.pathBytes { startVote = candidate }
    if votes.count < Self.maxCandidates || votes[candidate] != nil { votes[candidate, default: 0] += 1 }
  }

  /// The public URL that the canonical links show, if it is at another origin.
  ///
  /// An article that first appeared elsewhere has a canonical link too, and some sites give every page the same one. So
  /// the URL needs half of all pages, or else the start page and one other, if any other has a canonical link.
  package var publicURL: ParsedURL? {
    func rank(_ vote: (key: String, value: Int)) -> (Int, Int, String) {
      (vote.value, vote.key == startVote ? 1 : 0, vote.key)
    }
    guard let (candidate, count) = votes.max(by: { rank($0) < rank($1) }),
      2 * count >= pageCount || candidate == startVote && count >= min(2, canonicalCount),
      let url = ParsedURL(candidate), !url.hasSameOrigin(as: start)
    else { return nil }
    return url
  }

  /// Returns the page's first hyperlink to a page under `publicURL` that the check has missed at the preview.
  ///
  /// - Parameter includesAssets: whether an image, script or style sheet counts too.
  package func missedLink(
    in page: LinkEvidence, under publicURL: ParsedURL, includesAssets: Bool = false, _ judge: LinkJudge
  ) -> String? {
    let preview = SitePreview(start: start, publicURL: publicURL)
    let base = page.base.flatMap { ParsedURL($0) }
    // Bounds the total size of the resolved URLs, because a long base URL would multiply the page's size.
    var bytesLeft = 2 * CrawlLimits.childBytes
    for link in page.links where bytesLeft > 0 {
      let isAsset = includesAssets && link.roles.contains(.subresource)
      guard isAsset || link.roles.contains(.hyperlink) else { continue }
      let parsed = ParsedURL(link.href, base: base)
      bytesLeft -= parsed?.bytes.count ?? CrawlLimits.urlBytes
      guard let parsed, case let local = preview.target(of: parsed), local != parsed,
        isAsset || Self.namesPage(local.pathBytes),
        let url = CrawlURL(parsed), let target = CrawlURL(local), scope.contains(where: target.hasPrefix),
        !judge.hasRead(url), !judge.isExcluded(url), !judge.isExcluded(target),
        !Self.spellings(of: local).contains(where: judge.hasResult)
      else { continue }
      return url.text
    }
    return nil
  }

  /// The path without `index.html`, `.html` and a final slash, in which the URLs of one static page differ.
  private static func stem(_ path: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let ending = ["/index.html", ".html", "/"].first { path.suffix($0.utf8.count).elementsEqual($0.utf8) }
    return path.dropLast(ending?.utf8.count ?? 0)
  }

  private static func spellings(of page: ParsedURL) -> [CrawlURL] {
    let stem = page.origin + String(decoding: stem(page.pathBytes), as: UTF8.self)
    return [page.text, stem, stem + "/", stem + "/index.html", stem + ".html"].compactMap { CrawlURL($0) }
  }

  /// False for a feed or a download, which has no links to miss.
  private static func namesPage(_ path: ArraySlice<UInt8>) -> Bool {
    !path.lastSegment.contains(.dot) || StaticHost.isPage(path.lastSegment)
  }
}
