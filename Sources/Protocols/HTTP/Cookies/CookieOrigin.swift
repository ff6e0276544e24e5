/// The URL of a request, in the form needed to match cookies (RFC 6265, section 5.1). It determines which cookies are
/// sent with the request, and which cookies the response may set.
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

  /// The default path for a cookie without a `Path` attribute: the directory of the request path. For example, `/a/b`
  /// gives `/a`, and `/a` gives `/`.
  var defaultPath: [UInt8] {
    let path = Array(url.utf8)[path]
    let directory = path.lastIndex(of: Octet.slash).map { path[..<$0] } ?? []
    return directory.isEmpty ? [Octet.slash] : Array(directory)
  }

  /// Whether the host is an IP address rather than a domain name. An IP address has no parent domains to share cookies
  /// with.
  var hostIsIPAddress: Bool {
    if host.utf8.contains(Octet.colon) { return true }
    // No top-level domain is numeric, so a numeric last label means an IPv4 address.
    let last = host.utf8.reversed().prefix { $0 != Octet.dot }
    return !last.isEmpty && last.allSatisfy(Octet.isDigit)
  }

  /// Whether cookies with the `Secure` attribute may be set and sent. As in browsers and libcurl, loopback hosts count
  /// as secure even without TLS, so that developers can test locally.
  var isSecure: Bool {
    isTLS || host == "localhost" || host == "::1" || host.hasSuffix(".localhost")
      || host.hasPrefix("127.") && hostIsIPAddress
  }
}
