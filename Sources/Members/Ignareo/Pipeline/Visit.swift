internal import Crawl
internal import Net

/// The state that a request shares with the others of its flow, crawl or listing, as a browser tab would.
final class Visit: Sendable {
  /// Both take a 404 for a success: a dead link, or the end.
  enum Traversal {
    /// Without pages for a request that gets no cookies.
    case crawl(OpenedPages?)
    /// The URL is nil unless requesting it again is harmless, which it is not for a cursor.
    case listing(firstPage: String?)
  }

  let cookies: any CookieSource
  let refill: CookieLayer.Refill?
  /// The URL of the page that linked to the request.
  let referrer: String?
  /// The caller judges a redirect to a login page: a flow may follow it in order to log in.
  let acceptsLoginPage: Bool
  /// A flow may need the value of a `Set-Cookie` header, and chooses itself what its result shows.
  let readsCookies: Bool
  let traversal: Traversal?
  /// Set if the request checks a link to another site.
  let otherSite: (origin: String, crawl: CrawlPlan)?

  init(
    cookies: any CookieSource, refill: CookieLayer.Refill? = nil, referrer: String? = nil,
    acceptsLoginPage: Bool = false, readsCookies: Bool = false, traversal: Traversal? = nil,
    otherSite: (origin: String, crawl: CrawlPlan)? = nil
  ) {
    self.otherSite = otherSite
    self.traversal = traversal
    (self.cookies, self.refill, self.referrer) = (cookies, refill, referrer)
    (self.acceptsLoginPage, self.readsCookies) = (acceptsLoginPage, readsCookies)
  }
}
