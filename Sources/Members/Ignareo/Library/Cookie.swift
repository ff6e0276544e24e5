internal import Clockwork
internal import HTTP
internal import Net

/// A cookie as a session holds it (RFC 6265, section 5.3).
///
///     try other.setCookies(session.cookies)         // one visitor in two sessions
///     let kept = try AnyJSON(encoding: session.cookies)    // and in a later task
public struct Cookie: Sendable, Hashable, Codable {
  public var name: String
  public var value: String
  /// The host that it is sent to, without a leading dot.
  public var domain: String
  /// Whether it is sent to every host below that one, too.
  public var includesSubdomains: Bool
  /// What the path of a URL must begin with.
  public var path: String
  /// Whether it is sent over TLS only.
  public var isSecure: Bool
  /// Whether scripts of a page are not to see it. A session sends it like any other.
  public var isHTTPOnly: Bool
  /// Nil: it ends with its session. One in the past takes the cookie out.
  public var expiresAtUnixSeconds: Int?

  public init(
    _ name: String, _ value: String, domain: String, includesSubdomains: Bool = false, path: String = "/",
    isSecure: Bool = false, isHTTPOnly: Bool = false, expiresAtUnixSeconds: Int? = nil
  ) {
    (self.name, self.value, self.domain, self.includesSubdomains) = (name, value, domain, includesSubdomains)
    (self.path, self.isSecure, self.isHTTPOnly) = (path, isSecure, isHTTPOnly)
    self.expiresAtUnixSeconds = expiresAtUnixSeconds
  }
}

// MARK: As a jar keeps it

extension Cookie {
  /// Nil for one without a name, which goes out with its session and stands for nothing elsewhere.
  init?(_ cookie: StoredCookie) {
    func text(_ bytes: some Collection<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
    guard !cookie.name.isEmpty else { return nil }
    self.init(
      text(cookie.name), text(cookie.value), domain: text(cookie.domain),
      includesSubdomains: cookie.includesSubdomains, path: text(cookie.path), isSecure: cookie.isSecure,
      isHTTPOnly: cookie.isHTTPOnly, expiresAtUnixSeconds: cookie.expiresAt.map { Int($0.milliseconds / 1000) })
  }

  /// - Throws: `badArguments` for what no cookie can be.
  func stored() throws(TaskFailure) -> StoredCookie {
    for (what, text) in [("name", name), ("value", value), ("domain", domain), ("path", path)] {
      guard text.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7f && $0 != UInt8(ascii: ";") }) else {
        throw refused("its \(what) contains a control character or a semicolon")
      }
    }
    guard !name.isEmpty, !name.contains("=") else { throw refused("its name is empty or contains '='") }
    guard let host = Self.host(domain) else { throw refused("its domain '\(domain)' is not a valid host") }
    guard path.hasPrefix("/") else { throw refused("its path '\(path)' does not start with '/'") }
    // Beyond thirty million years there is no telling apart, and milliseconds still fit.
    let end = expiresAtUnixSeconds.map { Int64(min(max($0, -1 << 50), 1 << 50)) * 1000 }
    return StoredCookie(
      name: name.utf8, value: value.utf8, domain: host.utf8, includesSubdomains: includesSubdomains,
      path: Array(path.utf8), isSecure: isSecure, isHTTPOnly: isHTTPOnly,
      expiresAt: end.map(Timestamp.init))
  }

  /// As it is dialled: an international name in its ASCII form.
  private static func host(_ domain: String) -> String? {
    if domain.utf8.contains(UInt8(ascii: ":")) { return Authority("[\(domain)]:0")?.host }
    guard !domain.isEmpty, !domain.hasPrefix("."), !domain.contains(where: { " /@".contains($0) }) else { return nil }
    if domain.utf8.allSatisfy({ $0 < 0x80 }) { return domain }
    return (try? WebURL("http://\(domain)/")).flatMap { Authority($0.authority)?.host }
  }

  func refused(_ why: String) -> TaskFailure {
    TaskFailure(.badArguments, "the cookie '\(name)' for '\(domain)' cannot be set: \(why)")
  }
}
