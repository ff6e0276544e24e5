/// The host parser of the WHATWG URL Standard (section 3.5).
enum URLHostParser {
  /// Parses `host` and appends its normalized text to `bytes`.
  ///
  /// - Parameters:
  ///   - host: the host as written in the URL. If it begins with `[`, the caller must ensure that it ends with `]`.
  ///   - isSpecial: whether to apply the standard's rules for "special" schemes, such as `http` and `ws`. If false, a
  ///     host name keeps its case and its percent-escapes.
  ///   - dialect: `.standard` for the WHATWG rules, or `.request` for the HTTP client's rules. The client also accepts
  ///     an IPv6 zone and a name that ends in a number, and leaves an internationalized name in UTF-8.
  static func append(
    _ host: ArraySlice<UInt8>, to bytes: inout [UInt8], isSpecial: Bool, dialect: URLDialect
  ) throws(URLParseError) {
    if host.first == UInt8(ascii: "[") { return try appendIPv6(host, to: &bytes, dialect: dialect) }
    guard isSpecial else { return try appendOpaque(host, to: &bytes) }
    var name = host.contains(Octet.percent) ? PercentEncoding.decoded(host, plusIsSpace: false)[...] : host
    if dialect == .standard, name.contains(where: { $0 >= 0x80 }) {
      guard let ascii = IDNA.toASCII(name), !ascii.isEmpty else { throw .host(host, "bad international name") }
      name = ascii[...]
    }
    let forbidden = URLByteSet.forbiddenInDomain
    guard !name.contains(where: { $0 < 0x80 && forbidden.contains($0) }) else { throw .host(host) }
    if IPAddressText.endsInNumber(name) {
      if let address = IPAddressText.parseIPv4(name) { return IPAddressText.append(ipv4: address, to: &bytes) }
      guard dialect == .request else { throw .host(host, "bad ipv4 address") }
    }
    for byte in name { bytes.append(Octet.lowercased(byte)) }
  }

  private static func appendIPv6(_ host: ArraySlice<UInt8>, to bytes: inout [UInt8], dialect: URLDialect)
    throws(URLParseError)
  {
    let text = host.dropFirst().dropLast()
    let end = dialect == .request ? text.firstIndex(of: Octet.percent) ?? text.endIndex : text.endIndex
    // The zone follows `%25`, as RFC 6874 requires, or a bare `%`, which is a common mistake.
    let zone = text[end...].dropFirst(text[end...].count > 3 && text[end...].starts(with: "%25".utf8) ? 3 : 1)
    guard let groups = IPAddressText.parseIPv6(text[..<end]),
      end == text.endIndex || !zone.isEmpty && !zone.contains(where: URLByteSet.forbiddenInDomain.contains)
    else { throw .host(host, "bad ipv6 address") }
    bytes.append(UInt8(ascii: "["))
    IPAddressText.append(ipv6: groups, to: &bytes)
    if !zone.isEmpty { bytes += "%25".utf8 + zone.map(Octet.lowercased) }
    bytes.append(UInt8(ascii: "]"))
  }

  /// Appends the host of a URL with a non-special scheme (an "opaque host"). Control characters and non-ASCII bytes are
  /// percent-encoded; case and existing escapes are preserved.
  private static func appendOpaque(_ host: ArraySlice<UInt8>, to bytes: inout [UInt8]) throws(URLParseError) {
    guard !host.contains(where: "\0 #/:<>?@[\\]^|".utf8.contains) else { throw .host(host) }
    URLByteSet.controls.encode(host, to: &bytes)
  }
}
