package import Clockwork

/// The cookies of one visitor: takes what servers set, and says what a request sends (RFC 6265, with what browsers and
/// libcurl have agreed on since).
///
/// It is bounded as browsers are: see `CookieStore+limits.swift`.
package struct CookieStore: Sendable {
  /// The shortest name first, names of one length by their bytes; none is without cookies.
  var domains: [CookieDomain] = []
  var count = 0
  /// Goes up with each cookie that is set and each request.
  private var moment: UInt64 = 0
  /// Whether there was ever a cookie for TLS only.
  private var hasSecureOnes = false

  /// What the last request was given, where its path did not matter: most requests are like the one before.
  private struct Answer {
    let host: String
    let isSecure: Bool
    let expiresAt: Timestamp
    let field: [UInt8]?
  }

  /// Nil once a cookie was set.
  private var latest: Answer?

  package init() {}

  package func cookies(at now: Timestamp) -> [StoredCookie] { domains.flatMap { $0.cookies(at: now) } }

  package var byteCount: Int { domains.reduce(0) { $0 + $1.byteCount } }

  // MARK: Setting

  /// Takes in what an answer sets.
  ///
  /// - Parameter suffixes: asked for where a cookie names a domain.
  package mutating func take(
    _ headers: HTTPHeaders, from place: CookiePlace, at now: Timestamp, suffixes: @autoclosure () -> PublicSuffixes
  ) {
    let bytes = headers.bytes.span
    for field in headers.fields where field.name.count == 10 && bytes.equals("set-cookie", in: field.name) {
      // With a control character in it, a cookie could not be sent.
      guard Octet.areFieldText(bytes, field.value) else { continue }
      let said = SetCookieField(bytes, field.value)
      guard let scope = Self.scope(of: headers.bytes[said.domain], at: place, suffixes) else { continue }
      let namesPath = !said.path.isEmpty && bytes[said.path.lowerBound] == Octet.slash
      let cookie = StoredCookie(
        name: headers.bytes[said.name], value: headers.bytes[said.value], domain: scope.domain,
        includesSubdomains: scope.includesSubdomains,
        path: namesPath ? Array(headers.bytes[said.path]) : place.defaultPath, isSecure: said.isSecure,
        isHTTPOnly: said.isHTTPOnly, expiresAt: said.expiry(at: now))
      guard place.isSecure || !cookie.isSecure && !standsBeforeSecureOne(cookie, now) else { continue }
      set(cookie, at: now)
    }
  }

  /// Takes a cookie in, or out where it has expired. One with a flaw is left aside.
  package mutating func set(_ cookie: StoredCookie, at now: Timestamp) {
    guard cookie.flaw == nil else { return }
    moment += 1
    latest = nil
    let (place, isThere) = search(cookie.domain.span)
    guard cookie.isAlive(at: now) else {
      guard isThere, domains[place].remove(cookie) else { return }
      if domains[place].entries.isEmpty { domains.remove(at: place) }
      count -= 1
      return
    }
    hasSecureOnes = hasSecureOnes || cookie.isSecure
    if !isThere { domains.insert(CookieDomain(cookie.domain), at: place) }
    let before = domains[place].entries.count
    domains[place].set(cookie, at: now, moment)
    count += domains[place].entries.count - before
    keepLimits(at: place, now)
  }

  /// Which hosts a cookie is for; nil where a server names a domain that is not its own.
  private static func scope(
    of domain: ArraySlice<UInt8>, at place: CookiePlace, _ suffixes: () -> PublicSuffixes
  ) -> (domain: [UInt8], includesSubdomains: Bool)? {
    let host = place.host.utf8
    guard !domain.isEmpty else { return (Array(host), false) }
    let domain = domain.map(Octet.lowercased)
    guard host.span.isIn(domain.span) else { return nil }
    let start = host.count - domain.count
    // Of an address there is no part that would be a domain.
    let isShared = !place.hostIsAddress && suffixes().allow(domainFrom: start, of: host.span)
    return isShared || start == 0 ? (domain, isShared) : nil
  }

  /// What came without TLS may not take the place of a cookie that is for TLS only, nor be sent beside it: whoever sits
  /// on the line could forge a login that way.
  private func standsBeforeSecureOne(_ cookie: StoredCookie, _ now: Timestamp) -> Bool {
    guard hasSecureOnes else { return false }
    for domain in domains
    where domain.name.span.isIn(cookie.domain.span) || cookie.domain.span.isIn(domain.name.span) {
      if domain.hasSecureOne(like: cookie, at: now) { return true }
    }
    return false
  }

  // MARK: Sending

  /// The value of a request's `Cookie` field; nil where it has none.
  package mutating func field(for place: CookiePlace, at now: Timestamp) -> [UInt8]? {
    // Asked only where it matters: over plain HTTP it takes a look at the host.
    let isSecure = hasSecureOnes && place.isSecure
    if let latest, latest.expiresAt > now, latest.host == place.host, latest.isSecure == isSecure {
      return latest.field
    }
    moment += 1
    var choice = CookieDomain.Choice()
    var domainsMet = 0
    let host = place.host.utf8.span
    var start = 0
    while start < host.count {
      let (domain, isThere) = search(host.extracting(start..<host.count))
      if isThere {
        domainsMet += 1
        domains[domain].choose(
          for: place, isHost: start == 0, isSecure: isSecure, at: now, moment, domain, into: &choice)
      }
      while start < host.count, host[start] != Octet.dot { start += 1 }
      start += 1
    }
    if domainsMet > 1 { choice.sort() }
    let field = joined(choice.cookies)
    latest =
      choice.dependsOnPath
      ? nil : Answer(host: place.host, isSecure: isSecure, expiresAt: choice.expiresAt, field: field)
    return field
  }

  private func joined(_ cookies: [CookieDomain.Choice.Cookie]) -> [UInt8]? {
    guard !cookies.isEmpty else { return nil }
    var count = 0
    for cookie in cookies { count += cookie.pair.count + 2 }
    var field: [UInt8] = []
    field.reserveCapacity(min(count, Self.fieldBytes))
    for cookie in cookies where field.count + cookie.pair.count + 2 <= Self.fieldBytes {
      if !field.isEmpty { CookieField.separate(&field) }
      domains[cookie.domain].append(cookie, to: &field)
    }
    return field
  }

  // MARK: Domains

  /// Where the domain is, or would stand.
  private func search(_ name: Span<UInt8>) -> (place: Int, isThere: Bool) {
    var (low, high) = (0, domains.count)
    while low < high {
      let middle = (low + high) / 2
      let order = domains[middle].order(to: name)
      if order == 0 { return (middle, true) }
      if order < 0 { low = middle + 1 } else { high = middle }
    }
    return (low, false)
  }
}
