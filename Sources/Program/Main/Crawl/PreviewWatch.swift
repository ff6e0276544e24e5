import Crawl
import HTTP
import JSON

/// Warns of the problems of a directory or a preview server that no link's verdict explains.
struct PreviewWatch {
  private let preview: SitePreview
  /// The pages of a directory that could not be read. If no link leads to one, the report has no row for it.
  private var unreadCount = 0
  private var firstUnread: String?
  /// Where the start URL redirects, if that is the site's real root.
  private var root: ParsedURL?
  /// The first link that seems to lead to the site, but was not checked here.
  private var misspelled: (link: ParsedURL, page: String)?

  init(_ preview: SitePreview) { self.preview = preview }

  mutating func observe(_ result: JSONValue, _ evidence: LinkEvidence) {
    guard let meta = result["meta"], meta["depth"]?.int == 0, let url = result["id"]?.string else { return }
    guard preview.isDirectory else {
      guard url == preview.start.url.text,
        let location = result["value"]?["location"]?.string.flatMap({ ParsedURL($0) })
      else { return }
      if preview.isServedUnderPublicPath(redirectingTo: location) { root = location }
      return
    }
    let isMissing = result["value"]?["status"]?.int == 404
    guard let cause = evidence.obstacle ?? (isMissing ? "a broken symbolic link, or a name that is not UTF-8" : nil),
      meta["referrer"]?.string.flatMap({ CrawlURL($0) }).map(StaticHost.isGenerated) == true
    else { return }
    unreadCount += 1
    firstUnread = firstUnread ?? "\(url) (\(cause))"
  }

  mutating func examine(_ page: String, _ links: LinkEvidence, _ judge: LinkJudge) {
    misspelled = misspelled ?? judge.misspelledLink(in: links).map { ($0, page) }
  }

  /// Whether `warnings` has one with the code `public_url`.
  var doubtsPublicURL: Bool { publicURLProblem != nil }

  var warnings: [Notice] {
    let unread = firstUnread.map { "\(Quantity.counted(unreadCount, "unread path")), such as \($0)" }
    return [
      unread.map { .warning(code: "unread_pages", $0) }, publicURLProblem.map { .warning(code: "public_url", $0) },
    ].compactMap(\.self)
  }

  private var publicURLProblem: String? {
    if let root {
      return "the start URL redirects to \(root), so links under --public-url were looked for in the wrong directory; "
        + "start there"
    }
    guard let (link, page) = misspelled else { return nil }
    let isAtPreview = link.port != nil && link.port == preview.start.url.port
    let fix =
      isAtPreview
      ? "start at \(link.origin)\(preview.start.url.path)"
      : "pass --public-url \(link.origin)\(preview.publicURL?.url.path ?? "/")"
    return "\(page) links to \(link), which looks like this site, but was not checked here; \(fix), correct such "
      + "links, or --exclude them"
  }
}
