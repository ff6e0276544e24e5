package import Clockwork

/// A cookie with the attributes that determine where it is sent and when it expires (RFC 6265, section 5.3).
package struct StoredCookie: Sendable, Equatable {
  /// The cookie as it is sent: `name=value`, or only the value if it has no name.
  let pair: [UInt8]
  let nameLength: Int
  /// The domain, in lowercase and without a leading dot.
  package let domain: [UInt8]
  /// Whether the cookie is also sent to subdomains. It is false for a host-only cookie.
  package let includesSubdomains: Bool
  package let path: [UInt8]
  package let isSecure: Bool
  package let isHTTPOnly: Bool
  /// The expiry time, or nil for a session cookie.
  package let expiresAt: Timestamp?

  package var name: ArraySlice<UInt8> { pair[..<nameLength] }
  package var value: ArraySlice<UInt8> { nameLength == 0 ? pair[...] : pair[(nameLength + 1)...] }

  /// A human-readable reason why browsers would reject the cookie, or nil if it is valid.
  package var validationError: String? {
    if pair.isEmpty { return "it has neither a name nor a value" }
    if name.contains(Octet.tab) { return "its name contains a tab" }
    if pair.count > Self.maxPairBytes { return "its name and value are longer than 4,096 bytes together" }
    if path.count > Self.maxPathBytes { return "its path is longer than 8,192 bytes" }
    // The name prefixes `__Secure-` and `__Host-` assure a server that the cookie was set securely (RFC 6265bis). The
    // check uses `pair` instead of `name`, because a nameless cookie with the value `__Host-a=b` is sent exactly like a
    // cookie named `__Host-a`.
    let secure = begins(with: "__secure-")
    let host = begins(with: "__host-")
    guard secure || host else { return nil }
    if nameLength == 0 { return "it has no name, and its value could be mistaken for one" }
    if !isSecure { return "its name prefix requires a Secure cookie" }
    if host, includesSubdomains || path != [Octet.slash] {
      return "its name prefix requires a host-only cookie with the path '/'"
    }
    return nil
  }

  package func isUnexpired(at now: Timestamp) -> Bool { expiresAt.map { $0 > now } ?? true }

  /// The maximum length of `pair`: 4,096 bytes for the name and value together, plus the equals sign.
  private static let maxPairBytes = 4096 + 1
  /// The maximum length of `path`. Servers typically reject longer URLs, so a longer path would be of no use.
  private static let maxPathBytes = 8192

  /// Returns whether the pair starts with `prefix`. The comparison is case-insensitive, because a server may ignore the
  /// case of cookie names.
  private func begins(with prefix: StaticString) -> Bool {
    pair.count >= prefix.utf8CodeUnitCount && pair.span.equals(prefix, in: 0..<prefix.utf8CodeUnitCount)
  }
}

extension StoredCookie {
  package init(
    name: some Collection<UInt8>, value: some Collection<UInt8>, domain: some Collection<UInt8>,
    includesSubdomains: Bool, path: [UInt8], isSecure: Bool, isHTTPOnly: Bool, expiresAt: Timestamp?
  ) {
    var pair: [UInt8] = []
    pair.reserveCapacity(name.count + 1 + value.count)
    pair += name
    if !name.isEmpty { pair.append(Octet.equals) }
    pair += value
    self.init(
      pair: pair, nameLength: name.count, domain: domain.map(Octet.lowercased), includesSubdomains: includesSubdomains,
      path: path, isSecure: isSecure, isHTTPOnly: isHTTPOnly, expiresAt: expiresAt)
  }
}
