package import Clockwork

/// A cookie with all that decides where it goes, and until when (RFC 6265, section 5.3).
package struct StoredCookie: Sendable, Equatable {
  /// As it is sent: `name=value`, or the value alone of one that has no name.
  let pair: [UInt8]
  let nameCount: Int
  /// In lower case, without a dot in front.
  package let domain: [UInt8]
  /// Whether the hosts below the domain get it, too.
  package let includesSubdomains: Bool
  package let path: [UInt8]
  package let isSecure: Bool
  package let isHTTPOnly: Bool
  /// Nil: it ends with its jar.
  package let expiresAt: Timestamp?

  package var name: ArraySlice<UInt8> { pair[..<nameCount] }
  package var value: ArraySlice<UInt8> { nameCount == 0 ? pair[...] : pair[(nameCount + 1)...] }

  /// Why no browser would keep it, for people; nil where nothing speaks against it.
  package var flaw: String? {
    if pair.isEmpty { return "it has neither a name nor a value" }
    if name.contains(Octet.tab) { return "its name contains a tab" }
    if pair.count > Self.pairBytes { return "its name and value are longer than 4,096 bytes together" }
    if path.count > Self.pathBytes { return "its path is longer than 8,192 bytes" }
    // A cookie without a name must not pass for one with such a name.
    let (secure, host) = (begins(with: "__secure-"), begins(with: "__host-"))
    guard secure || host else { return nil }
    if nameCount == 0 { return "it has no name, and its value could be mistaken for one" }
    if !isSecure { return "its name prefix requires a Secure cookie" }
    if host, includesSubdomains || path != [Octet.slash] {
      return "its name prefix requires a host-only cookie with the path '/'"
    }
    return nil
  }

  package func isAlive(at now: Timestamp) -> Bool { expiresAt.map { $0 > now } ?? true }

  /// Of the name, the sign between and the value.
  private static let pairBytes = 4096 + 1
  /// No server takes a URL that is longer.
  private static let pathBytes = 8192

  /// Letters' case aside: servers might not mind it.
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
      pair: pair, nameCount: name.count, domain: domain.map(Octet.lowercased), includesSubdomains: includesSubdomains,
      path: path, isSecure: isSecure, isHTTPOnly: isHTTPOnly, expiresAt: expiresAt)
  }
}
