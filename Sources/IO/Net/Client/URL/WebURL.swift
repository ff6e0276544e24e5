package import HTTP

/// A validated and normalized http or https URL. The SSRF checks, the `RequestGate` (admission control, such as a
/// per-host rate limiter) and libcurl all get the host from this type, so the host that is checked is the host that is
/// contacted.
package struct WebURL: Sendable, Equatable {
  /// The normalized URL. Equivalent spellings of a URL have the same text.
  package let text: String
  let parts: URLParts
  /// The normalized URL without its user name and password.
  let textWithoutCredentials: String
  /// The URL's user name and password as a Basic `Authorization` value; nil if it has none.
  let authorization: String?

  package init(_ text: String) throws(URLParseError) { try self.init(ParsedURL(request: Array(text.utf8))) }

  /// Resolves the `Location` header of a redirect against `base`, the URL of the redirected request.
  init(_ location: [UInt8], from base: String) throws(URLParseError) {
    try self.init(ParsedURL(request: Array(base.utf8)).resolvingRedirect(location))
  }

  private init(_ url: ParsedURL) throws(URLParseError) {
    parts = try URLParts(url)
    let pathQueryAndFragment = String(decoding: url.pathQueryAndFragment, as: UTF8.self)
    textWithoutCredentials = parts.serializedOrigin + pathQueryAndFragment
    guard let userInfo = url.userInfo else {
      text = textWithoutCredentials
      authorization = nil
      return
    }
    text = "\(parts.scheme)://\(String(decoding: userInfo, as: UTF8.self))@\(parts.hostHeader)\(pathQueryAndFragment)"
    authorization = BasicCredentials.fieldValue(userInfo: Array(userInfo))
  }

  /// The `host:port`, which identifies the server.
  package var authority: String { parts.authority }
}
