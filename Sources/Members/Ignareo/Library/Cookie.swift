internal import Clockwork
internal import HTTP
internal import Net

/// An HTTP cookie, as a `Session` stores it (RFC 6265, section 5.3).
///
/// Cookies are `Codable`, so a task can pass them to a later task in its arguments or its result.
///
/// ```swift
/// let other = context.session()
/// try other.setCookies(session.cookies)
/// try other.setCookies([Cookie("theme", "dark", domain: "shop.example")])
/// ```
public struct Cookie: Sendable, Hashable, Codable {
  /// The name of the cookie. It must not be empty or contain `=`.
  public var name: String
  /// The value of the cookie, which is sent without any further encoding.
  public var value: String
  /// The host to which the cookie is sent, without a leading dot.
  public var domain: String
  /// Whether the cookie is also sent to all subdomains of `domain`.
  public var includesSubdomains: Bool
  /// The URL path at and below which the cookie is sent. It must start with `/`.
  public var path: String
  /// Whether the cookie is sent only over TLS (the `Secure` attribute).
  public var isSecure: Bool
  /// Whether the cookie has the `HttpOnly` attribute, which hides it from scripts in a browser. The attribute does not
  /// affect how a `Session` sends the cookie.
  public var isHTTPOnly: Bool
  /// The expiry time in seconds since the Unix epoch, or `nil` if the cookie lasts as long as its session.
  ///
  /// Setting a cookie whose expiry time has passed deletes the matching cookie from the session.
  public var expiresAtUnixSeconds: Int?

  /// Creates a cookie.
  ///
  /// By default, the cookie applies to every path of exactly one host, is sent with or without TLS, and lasts as long
  /// as its session. The values are validated later, by `Session.setCookies(_:)`.
  public init(
    _ name: String, _ value: String, domain: String, includesSubdomains: Bool = false, path: String = "/",
    isSecure: Bool = false, isHTTPOnly: Bool = false, expiresAtUnixSeconds: Int? = nil
  ) {
    self.name = name
    self.value = value
    self.domain = domain
    self.includesSubdomains = includesSubdomains
    self.path = path
    self.isSecure = isSecure
    self.isHTTPOnly = isHTTPOnly
    self.expiresAtUnixSeconds = expiresAtUnixSeconds
  }
}

// MARK: Conversion to and from StoredCookie

/// Converts between the public `Cookie` and `StoredCookie`, the representation in a session's cookie jar.
extension Cookie {
  /// Returns nil for a cookie without a name. The session still sends such a cookie, but does not expose it.
  init?(_ cookie: StoredCookie) {
    func text(_ bytes: some Collection<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
    guard !cookie.name.isEmpty else { return nil }
    self.init(
      text(cookie.name), text(cookie.value), domain: text(cookie.domain),
      includesSubdomains: cookie.includesSubdomains, path: text(cookie.path), isSecure: cookie.isSecure,
      isHTTPOnly: cookie.isHTTPOnly, expiresAtUnixSeconds: cookie.expiresAt.map { Int($0.milliseconds / 1000) })
  }

  /// Validates this cookie and converts it for the cookie jar.
  ///
  /// - Throws: `badArguments` if the name, value, domain or path is invalid.
  func stored() throws(TaskFailure) -> StoredCookie {
    for (field, text) in [("name", name), ("value", value), ("domain", domain), ("path", path)] {
      guard text.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7f && $0 != UInt8(ascii: ";") }) else {
        throw validationFailure("its \(field) contains a control character or a semicolon")
      }
    }
    guard !name.isEmpty, !name.contains("=") else { throw validationFailure("its name is empty or contains '='") }
    guard let host = Self.normalizedHost(domain) else {
      throw validationFailure("its domain '\(domain)' is not a valid host")
    }
    guard path.hasPrefix("/") else { throw validationFailure("its path '\(path)' does not start with '/'") }
    // Clamps to about 35 million years on either side of the epoch, so that the milliseconds fit in an `Int64`.
    let expiryMilliseconds = expiresAtUnixSeconds.map { Int64(min(max($0, -1 << 50), 1 << 50)) * 1000 }
    return StoredCookie(
      name: name.utf8, value: value.utf8, domain: host.utf8, includesSubdomains: includesSubdomains,
      path: Array(path.utf8), isSecure: isSecure, isHTTPOnly: isHTTPOnly,
      expiresAt: expiryMilliseconds.map(Timestamp.init))
  }

  /// Returns the host in the form that requests use, or nil if the domain is invalid. An internationalized name is
  /// converted to ASCII (Punycode).
  private static func normalizedHost(_ domain: String) -> String? {
    if domain.utf8.contains(UInt8(ascii: ":")) { return Authority("[\(domain)]:0")?.host }
    guard !domain.isEmpty, !domain.hasPrefix("."), !domain.contains(where: { " /@".contains($0) }) else { return nil }
    if domain.utf8.allSatisfy({ $0 < 0x80 }) { return domain }
    return (try? WebURL("http://\(domain)/")).flatMap { Authority($0.authority)?.host }
  }

  func validationFailure(_ reason: String) -> TaskFailure {
    TaskFailure(.badArguments, "the cookie '\(name)' for '\(domain)' cannot be set: \(reason)")
  }
}
