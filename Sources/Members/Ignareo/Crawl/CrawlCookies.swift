internal import Crawl
internal import HTTP
internal import Net

/// One task's access to the jar of its crawl.
///
/// The cookies that a site hands out may be a session that nobody has declared, so an action link neither gets nor
/// changes them. A language or currency that a link chooses stays out of the jar, or it would change all later pages.
/// It reaches the pages to which nothing else leads as their `ChoiceMark`.
///
/// Guarded by: its task, as `Page` is.
final class CrawlCookies: CookieSource, @unchecked Sendable {
  enum Role {
    /// The task's choices mark its children.
    case unmarked
    case marked(ChoiceMark)
    /// It neither has nor gives a mark.
    case neutral
  }

  /// What a task sends instead of the jar's cookies of the same names.
  private struct Overrides {
    /// The part of its mark for which the site has offered no other value.
    var mark: ChoiceMark?
    /// Its own choices and the reserved cookies, which win over the mark. Nil until it has one of them.
    var jar: CookieJar?
    /// Of the marked and reserved cookies. A site that repeats them must not get them into the shared jar.
    var names: Set<ArraySlice<UInt8>> = []
  }

  /// Whether the task's own response has set a cookie.
  private(set) var hasReceived = false
  /// Empty unless the task is unmarked.
  private(set) var choicesForChildren: [LocaleChoice] = []
  private let jar: SharedCookieJar
  private let url: CrawlURL
  private let mayAct: Bool
  private let sharesLocale: Bool
  private let role: Role
  private var overrides = Overrides()
  /// Lazy, because the rule is slow and most sites set no cookies.
  private lazy var isWithheld = !mayAct && ActionLink.matches(url)

  /// - Parameter sharesLocale: the user has chosen this URL, and so its language.
  init(_ jar: SharedCookieJar, at url: CrawlURL, mayAct: Bool, sharesLocale: Bool, role: Role) {
    self.jar = jar
    self.url = url
    self.mayAct = mayAct
    self.sharesLocale = sharesLocale
    self.role = role
    guard case .marked(let mark) = role else { return }
    let choices = mark.choices.filter { $0.applies(to: url) }
    overrides.mark = ChoiceMark(choices.filter { !jar.reserved.hasSeveralValues(of: $0.name, at: url.cookieHost) })
    overrides.names = Set(overrides.mark?.choices.map(\.name) ?? [])
  }

  /// Whether a response has set a cookie that this task would send.
  var hasAny: Bool { jar.hasReceived || overrides.jar != nil }

  var isMarked: Bool { if case .marked = role { true } else { false } }

  /// The part of the task's mark for which it has no cookie. A start URL may have put the same one into the jar.
  var missingChoice: ChoiceMark? {
    guard case .marked(let mark) = role else { return nil }
    let names = overrides.names.union(overrides.jar?.cookies.map(\.name) ?? [])
    let missing = mark.choices.filter { $0.applies(to: url) && !names.contains($0.name) }
    guard !missing.isEmpty else { return nil }
    let place = CookieOrigin(url: url.text, host: url.cookieHost, isTLS: url.text.hasPrefix("https:"))
    let sent = String(decoding: jar.cookieHeader(for: place) ?? [], as: UTF8.self).split(separator: "; ")
    return ChoiceMark(missing.filter { !sent.contains($0.pair[...]) })
  }

  /// For a response from the cache, which keeps no `Set-Cookie`.
  func restore(_ earlier: ChoiceMark) {
    guard case .unmarked = role, !sharesLocale, choicesForChildren.isEmpty else { return }
    choicesForChildren = earlier.choices
    for choice in earlier.choices { jar.reserved.recordOffer(of: choice, domain: Array(url.cookieHost.utf8)) }
  }

  // MARK: Reserved cookies

  /// `unlikely` if this task has made a choice of its own, may not use them, or sends them already.
  var reservedNeed: ReservedCookies.Need {
    guard overrides.jar == nil, !isWithheld else { return .unlikely }
    return jar.reserved.need(isMarked: isMarked, sending: overrides.mark)
  }

  /// For a probe of the same URL.
  func withReserved() -> CrawlCookies {
    let probe = CrawlCookies(jar, at: url, mayAct: mayAct, sharesLocale: sharesLocale, role: role)
    probe.addReserved()
    return probe
  }

  func addReserved() {
    overrides.jar = CookieJar()
    for cookie in jar.reserved.cookies {
      overrides.jar?.set(cookie)
      overrides.names.insert(cookie.name)
    }
  }

  /// - Parameter helped: the page opened with the reserved cookies.
  func recordProbe(helped: Bool) { jar.reserved.recordProbe(helped: helped, isMarked: isMarked) }

  // MARK: Requests

  /// For a redirect that the same task follows.
  func continuing(at position: CrawlPosition) -> CrawlCookies {
    let next = CrawlCookies(jar, at: position.url, mayAct: position.mayAct, sharesLocale: sharesLocale, role: role)
    next.overrides = overrides
    next.choicesForChildren = choicesForChildren
    return next
  }

  func storeCookies(_ headers: HTTPHeaders, from place: @autoclosure () -> CookieOrigin) {
    guard headers.contains("set-cookie"), !isWithheld else { return }
    hasReceived = true
    let (locale, shared) = CookieField.partition(headers) { name, value in
      overrides.names.contains(name) || isChoice(name: name, value: value)
    }
    jar.storeCookies(shared, from: place())
    guard !locale.isEmpty else { return }
    overrides.jar = overrides.jar ?? CookieJar()
    overrides.jar?.storeCookies(locale, from: place())
    jar.reserved.take(locale, from: place())
    if case .unmarked = role { recordChoices(in: locale, from: place()) }
  }

  func cookieHeader(for place: @autoclosure () -> CookieOrigin) -> [UInt8]? {
    var field = jar.cookieHeader(for: place())
    if let mark = overrides.mark { field = CookieField.value(Array(mark.header.utf8), jar: field) }
    if let locale = overrides.jar?.cookieHeader(for: place()) { field = CookieField.value(locale, jar: field) }
    return field.flatMap { isWithheld ? nil : $0 }
  }

  private func isChoice(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) -> Bool {
    !sharesLocale && LocaleChoice.isMade(by: url, name: name, value: value)
  }

  private func recordChoices(in headers: HTTPHeaders, from place: CookieOrigin) {
    // A jar drops the cookies that have expired, or that are for another domain.
    let accepted = CookieJar()
    accepted.storeCookies(headers, from: place)
    for cookie in accepted.cookies where isChoice(name: cookie.name, value: cookie.value) {
      guard let choice = LocaleChoice(name: cookie.name, value: cookie.value, path: cookie.path[...]) else { continue }
      jar.reserved.recordOffer(of: choice, domain: cookie.domain)
      choicesForChildren.removeAll { $0.name == choice.name }
      choicesForChildren.append(choice)
    }
  }
}

extension CrawlURL {
  /// As in `CookieOrigin`.
  fileprivate var cookieHost: String { ParsedURL(text)?.host.filter { !"[]".contains($0) } ?? "" }
}
