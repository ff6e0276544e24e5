package import HTTP

/// A URL that the client can dial. The guards against SSRF, the gate and libcurl all get their host from here.
package struct WebURL: Sendable, Equatable {
  /// In its normal form: what is asked for, and where it was written in another way, the same as it.
  package let text: String
  let parts: URLParts
  /// Without user name and password.
  let address: String
  /// What user name and password say in an `Authorization` field.
  let authorization: String?

  package init(_ text: String) throws(URLFlaw) { try self.init(ParsedURL(request: Array(text.utf8))) }

  /// The target of a redirect from `base`.
  init(_ location: [UInt8], from base: String) throws(URLFlaw) {
    try self.init(ParsedURL(request: Array(base.utf8)).following(location))
  }

  private init(_ url: ParsedURL) throws(URLFlaw) {
    parts = try URLParts(url)
    let rest = String(decoding: url.pathQueryAndFragment, as: UTF8.self)
    address = parts.urlStart + rest
    guard let userInfo = url.userInfo else {
      (text, authorization) = (address, nil)
      return
    }
    text = "\(parts.scheme)://\(String(decoding: userInfo, as: UTF8.self))@\(parts.hostField)\(rest)"
    authorization = BasicCredentials.field(userInfo: Array(userInfo))
  }

  /// `host:port`: what has the same is the same server.
  package var authority: String { parts.name }
}
