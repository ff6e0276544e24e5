internal import Crawl
internal import HTTP
internal import Net

/// One task's access to the jar of its crawl.
///
/// The cookies that a site hands out may be a session that nobody has declared, so an action link neither gets nor
/// changes them. A language or currency that a link chooses stays in its task, or it would change all later pages.
///
/// Guarded by: its task, as `Page` is.
final class CrawlCookies: CookieSource, @unchecked Sendable {
  /// Whether the task's own response has set a cookie.
  private(set) var hasReceived = false
  private let jar: SharedCookieJar
  private let url: CrawlURL
  private let mayAct: Bool
  private let sharesLocale: Bool
  /// Nil until a `LocaleChoice` is made.
  private var localeJar: CookieJar?
  /// Of the reserved cookies that it sends. A site that repeats them must not get them into the shared jar.
  private var reservedNames: Set<ArraySlice<UInt8>> = []
  /// Lazy, because the rule is slow and most sites set no cookies.
  private lazy var isWithheld = !mayAct && ActionLink.matches(url)

  /// - Parameter sharesLocale: the user has chosen this URL, and so its language.
  init(_ jar: SharedCookieJar, at url: CrawlURL, mayAct: Bool, sharesLocale: Bool) {
    self.jar = jar
    self.url = url
    self.mayAct = mayAct
    self.sharesLocale = sharesLocale
  }

  /// Whether a response has set a cookie that this task would send.
  var hasAny: Bool { jar.hasReceived || localeJar != nil }

  /// Nil if this task has made a choice of its own, or may not use them.
  var reserved: ReservedCookies? { localeJar == nil && !isWithheld ? jar.reserved : nil }

  /// For another request of the same URL.
  func adding(_ reserved: [StoredCookie]) -> CrawlCookies {
    let next = CrawlCookies(jar, at: url, mayAct: mayAct, sharesLocale: sharesLocale)
    next.localeJar = CookieJar()
    for cookie in reserved {
      next.localeJar?.set(cookie)
      next.reservedNames.insert(cookie.name)
    }
    return next
  }

  /// For a redirect that the same task follows.
  func continuing(at position: CrawlPosition) -> CrawlCookies {
    let next = CrawlCookies(jar, at: position.url, mayAct: position.mayAct, sharesLocale: sharesLocale)
    next.localeJar = localeJar
    return next
  }

  func take(_ headers: HTTPHeaders, from place: @autoclosure () -> CookiePlace) {
    guard headers.contains("set-cookie"), !isWithheld else { return }
    hasReceived = true
    let (locale, shared) = CookieField.partition(headers) { name, value in
      reservedNames.contains(name) || !sharesLocale && LocaleChoice.isMade(by: url, name: name, value: value)
    }
    jar.take(shared, from: place())
    guard !locale.isEmpty else { return }
    localeJar = localeJar ?? CookieJar()
    localeJar?.take(locale, from: place())
    jar.reserved.take(locale, from: place())
  }

  func field(for place: @autoclosure () -> CookiePlace) -> [UInt8]? {
    var field = jar.field(for: place())
    if let locale = localeJar?.field(for: place()) { field = CookieField.value(locale, jar: field) }
    return field.flatMap { isWithheld ? nil : $0 }
  }
}
