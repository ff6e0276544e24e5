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

  var warnings: [Notice] {
    if let firstUnread {
      return [.warning(code: "unread_pages", "\(Quantity.counted(unreadCount, "unread path")), such as \(firstUnread)")]
    }
    guard let root else { return [] }
    let cause = "the start URL redirects to \(root), so links under --public-url were looked for in the wrong directory"
    return [.warning(code: "public_url", "\(cause); start there")]
  }
}
