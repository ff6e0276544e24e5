internal import Crawl
internal import HTTP
internal import Net

/// One task's view of its crawl's shared cookie jar.
///
/// An action link probably changes something, as a logout does. It neither sends nor stores cookies, because the site's
/// cookies may hold a session that the user did not declare.
///
/// A choice is a language or currency cookie that a link such as `?lang=fr` sets. It stays out of the shared jar, where
/// it would change all later pages. It is used in two other ways instead:
/// - As a mark (`ChoiceMark`): tasks for pages that are reachable only through that link inherit and send the cookie.
/// - As a reserved cookie: if a page does not load, a probe (a second request) retries it with these cookies.
///
/// Guarded by: the task that owns this object, like `Page`.
final class CrawlCookies: CookieSource, @unchecked Sendable {
  enum Role {
    /// The task has no mark. The choices that it receives become the mark of its child tasks.
    case unmarked
    /// The task inherited a mark, and sends its cookies.
    case marked(ChoiceMark)
    /// The task has no mark, and gives none to its child tasks.
    case neutral
  }

  /// The cookies that a task sends instead of the shared jar's cookies of the same names.
  private struct Overrides {
    /// The cookies of the task's mark for which the site has set no other value.
    var mark: ChoiceMark?
    /// The task's own choices and the reserved cookies, which take precedence over the mark. Nil until the task has
    /// such a cookie.
    var jar: CookieJar?
    /// The names of the marked and reserved cookies. If the site sets them again, they must stay out of the shared jar.
    var names: Set<ArraySlice<UInt8>> = []
  }

  /// Whether the task's own response has set a cookie.
  private(set) var hasReceived = false
  /// The choices that become the mark of the task's children. Empty unless the task is unmarked.
  private(set) var choicesForChildren: [LocaleChoice] = []
  private let jar: SharedCookieJar
  private let url: CrawlURL
  /// Whether the request may use cookies even if its URL is an action link.
  private let allowsActionCookies: Bool
  private let sharesLocale: Bool
  private let role: Role
  private var overrides = Overrides()
  /// Whether cookies are withheld because the URL is an action link. Lazy, because the check is slow and most sites set
  /// no cookies.
  private lazy var isWithheld = !allowsActionCookies && ActionLink.matches(url)

  /// - Parameter sharesLocale: whether locale cookies go into the shared jar, because the user chose this URL and
  ///   therefore its language.
  init(_ jar: SharedCookieJar, at url: CrawlURL, allowsActionCookies: Bool, sharesLocale: Bool, role: Role) {
    self.jar = jar
    self.url = url
    self.allowsActionCookies = allowsActionCookies
    self.sharesLocale = sharesLocale
    self.role = role
    guard case .marked(let mark) = role else { return }
    let choices = mark.choices.filter { $0.applies(to: url) }
    // A cookie for which the site has set several values is not sent, because the right value is unknown.
    overrides.mark = ChoiceMark(choices.filter { !jar.reserved.hasSeveralValues(of: $0.name, at: url.cookieHost) })
    overrides.names = Set(overrides.mark?.choices.map(\.name) ?? [])
  }

  /// Whether a response has set a cookie that this task would send.
  var hasAny: Bool { jar.hasReceived || overrides.jar != nil }

  var isMarked: Bool { if case .marked = role { true } else { false } }

  /// The choices in the task's mark for which it sends no cookie. A choice is not missing if a start URL put the same
  /// cookie into the shared jar.
  var missingChoice: ChoiceMark? {
    guard case .marked(let mark) = role else { return nil }
    let names = overrides.names.union(overrides.jar?.cookies.map(\.name) ?? [])
    let missing = mark.choices.filter { $0.applies(to: url) && !names.contains($0.name) }
    guard !missing.isEmpty else { return nil }
    let origin = CookieOrigin(url: url.text, host: url.cookieHost, isTLS: url.text.hasPrefix("https:"))
    let sent = String(decoding: jar.cookieHeader(for: origin) ?? [], as: UTF8.self).split(separator: "; ")
    return ChoiceMark(missing.filter { !sent.contains($0.pair[...]) })
  }

  /// Restores the choices that were stored with a cached response, because the cache keeps no `Set-Cookie` header.
  func restore(_ stored: ChoiceMark) {
    guard case .unmarked = role, !sharesLocale, choicesForChildren.isEmpty else { return }
    choicesForChildren = stored.choices
    for choice in stored.choices { jar.reserved.recordValue(of: choice, domain: Array(url.cookieHost.utf8)) }
  }

  // MARK: Reserved cookies

  /// How likely this task is to need the reserved cookies. It is `unlikely` if the task has made its own choice, must
  /// not send cookies, or already sends the reserved cookies.
  var reservedNeed: ReservedCookies.Need {
    guard overrides.jar == nil, !isWithheld else { return .unlikely }
    return jar.reserved.need(isMarked: isMarked, sending: overrides.mark)
  }

  /// Returns a view that also sends the reserved cookies, for a probe of the same URL.
  func withReserved() -> CrawlCookies {
    let probe = CrawlCookies(
      jar, at: url, allowsActionCookies: allowsActionCookies, sharesLocale: sharesLocale, role: role)
    probe.addReserved()
    return probe
  }

  /// Makes this task send the reserved cookies, in place of any choices of its own.
  func addReserved() {
    overrides.jar = CookieJar()
    for cookie in jar.reserved.cookies {
      overrides.jar?.set(cookie)
      overrides.names.insert(cookie.name)
    }
  }

  /// Records a probe's result, from which `reservedNeed` is estimated for later tasks.
  ///
  /// - Parameter helped: whether the page loaded with the reserved cookies.
  func recordProbe(helped: Bool) { jar.reserved.recordProbe(helped: helped, isMarked: isMarked) }

  // MARK: Requests

  /// Returns the view for the target of a redirect that the same task follows.
  func continuing(at position: CrawlPosition) -> CrawlCookies {
    let next = CrawlCookies(
      jar, at: position.url, allowsActionCookies: position.allowsActionCookies, sharesLocale: sharesLocale, role: role)
    next.overrides = overrides
    next.choicesForChildren = choicesForChildren
    return next
  }

  /// Stores a response's cookies. Choices and cookies that this task overrides go to `overrides` and the reserved
  /// cookies. All others go to the shared jar.
  func storeCookies(_ headers: HTTPHeaders, from origin: @autoclosure () -> CookieOrigin) {
    guard headers.contains("set-cookie"), !isWithheld else { return }
    hasReceived = true
    let (locale, shared) = CookieField.partition(headers) { name, value in
      overrides.names.contains(name) || isChoice(name: name, value: value)
    }
    jar.storeCookies(shared, from: origin())
    guard !locale.isEmpty else { return }
    overrides.jar = overrides.jar ?? CookieJar()
    overrides.jar?.storeCookies(locale, from: origin())
    jar.reserved.storeCookies(locale, from: origin())
    if case .unmarked = role { recordChoices(in: locale, from: origin()) }
  }

  func cookieHeader(for origin: @autoclosure () -> CookieOrigin) -> [UInt8]? {
    var header = jar.cookieHeader(for: origin())
    if let mark = overrides.mark { header = CookieField.value(Array(mark.header.utf8), jar: header) }
    if let locale = overrides.jar?.cookieHeader(for: origin()) { header = CookieField.value(locale, jar: header) }
    return header.flatMap { isWithheld ? nil : $0 }
  }

  private func isChoice(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) -> Bool {
    !sharesLocale && LocaleChoice.isMade(by: url, name: name, value: value)
  }

  /// Adds the choices that `headers` set to `choicesForChildren`, and records their values with the reserved cookies.
  private func recordChoices(in headers: HTTPHeaders, from origin: CookieOrigin) {
    // A temporary jar filters out cookies that have expired or belong to another domain.
    let accepted = CookieJar()
    accepted.storeCookies(headers, from: origin)
    for cookie in accepted.cookies where isChoice(name: cookie.name, value: cookie.value) {
      guard let choice = LocaleChoice(name: cookie.name, value: cookie.value, path: cookie.path[...]) else { continue }
      jar.reserved.recordValue(of: choice, domain: cookie.domain)
      choicesForChildren.removeAll { $0.name == choice.name }
      choicesForChildren.append(choice)
    }
  }
}

extension CrawlURL {
  /// The host as `CookieOrigin` expects it, without IPv6 brackets.
  fileprivate var cookieHost: String { ParsedURL(text)?.host.filter { !"[]".contains($0) } ?? "" }
}
