internal import Crawl
internal import HTTP
internal import Net

/// One task's access to the jar of its crawl.
///
/// The cookies that a site hands out may be a session that nobody has declared, so an action link neither gets nor
/// changes them.
///
/// Guarded by: its task, as `Page` is.
final class CrawlCookies: CookieSource, @unchecked Sendable {
  /// Whether the task's own response has set a cookie.
  private(set) var hasReceived = false
  let jar: SharedCookieJar
  private let guardedURL: CrawlURL?
  /// Lazy, because the rule is slow and most sites set no cookies.
  private lazy var isWithheld = guardedURL.map { ActionLink.matches($0) } ?? false

  /// - Parameter guardedURL: the task's URL; nil if the user has chosen to request it with cookies.
  init(_ jar: SharedCookieJar, guardedURL: CrawlURL?) { (self.jar, self.guardedURL) = (jar, guardedURL) }

  func take(_ headers: HTTPHeaders, from place: @autoclosure () -> CookiePlace) {
    guard headers.contains("set-cookie"), !isWithheld else { return }
    hasReceived = true
    jar.take(headers, from: place())
  }

  func field(for place: @autoclosure () -> CookiePlace) -> [UInt8]? {
    jar.field(for: place()).flatMap { isWithheld ? nil : $0 }
  }
}
