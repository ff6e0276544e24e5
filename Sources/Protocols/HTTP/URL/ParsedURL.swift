/// A URL, parsed and serialized by the WHATWG URL Standard (https://url.spec.whatwg.org), as browsers do it.
///
/// It is one buffer, the serialization, with the offsets of its parts. Two departures from the standard: `file:` is
/// treated like any unknown scheme, and `IDNA` refuses names that need Unicode normalization.
package struct ParsedURL: Hashable, Sendable, CustomStringConvertible {
  /// `text` in UTF-8.
  package let bytes: [UInt8]
  let layout: URLLayout

  init(bytes: [UInt8], layout: URLLayout) { (self.bytes, self.layout) = (bytes, layout) }

  /// Nil if the text is not a valid URL, or is relative and has no base. Bytes that are not UTF-8 are percent-encoded.
  package init?(_ text: some Collection<UInt8>, base: ParsedURL? = nil) {
    guard let url = try? URLParser.parse(Array(text)[...], base: base, dialect: .standard) else { return nil }
    self = url
  }

  package init?(_ text: String, base: ParsedURL? = nil) { self.init(text.utf8, base: base) }

  package var text: String { string(bytes.indices) }
  package var description: String { text }

  /// In lower case, without the colon.
  package var scheme: String { string(0..<layout.schemeEnd) }

  /// Whether the scheme is `http` or `https`.
  package var isHTTP: Bool { layout.scheme == .http || layout.scheme == .https }

  package var hasCredentials: Bool { layout.hostStart > layout.schemeEnd + 3 }

  /// `user` or `user:password`, percent-encoded.
  package var userInfo: ArraySlice<UInt8>? {
    hasCredentials ? bytes[(layout.schemeEnd + 3)..<(layout.hostStart - 1)] : nil
  }

  /// An IPv6 address has its brackets. Empty for a URL without a host, such as `mailto:`.
  package var host: String { string(layout.hostStart..<layout.hostEnd) }
  package var hostBytes: ArraySlice<UInt8> { bytes[layout.hostStart..<layout.hostEnd] }

  /// Nil where the serialization has none, as for the scheme's default port.
  package var port: UInt16? { layout.port }

  /// The port, or else the scheme's default. Never nil if `isHTTP`.
  package var effectivePort: UInt16? { layout.port ?? layout.scheme.defaultPort }

  /// `https://host` or `https://host:port`; `null` for a scheme that has no origin, such as `mailto:`.
  package var origin: String {
    guard layout.scheme != .other else { return "null" }
    guard hasCredentials else { return string(0..<layout.pathStart) }
    return string(0..<(layout.schemeEnd + 3)) + string(layout.hostStart..<layout.pathStart)
  }

  /// Percent-encoded. It begins with a slash if `isHTTP`.
  package var path: String { string(layout.pathStart..<layout.pathEnd) }
  package var pathBytes: ArraySlice<UInt8> { bytes[layout.pathStart..<layout.pathEnd] }

  /// Without the `?`; nil if there is no `?`.
  package var query: String? { queryBytes.map { String(decoding: $0, as: UTF8.self) } }
  package var queryBytes: ArraySlice<UInt8>? {
    layout.queryEnd > layout.pathEnd ? bytes[(layout.pathEnd + 1)..<layout.queryEnd] : nil
  }

  /// What a request line carries, and what the rules of robots.txt are matched against.
  package var pathAndQuery: ArraySlice<UInt8> { bytes[layout.pathStart..<layout.queryEnd] }

  /// Everything after the host and port.
  package var pathQueryAndFragment: ArraySlice<UInt8> { bytes[layout.pathStart...] }

  /// Without the `#`; nil if there is no `#`.
  package var fragment: String? { layout.queryEnd < bytes.count ? string((layout.queryEnd + 1)..<bytes.count) : nil }

  package var withoutFragment: ParsedURL {
    layout.queryEnd == bytes.count ? self : ParsedURL(bytes: Array(bytes[..<layout.queryEnd]), layout: layout)
  }

  package var withoutCredentials: ParsedURL {
    guard hasCredentials else { return self }
    let credentials = (layout.schemeEnd + 3)..<layout.hostStart
    var (bytes, layout) = (bytes, layout)
    bytes.removeSubrange(credentials)
    layout.moveHost(by: -credentials.count)
    return ParsedURL(bytes: bytes, layout: layout)
  }

  /// Whether scheme, host and port are equal. Allocates nothing.
  package func hasSameOrigin(as other: ParsedURL) -> Bool {
    layout.scheme != .other && layout.scheme == other.layout.scheme && effectivePort == other.effectivePort
      && hostBytes == other.hostBytes
  }

  package static func == (left: ParsedURL, right: ParsedURL) -> Bool { left.bytes == right.bytes }

  package func hash(into hasher: inout Hasher) {
    // Guarded by: the closure, which the pointer does not leave.
    bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
  }

  private func string(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }
}
