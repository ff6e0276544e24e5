internal import Crawl
internal import Net

/// The state that a request shares with the other requests of the same flow (multi-request task), crawl or paginated
/// listing, as the requests of a browser tab would.
final class Visit: Sendable {
  /// The kind of traversal that the request belongs to. Both kinds treat a 404 as a success: it is a dead link in a
  /// crawl, and the end of a listing. The associated pages can be requested again to check whether a 404 means that the
  /// login has expired.
  enum Traversal {
    /// The pages are nil for a request that is sent without the crawl's cookies.
    case crawl(OpenedPages?)
    /// `firstPage` is nil unless that URL is safe to request again. A URL with a cursor is not.
    case listing(firstPage: String?)
  }

  let cookies: any CookieSource
  /// The start URLs to request again if this node's cookie jar lacks their cookies.
  let refill: CookieLayer.Refill?
  /// The URL of the page that linked to the request.
  let referrer: String?
  /// Whether the caller handles a redirect to a login page itself. A flow may follow such a redirect in order to log
  /// in.
  let acceptsLoginPage: Bool
  /// Whether `Set-Cookie` values are left unredacted in the response. A flow may need them, and it controls what its
  /// result includes.
  let readsCookies: Bool
  let traversal: Traversal?
  /// Set if the request checks a link to another site. It holds that site's URL origin and the settings of the crawl
  /// that found the link.
  let otherSite: (origin: String, crawl: CrawlPlan)?

  init(
    cookies: any CookieSource, refill: CookieLayer.Refill? = nil, referrer: String? = nil,
    acceptsLoginPage: Bool = false, readsCookies: Bool = false, traversal: Traversal? = nil,
    otherSite: (origin: String, crawl: CrawlPlan)? = nil
  ) {
    self.otherSite = otherSite
    self.traversal = traversal
    self.cookies = cookies
    self.refill = refill
    self.referrer = referrer
    self.acceptsLoginPage = acceptsLoginPage
    self.readsCookies = readsCookies
  }
}
