/// A URL, parsed and serialized according to the WHATWG URL Standard (https://url.spec.whatwg.org), as in browsers. The
/// serialized URL is stored in one buffer, along with the offsets of its components.
///
/// Parsing deviates from the standard in two ways:
/// - `file:` is treated like any unknown scheme.
/// - An internationalized host name is rejected if it needs Unicode normalization (see `IDNA`).
package struct ParsedURL: Hashable, Sendable, CustomStringConvertible {
  /// The serialized URL in UTF-8.
  package let bytes: [UInt8]
  let layout: URLLayout

  init(bytes: [UInt8], layout: URLLayout) {
    self.bytes = bytes
    self.layout = layout
  }

  /// Parses `text`. Returns nil if it is not a valid URL, or if it is relative and `base` is nil. Invalid UTF-8 bytes
  /// are percent-encoded.
  package init?(_ text: some Collection<UInt8>, base: ParsedURL? = nil) {
    guard let url = try? URLParser.parse(Array(text)[...], base: base, dialect: .standard) else { return nil }
    self = url
  }

  package init?(_ text: String, base: ParsedURL? = nil) { self.init(text.utf8, base: base) }

  package var text: String { string(bytes.indices) }
  package var description: String { text }

  /// The scheme, in lowercase and without the colon.
  package var scheme: String { string(0..<layout.schemeEnd) }

  /// Whether the scheme is `http` or `https`.
  package var isHTTP: Bool { layout.scheme == .http || layout.scheme == .https }

  /// Whether the URL has a user name or password, that is, whether anything lies between `://` (three bytes) and the
  /// host.
  package var hasCredentials: Bool { layout.hostStart > layout.schemeEnd + 3 }

  /// The percent-encoded `user` or `user:password`, or nil if the URL has no credentials.
  package var userInfo: ArraySlice<UInt8>? {
    hasCredentials ? bytes[(layout.schemeEnd + 3)..<(layout.hostStart - 1)] : nil
  }

  /// The host, including the brackets of an IPv6 address. It is empty if the URL has no host, as with `mailto:`.
  package var host: String { string(layout.hostStart..<layout.hostEnd) }
  package var hostBytes: ArraySlice<UInt8> { bytes[layout.hostStart..<layout.hostEnd] }

  /// The explicit port, or nil if the serialized URL has none. Standard parsing removes a default port, so
  /// `http://host:80/` gives nil.
  package var port: UInt16? { layout.port }

  /// The explicit port, or else the scheme's default. It is never nil if `isHTTP` is true.
  package var effectivePort: UInt16? { layout.port ?? layout.scheme.defaultPort }

  /// The serialized origin, such as `https://host` or `https://host:port`. It is the string "null" unless the scheme is
  /// `http`, `https`, `ws`, `wss` or `ftp`.
  package var origin: String {
    guard layout.scheme != .other else { return "null" }
    guard hasCredentials else { return string(0..<layout.pathStart) }
    return string(0..<(layout.schemeEnd + 3)) + string(layout.hostStart..<layout.pathStart)
  }

  /// The percent-encoded path. In an HTTP URL it begins with a slash, with one exception: parsing `http://host` with
  /// `URLDialect.request` leaves the path empty.
  package var path: String { string(layout.pathStart..<layout.pathEnd) }
  package var pathBytes: ArraySlice<UInt8> { bytes[layout.pathStart..<layout.pathEnd] }

  /// The query without its `?`, or nil if there is no `?`.
  package var query: String? { queryBytes.map { String(decoding: $0, as: UTF8.self) } }
  package var queryBytes: ArraySlice<UInt8>? {
    layout.queryEnd > layout.pathEnd ? bytes[(layout.pathEnd + 1)..<layout.queryEnd] : nil
  }

  /// The path and query, as sent in a request line and matched against robots.txt rules.
  package var pathAndQuery: ArraySlice<UInt8> { bytes[layout.pathStart..<layout.queryEnd] }

  /// Everything after the host and port.
  package var pathQueryAndFragment: ArraySlice<UInt8> { bytes[layout.pathStart...] }

  /// The fragment without its `#`, or nil if there is no `#`.
  package var fragment: String? { layout.queryEnd < bytes.count ? string((layout.queryEnd + 1)..<bytes.count) : nil }

  package var withoutFragment: ParsedURL {
    layout.queryEnd == bytes.count ? self : ParsedURL(bytes: Array(bytes[..<layout.queryEnd]), layout: layout)
  }

  package var withoutCredentials: ParsedURL {
    guard hasCredentials else { return self }
    let credentials = (layout.schemeEnd + 3)..<layout.hostStart
    var bytes = bytes
    var layout = layout
    bytes.removeSubrange(credentials)
    layout.moveHost(by: -credentials.count)
    return ParsedURL(bytes: bytes, layout: layout)
  }

  /// Returns whether both URLs have the same scheme, host and effective port, without allocating. It is always false
  /// for a URL whose `origin` is "null".
  package func hasSameOrigin(as other: ParsedURL) -> Bool {
    layout.scheme != .other && layout.scheme == other.layout.scheme && effectivePort == other.effectivePort
      && hostBytes == other.hostBytes
  }

  package static func == (left: ParsedURL, right: ParsedURL) -> Bool { left.bytes == right.bytes }

  package func hash(into hasher: inout Hasher) {
    // The pointer is valid within this closure, and does not escape it.
    bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
  }

  private func string(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }
}
