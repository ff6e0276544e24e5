/// Where an answer with cookies came from, or where a request with cookies goes (RFC 6265, section 5.1).
package struct CookiePlace: Sendable {
  let url: String
  let host: String
  private let isTLS: Bool

  /// - Parameters:
  ///   - url: a whole one; its path is read when a cookie asks for it.
  ///   - host: as it is dialled: in lower case, an international name in its ASCII form, IPv6 without brackets.
  package init(url: String, host: String, isTLS: Bool) { (self.url, self.host, self.isTLS) = (url, host, isTLS) }

  /// Where the path stands in the URL's bytes, without query and fragment: from its slash on, or nowhere.
  var path: Range<Int> {
    let url = url.utf8.span
    var start = 0
    while start < url.count, url[start] != Octet.colon { start += 1 }
    start = min(start + 3, url.count)
    while start < url.count, url[start] != Octet.slash, !Self.endsPath(url[start]) { start += 1 }
    var end = start
    while end < url.count, !Self.endsPath(url[end]) { end += 1 }
    return start..<end
  }

  @inline(__always) private static func endsPath(_ byte: UInt8) -> Bool {
    byte == Octet.question || byte == UInt8(ascii: "#")
  }

  /// Where a cookie counts that names no path: the request's folder, without its last slash.
  var defaultPath: [UInt8] {
    let path = Array(url.utf8)[path]
    let folder = path.lastIndex(of: Octet.slash).map { path[..<$0] } ?? []
    return folder.isEmpty ? [Octet.slash] : Array(folder)
  }

  /// An address has no domains above it.
  var hostIsAddress: Bool {
    if host.utf8.contains(Octet.colon) { return true }
    // No top-level domain is a number, so this is the last one of an IPv4 address.
    let last = host.utf8.reversed().prefix { $0 != Octet.dot }
    return !last.isEmpty && last.allSatisfy(Octet.isDigit)
  }

  /// Whether cookies may be had that are for TLS only. What does not leave this machine needs no TLS: browsers and
  /// libcurl see it so, and developers count on it.
  var isSecure: Bool {
    isTLS || host == "localhost" || host == "::1" || host.hasSuffix(".localhost")
      || host.hasPrefix("127.") && hostIsAddress
  }
}
