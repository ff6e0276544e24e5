package import HTTP

/// A validated proxy URL. Its scheme is `http` (the default), `https`, `socks5h` or `socks4a`.
package struct ProxyURL: Sendable, Equatable {
  /// The normalized URL, without a path. The port is always explicit, so that the client's two HTTP implementations
  /// (the built-in `HTTP1Engine` and libcurl) cannot assume different default ports.
  package let text: String
  let parts: URLParts
  /// The URL's credentials as a `Proxy-Authorization` value.
  let authorization: String?

  package init(_ text: String) throws(URLParseError) {
    let absolute = text.contains("://") ? text : "http://\(text)"
    let url = try ParsedURL(request: Array(absolute.utf8), schemes: URLParts.Kind.proxy.allowedSchemes)
    // An `@` after the authority means that an unescaped `/`, `?` or `#` in the password ended the authority early.
    // Such a URL is rejected, because part of the credentials would be looked up in DNS as the host name.
    guard !url.pathQueryAndFragment.contains(UInt8(ascii: "@")) else {
      throw URLParseError(text: "its password has /, ? or #; percent-encode them as %2F, %3F and %23")
    }
    parts = try URLParts(url, kind: .proxy)
    authorization = url.userInfo.map { BasicCredentials.fieldValue(userInfo: Array($0)) }
    let userInfo = url.userInfo.map { "\(String(decoding: $0, as: UTF8.self))@" } ?? ""
    self.text = "\(parts.scheme)://\(userInfo)\(parts.authority)"
  }

  /// The proxy's `host:port`.
  package var authority: String { parts.authority }
}
