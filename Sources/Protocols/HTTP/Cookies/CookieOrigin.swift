/// The request URL that cookies are matched against, both to store a response's cookies and to select a request's (RFC
/// 6265, section 5.1).
package struct CookieOrigin: Sendable {
  let url: String
  let host: String
  private let isTLS: Bool

  /// - Parameters:
  ///   - url: an absolute URL. Its path is parsed only when a cookie needs it.
  ///   - host: the canonical host: lowercase, an internationalized name in its ASCII form, an IPv6 address without
  ///     brackets.
  package init(url: String, host: String, isTLS: Bool) {
    self.url = url
    self.host = host
    self.isTLS = isTLS
  }

  /// The byte range of the path in `url`, from its leading slash up to the query or fragment. It is empty if the URL
  /// has no path.
  var path: Range<Int> {
    let url = url.utf8.span
    var start = 0
    while start < url.count, url[start] != Octet.colon { start += 1 }
    // Skip `://`.
    start = min(start + 3, url.count)
    while start < url.count, url[start] != Octet.slash, !Self.endsPath(url[start]) { start += 1 }
    var end = start
    while end < url.count, !Self.endsPath(url[end]) { end += 1 }
    return start..<end
  }

  @inline(__always) private static func endsPath(_ byte: UInt8) -> Bool {
    byte == Octet.question || byte == UInt8(ascii: "#")
  }

  /// The default path for a cookie without a `Path` attribute: the directory of the request path, without the trailing
  /// slash.
  var defaultPath: [UInt8] {
    let path = Array(url.utf8)[path]
    let directory = path.lastIndex(of: Octet.slash).map { path[..<$0] } ?? []
    return directory.isEmpty ? [Octet.slash] : Array(directory)
  }

  /// Whether the host is an IP address, which has no parent domains.
  var hostIsIPAddress: Bool {
    if host.utf8.contains(Octet.colon) { return true }
    // No top-level domain is numeric, so a numeric last label means an IPv4 address.
    let last = host.utf8.reversed().prefix { $0 != Octet.dot }
    return !last.isEmpty && last.allSatisfy(Octet.isDigit)
  }

  /// Whether Secure cookies may be set and sent. As in browsers and libcurl, loopback hosts count as secure without
  /// TLS, which developers rely on to test locally.
  var isSecure: Bool {
    isTLS || host == "localhost" || host == "::1" || host.hasSuffix(".localhost")
      || host.hasPrefix("127.") && hostIsIPAddress
  }
}
