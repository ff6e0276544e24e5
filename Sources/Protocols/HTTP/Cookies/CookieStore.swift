package import Clockwork

/// The cookie store of one user agent. It stores the cookies that responses set and builds the `Cookie` header for
/// requests. It implements RFC 6265, plus the later changes that both browsers and libcurl have adopted.
///
/// Its size is limited as in browsers; see `CookieStore+limits.swift`.
package struct CookieStore: Sendable {
  /// The domains that have cookies, sorted by name length and then bytewise.
  var domains: [CookieDomain] = []
  /// The number of cookies in all domains.
  var count = 0
  /// A counter that orders the cookies' creation and access times. It advances whenever a cookie is set or cookies are
  /// selected for a request.
  private var logicalTime: UInt64 = 0
  /// Whether a Secure cookie has ever been stored.
  private var hasSecureCookies = false

  /// A `Cookie` header value that can be reused for any path on `host`. One cached value is enough, because most
  /// requests go to the same host as the previous one.
  private struct CachedField {
    let host: String
    let isSecure: Bool
    let expiresAt: Timestamp
    let field: [UInt8]?
  }

  /// The previous request's header. It is nil if that header depended on the request path, or if a cookie has been set
  /// since.
  private var cachedField: CachedField?

  package init() {}

  package func cookies(at now: Timestamp) -> [StoredCookie] { domains.flatMap { $0.cookies(at: now) } }

  package var byteCount: Int { domains.reduce(0) { $0 + $1.byteCount } }

  // MARK: Storing cookies

  /// Stores the cookies from a response's `Set-Cookie` headers. Cookies that are invalid, or that `origin` may not set,
  /// are ignored.
  ///
  /// - Parameter suffixes: the public suffix list, evaluated only if a cookie has a `Domain` attribute.
  package mutating func storeCookies(
    _ headers: HTTPHeaders, from origin: CookieOrigin, at now: Timestamp, suffixes: @autoclosure () -> PublicSuffixes
  ) {
    let bytes = headers.bytes.span
    for field in headers.fields where field.name.count == 10 && bytes.equals("set-cookie", in: field.name) {
      // A cookie that contains a control character could not be sent in a header.
      guard Octet.areFieldText(bytes, field.value) else { continue }
      let parsed = SetCookieField(bytes, field.value)
      guard let scope = Self.scope(of: headers.bytes[parsed.domain], at: origin, suffixes) else { continue }
      let hasPathAttribute = !parsed.path.isEmpty && bytes[parsed.path.lowerBound] == Octet.slash
      let cookie = StoredCookie(
        name: headers.bytes[parsed.name], value: headers.bytes[parsed.value], domain: scope.domain,
        includesSubdomains: scope.includesSubdomains,
        path: hasPathAttribute ? Array(headers.bytes[parsed.path]) : origin.defaultPath, isSecure: parsed.isSecure,
        isHTTPOnly: parsed.isHTTPOnly, expiresAt: parsed.expiry(at: now))
      guard origin.isSecure || !cookie.isSecure && !shadowsSecureCookie(cookie, now) else { continue }
      set(cookie, at: now)
    }
  }

  /// Stores `cookie`, unless it is invalid. If `cookie` has already expired, the stored cookie that it would replace is
  /// removed instead; this is how a server deletes a cookie.
  package mutating func set(_ cookie: StoredCookie, at now: Timestamp) {
    guard cookie.validationError == nil else { return }
    logicalTime += 1
    cachedField = nil
    let (index, found) = search(cookie.domain.span)
    guard cookie.isUnexpired(at: now) else {
      guard found, domains[index].remove(cookie) else { return }
      if domains[index].entries.isEmpty { domains.remove(at: index) }
      count -= 1
      return
    }
    hasSecureCookies = hasSecureCookies || cookie.isSecure
    if !found { domains.insert(CookieDomain(cookie.domain), at: index) }
    let before = domains[index].entries.count
    domains[index].set(cookie, at: now, logicalTime)
    count += domains[index].entries.count - before
    enforceLimits(at: index, now)
  }

  /// Returns the domain to store a cookie under, and whether its subdomains get the cookie too. Returns nil if `origin`
  /// may not set cookies for that domain.
  ///
  /// - Parameter domain: the cookie's `Domain` attribute, or empty if it has none.
  private static func scope(
    of domain: ArraySlice<UInt8>, at origin: CookieOrigin, _ suffixes: () -> PublicSuffixes
  ) -> (domain: [UInt8], includesSubdomains: Bool)? {
    let host = origin.host.utf8
    guard !domain.isEmpty else { return (Array(host), false) }
    let domain = domain.map(Octet.lowercased)
    guard host.span.domainMatches(domain.span) else { return nil }
    let start = host.count - domain.count
    // A cookie may not be shared with subdomains if the host is an IP address or `domain` is a public suffix, such as
    // `co.uk`. Such a cookie is accepted only if `domain` is the host itself (`start == 0`), and is then host-only.
    let includesSubdomains = !origin.hostIsIPAddress && suffixes().allowsCookies(domainFrom: start, of: host.span)
    return includesSubdomains || start == 0 ? (domain, includesSubdomains) : nil
  }

  /// Returns whether `cookie` would overwrite a Secure cookie, or shadow it by being sent under the same name. An
  /// insecure origin may do neither, because a network attacker could then replace a session cookie.
  private func shadowsSecureCookie(_ cookie: StoredCookie, _ now: Timestamp) -> Bool {
    guard hasSecureCookies else { return false }
    for domain in domains
    where domain.name.span.domainMatches(cookie.domain.span) || cookie.domain.span.domainMatches(domain.name.span) {
      if domain.hasSecureCookie(shadowedBy: cookie, at: now) { return true }
    }
    return false
  }

  // MARK: Building the Cookie header

  /// Returns the value of the `Cookie` header for a request, or nil if no cookie matches.
  package mutating func field(for origin: CookieOrigin, at now: Timestamp) -> [UInt8]? {
    // `origin.isSecure` has to inspect the host name for plain HTTP, so it is skipped if no Secure cookie was ever
    // stored.
    let isSecure = hasSecureCookies && origin.isSecure
    if let cachedField, cachedField.expiresAt > now, cachedField.host == origin.host, cachedField.isSecure == isSecure {
      return cachedField.field
    }
    logicalTime += 1
    var selection = CookieDomain.Selection()
    var matchedDomains = 0
    let host = origin.host.utf8.span
    var start = 0
    // Look up the host and then each of its parent domains.
    while start < host.count {
      let (domain, found) = search(host.extracting(start..<host.count))
      if found {
        matchedDomains += 1
        domains[domain].select(
          for: origin, isHost: start == 0, isSecure: isSecure, at: now, logicalTime, domain, into: &selection)
      }
      while start < host.count, host[start] != Octet.dot { start += 1 }
      start += 1
    }
    if matchedDomains > 1 { selection.sort() }
    let field = joined(selection.cookies)
    cachedField =
      selection.dependsOnPath
      ? nil : CachedField(host: origin.host, isSecure: isSecure, expiresAt: selection.expiresAt, field: field)
    return field
  }

  private func joined(_ cookies: [CookieDomain.Selection.Cookie]) -> [UInt8]? {
    guard !cookies.isEmpty else { return nil }
    var count = 0
    for cookie in cookies { count += cookie.pair.count + 2 }
    var field: [UInt8] = []
    field.reserveCapacity(min(count, Self.maxFieldBytes))
    for cookie in cookies where field.count + cookie.pair.count + 2 <= Self.maxFieldBytes {
      if !field.isEmpty { CookieField.appendSeparator(&field) }
      domains[cookie.domain].append(cookie, to: &field)
    }
    return field
  }

  // MARK: Domains

  /// Finds a domain by binary search. Returns its index, or the insertion index if it is absent.
  private func search(_ name: Span<UInt8>) -> (index: Int, found: Bool) {
    var low = 0
    var high = domains.count
    while low < high {
      let middle = (low + high) / 2
      let order = domains[middle].compare(to: name)
      if order == 0 { return (middle, true) }
      if order < 0 { low = middle + 1 } else { high = middle }
    }
    return (low, false)
  }
}
