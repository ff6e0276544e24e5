package import HTTP

/// The URL of a proxy: `http://`, `https://`, `socks5h://` or `socks4a://`, where none is written the first, and a
/// host.
package struct ProxyURL: Sendable, Equatable {
  /// With its port, so that everybody who reads it dials the same one; without a path.
  package let text: String
  let parts: URLParts
  /// The URL's credentials as a `Proxy-Authorization` value.
  let authorization: String?

  package init(_ text: String) throws(URLFlaw) {
    let whole = text.contains("://") ? text : "http://\(text)"
    let url = try ParsedURL(request: Array(whole.utf8), schemes: URLParts.Schemes.proxy.names)
    // Otherwise a part of the password would be looked up as the host.
    guard !url.pathQueryAndFragment.contains(UInt8(ascii: "@")) else {
      throw URLFlaw(text: "its password has /, ? or #; percent-encode them as %2F, %3F and %23")
    }
    parts = try URLParts(url, schemes: .proxy)
    authorization = url.userInfo.map { BasicCredentials.field(userInfo: Array($0)) }
    let userInfo = url.userInfo.map { "\(String(decoding: $0, as: UTF8.self))@" } ?? ""
    self.text = "\(parts.scheme)://\(userInfo)\(parts.name)"
  }

  /// `host:port`.
  package var authority: String { parts.name }
}
