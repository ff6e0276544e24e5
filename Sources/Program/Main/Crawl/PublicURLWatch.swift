import Crawl
import Flags
import HTTP
import JSON

/// Warns if a link check of a preview needs `--public-url`, or another one. `PublicURLEvidence` decides that, and this
/// type leaves out the links that the user's bounds would have omitted anyway.
struct PublicURLWatch {
  private var evidence: PublicURLEvidence
  private let startPath: String
  private let maxDepth: Int
  /// How many more URLs `--max-pages` and `--max-pages-per-site` allow.
  private var urlsLeft: Int
  /// The user's `--public-url`.
  private let given: ParsedURL?
  /// Whether the warning counts for `--fail-if`. It does not at a server without `--public-url`, because the link may
  /// lead to another application under the same prefix, and such a check passes in 0.6.0.
  let mayFail: Bool
  /// The end of the advice, which names the flags and operands that `--public-url` refuses.
  private let condition: String
  private var missed: (link: String, page: String, publicURL: ParsedURL)?

  /// Returns nil if the check follows only selected links.
  init?(_ flags: ScannedFlags, _ start: CrawlStart) throws(UsageError) {
    guard !flags.has(.follow), let url = start.urls.first.flatMap({ ParsedURL($0) }) else {
      return nil
    }
    evidence = PublicURLEvidence(start: url, within: flags.values(.within))
    startPath = url.path
    given = start.preview?.publicURL?.url
    mayFail = start.preview != nil
    maxDepth = try flags[.depth] ?? .max
    urlsLeft = try min(flags[.maxURLs] ?? .max, flags[.maxPagesPerSite] ?? .max)
    let conflicts =
      LinkCheckFlags.notForPreviews.filter(flags.has).map { "--\($0.name)" }
      + (start.urls.count > 1 ? ["the other start URLs"] : [])
    condition = conflicts.isEmpty ? "" : ", and omit \(conflicts.joined(separator: " and "))"
  }

  /// The first pass, over all results.
  mutating func observe(_ result: JSONValue, _ target: LinkEvidence) {
    guard result["value"]?["crawl"] == nil else { return }
    urlsLeft -= 1
    if let page = result["id"]?.string { evidence.add(page: page, target) }
  }

  /// The second pass, over the pages that have links.
  mutating func examine(_ page: String, depth: Int, _ links: LinkEvidence, _ judge: LinkJudge) {
    guard missed == nil, judge.isComplete, urlsLeft > 0, depth < maxDepth, let publicURL else {
      return
    }
    missed = evidence.missedLink(in: links, under: publicURL, includesAssets: given != nil, judge)
      .map { ($0, page, publicURL) }
  }

  func notice(hasDeadLinks: Bool) -> Notice? {
    guard let (link, page, publicURL) = missed else {
      // Links such as `/docs/style.css` are dead if the site is served under another path than it was built for.
      guard hasDeadLinks, given == nil, let publicURL, !startPath.hasPrefix(publicURL.path) else { return nil }
      return .info("if the site was built for \(publicURL), as its canonical links say, \(advice(publicURL))")
    }
    let cause =
      "\(page) links to \(link), which was not read here, although the canonical links make it part of this site"
    let fix = "if it is not, --exclude it; to check such pages, \(advice(publicURL))"
    return .warning(code: "public_url", "\(cause); \(fix)")
  }

  /// The canonical links of one version of a manual often name another path at the same host, which is no mistake.
  private var publicURL: ParsedURL? {
    evidence.publicURL.flatMap { given?.hasSameOrigin(as: $0) == true ? nil : $0 }
  }

  private func advice(_ publicURL: ParsedURL) -> String {
    guard let given else { return "add --public-url \(publicURL)\(condition)" }
    return "build the site for \(given), or pass --public-url \(publicURL)"
  }
}
