package import Clockwork

/// The cookie store of one user agent. It stores the cookies that responses set and builds the `Cookie` header for
/// requests. It implements RFC 6265 and the later changes that browsers and libcurl share.
///
/// Its size is limited as in browsers; see `CookieStore+limits.swift`.
package struct CookieStore: Sendable {
  /// The domains that have cookies, sorted by name length and then bytewise.
  var domains: [CookieDomain] = []
  var count = 0
  /// A logical clock that advances whenever a cookie is set or cookies are selected for a request.
  private var moment: UInt64 = 0
  /// Whether a Secure cookie has ever been stored.
  private var hasSecureOnes = false

  /// The `Cookie` header of the previous request, cached if it did not depend on the path. Most requests go to the same
  /// host as the previous one.
  private struct Answer {
    let host: String
    let isSecure: Bool
    let expiresAt: Timestamp
    let field: [UInt8]?
  }

  /// The cached header. Setting a cookie invalidates it.
  private var latest: Answer?

  package init() {}

  package func cookies(at now: Timestamp) -> [StoredCookie] { domains.flatMap { $0.cookies(at: now) } }

  package var byteCount: Int { domains.reduce(0) { $0 + $1.byteCount } }

  // MARK: Storing cookies

  /// Stores the cookies from a response's `Set-Cookie` headers.
  ///
  /// - Parameter suffixes: the public suffix list, evaluated only if a cookie has a `Domain` attribute.
  package mutating func take(
    _ headers: HTTPHeaders, from place: CookiePlace, at now: Timestamp, suffixes: @autoclosure () -> PublicSuffixes
  ) {
    let bytes = headers.bytes.span
    for field in headers.fields where field.name.count == 10 && bytes.equals("set-cookie", in: field.name) {
      // A cookie that contains a control character could not be sent in a header.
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

  /// Stores a cookie or, if it has expired, removes the cookie that it replaces. An invalid cookie is ignored.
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

  /// Returns the hosts that a cookie applies to, given its `Domain` attribute, or nil if the server may not set cookies
  /// for that domain.
  private static func scope(
    of domain: ArraySlice<UInt8>, at place: CookiePlace, _ suffixes: () -> PublicSuffixes
  ) -> (domain: [UInt8], includesSubdomains: Bool)? {
    let host = place.host.utf8
    guard !domain.isEmpty else { return (Array(host), false) }
    let domain = domain.map(Octet.lowercased)
    guard host.span.isIn(domain.span) else { return nil }
    let start = host.count - domain.count
    // An IP address has no parent domain to share cookies with.
    let isShared = !place.hostIsAddress && suffixes().allow(domainFrom: start, of: host.span)
    return isShared || start == 0 ? (domain, isShared) : nil
  }

  /// Returns whether `cookie` would overwrite or shadow a Secure cookie. An insecure origin may do neither, because a
  /// network attacker could forge a login that way.
  private func standsBeforeSecureOne(_ cookie: StoredCookie, _ now: Timestamp) -> Bool {
    guard hasSecureOnes else { return false }
    for domain in domains
    where domain.name.span.isIn(cookie.domain.span) || cookie.domain.span.isIn(domain.name.span) {
      if domain.hasSecureOne(like: cookie, at: now) { return true }
    }
    return false
  }

  // MARK: Building the Cookie header

  /// Returns the value of the `Cookie` header for a request, or nil if no cookie matches.
  package mutating func field(for place: CookiePlace, at now: Timestamp) -> [UInt8]? {
    // Evaluate `place.isSecure` only if it matters, because for plain HTTP it has to inspect the host.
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

  /// Finds a domain by binary search. Returns its index, or the insertion index if it is absent.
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
