import COpenSSL

/// The cluster member names that a certificate is valid for.
///
/// The `ignareo certs` command stores the member name in a subject alternative name (SAN) of type URI, such as
/// `ignareo:member:node-1` or `ignareo:member:node-*`. It uses a URI because a member name need not be a valid host
/// name.
///
/// Certificates from other CAs usually have no such URI. Their DNS and IP SANs then serve as the member names. If those
/// are missing too, the subject's common name is used.
package struct CertifiedNames: Sendable, Equatable {
  static let uriPrefix = "ignareo:member:"

  /// The names from the certificate. The first `*` in a name matches any sequence of characters; any further `*` is
  /// literal.
  package let patterns: [String]

  package init(patterns: [String]) { self.patterns = patterns }

  init(of certificate: OpaquePointer?) {
    let names = TLSPeerName.alternativeNames(in: certificate)
    let members = names.uris.filter { $0.hasPrefix(Self.uriPrefix) }.map {
      Self.percentDecoded($0.dropFirst(Self.uriPrefix.count))
    }
    if !members.isEmpty {
      patterns = members
    } else {
      patterns = names.hosts.isEmpty ? [TLSPeerName.commonName(of: certificate)].compactMap(\.self) : names.hosts
    }
  }

  package func covers(_ name: String) -> Bool { patterns.contains { Self.matches(name, $0) } }

  /// The first five names, for error messages and logs.
  package var text: String { patterns.isEmpty ? "nobody" : patterns.prefix(5).joined(separator: ", ") }

  private static func matches(_ name: String, _ pattern: String) -> Bool {
    guard let star = pattern.firstIndex(of: "*") else { return name == pattern }
    let start = pattern[..<star]
    let end = pattern[pattern.index(after: star)...]
    return name.count >= start.count + end.count && name.hasPrefix(start) && name.hasSuffix(end)
  }

  /// Returns an error unless the certificate is valid for `member`.
  static func mismatch(of certificate: OpaquePointer?, for member: String) -> TLSFailure? {
    let names = CertifiedNames(of: certificate)
    guard !names.covers(member) else { return nil }
    return TLSFailure(
      .certificate(X509_V_ERR_HOSTNAME_MISMATCH), "its certificate is for \(names.text), not for the member \(member)")
  }

  // MARK: URI encoding

  /// Returns the URI SAN for a name pattern. The pattern is percent-encoded, because a comma would start another SAN in
  /// OpenSSL's extension syntax.
  static func uri(of pattern: String) -> String {
    uriPrefix
      + pattern.utf8.map { byte in
        isUnescaped(byte) ? String(UnicodeScalar(byte)) : "%" + (byte < 16 ? "0" : "") + String(byte, radix: 16)
      }.joined()
  }

  private static func isUnescaped(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"):
      true
    default: "-._~*".utf8.contains(byte)
    }
  }

  private static func percentDecoded(_ text: Substring) -> String {
    var bytes: [UInt8] = []
    var rest = text.utf8[...]
    while let byte = rest.popFirst() {
      if byte == UInt8(ascii: "%"), let value = UInt8(String(rest.prefix(2)) ?? "", radix: 16) {
        bytes.append(value)
        rest = rest.dropFirst(2)
      } else {
        bytes.append(byte)
      }
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
