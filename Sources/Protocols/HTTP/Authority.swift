/// A host and a port, such as `localhost:80`, `10.0.0.7:55568` or `[::1]:7946` (RFC 3986, section 3.2, without
/// userinfo).
///
/// This type does not resolve host names.
package struct Authority: Hashable, Sendable, CustomStringConvertible {
  /// A host name or an IP address. An IPv6 address is stored without its brackets.
  package var host: String
  /// The port number. For a listener, 0 selects any free port.
  package var port: UInt16

  package init(host: String, port: UInt16) {
    self.host = host
    self.port = port
  }

  /// Parses `host:port`. Returns nil where `init(parsing:defaultPort:)` would throw.
  package init?(_ text: some StringProtocol, defaultPort: UInt16? = nil) {
    guard let authority = try? Authority(parsing: text, defaultPort: defaultPort) else { return nil }
    self = authority
  }

  /// Parses `host:port`. The port is required unless `defaultPort` is given. If `text` is invalid, throws an
  /// `HTTPError` with status 400 whose reason can be shown to the user.
  package init(parsing text: some StringProtocol, defaultPort: UInt16? = nil) throws(HTTPError) {
    let text = String(text)
    let hostEnd: String.Index
    if text.hasPrefix("[") {
      guard let bracket = text.firstIndex(of: "]") else { throw .malformed("\"\(text)\" has no closing bracket") }
      host = String(text[text.index(after: text.startIndex)..<bracket])
      guard Self.isIPv6(host) else { throw .malformed("\"\(host)\" is not a valid IPv6 address") }
      hostEnd = text.index(after: bracket)
    } else {
      hostEnd = text.firstIndex(of: ":") ?? text.endIndex
      host = String(text[..<hostEnd])
      if text[hostEnd...].dropFirst().contains(":") {
        throw .malformed("an IPv6 address needs brackets, as in [::1]:80; \"\(text)\" has none")
      }
      guard !host.isEmpty else { throw .malformed("\"\(text)\" has no host; use 0.0.0.0 for all addresses") }
      guard host.utf8.count <= 255, host.utf8.allSatisfy(Self.isNameByte) else {
        throw .malformed("\"\(host)\" is not a valid host name")
      }
    }
    port = try Self.port(text[hostEnd...], of: text, defaultPort)
  }

  /// The authority as `host:port`, with brackets around an IPv6 address.
  package var description: String { host.utf8.contains(Octet.colon) ? "[\(host)]:\(port)" : "\(host):\(port)" }

  /// Parses `rest`, the `:port` part that follows the host. `text` is the entire authority, for error messages.
  private static func port(
    _ rest: Substring, of text: String, _ defaultPort: UInt16?
  ) throws(HTTPError) -> UInt16 {
    if rest.isEmpty, let defaultPort { return defaultPort }
    guard !rest.isEmpty else { throw .malformed("\"\(text)\" has no port; write HOST:PORT") }
    let digits = rest.dropFirst()
    guard rest.first == ":", !digits.isEmpty, digits.utf8.allSatisfy(Octet.isDigit) else {
      throw .malformed("\"\(rest)\" is not a valid port; write HOST:PORT")
    }
    guard let port = UInt16(digits) else { throw .malformed("\(digits) is not a valid port (0 to 65535)") }
    return port
  }

  /// Whether the host is an IP address. IPv4 is recognized only in dotted-decimal notation, the only form that browsers
  /// send.
  package var hostIsIPAddress: Bool { host.utf8.contains(Octet.colon) || Self.isIPv4(Array(host.utf8)[...]) }

  private static func isNameByte(_ byte: UInt8) -> Bool {
    Octet.isLetter(byte) || Octet.isDigit(byte) || "-._~".utf8.contains(byte)
  }

  /// Returns whether `text` is an IPv6 address, optionally followed by `%` and a zone ID.
  private static func isIPv6(_ text: String) -> Bool {
    let parts = Array(text.utf8).split(separator: Octet.percent, maxSplits: 1, omittingEmptySubsequences: false)
    if parts.count == 2, parts[1].isEmpty || !parts[1].allSatisfy(isNameByte) { return false }
    return IPAddressText.parseIPv6(parts[0]) != nil
  }

  private static func isIPv4(_ text: ArraySlice<UInt8>) -> Bool {
    let parts = text.split(separator: Octet.dot, omittingEmptySubsequences: false)
    return parts.count == 4
      && parts.allSatisfy {
        (1...3).contains($0.count) && $0.allSatisfy(Octet.isDigit) && UInt8(String(decoding: $0, as: UTF8.self)) != nil
      }
  }
}
