import Clockwork
import HTTP

/// A coordinator's base URL, without a trailing slash: `http://host:port`, or `https://user:password@host/path` for a
/// coordinator behind a reverse proxy.
package struct CoordinatorURL: Hashable, Sendable, CustomStringConvertible {
  /// The address to use if the user lists none.
  package static let defaultAddress = "127.0.0.1:55555"

  /// The URL as the user or a redirect gave it. Credentials are removed, because this text is printed and stored.
  package let description: String
  let isHTTPS: Bool
  /// The `Authorization` value for a proxy's basic auth.
  let basicAuth: String?
  private let authority: Authority
  private let path: String

  package init?(_ text: String) {
    isHTTPS = text.hasPrefix("https://")
    let scheme = isHTTPS ? "https://" : "http://"
    let (userInfo, address) = Self.splitUserInfo(text.dropFirst(scheme.count))
    let host = address.prefix { $0 != "/" }
    path = String(address[host.endIndex...])
    guard text.hasPrefix(scheme), userInfo?.contains("/") != true,
      // The path may contain only printable ASCII, without spaces, `?`, `#` or `\`.
      path.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f && !"?#\\".utf8.contains($0) }),
      let authority = Authority(host.lowercased(), defaultPort: isHTTPS ? 443 : 80)
    else { return nil }
    description = scheme + address
    self.authority = authority
    basicAuth = userInfo.map { BasicCredentials.fieldValue(userInfo: Array($0.utf8)) }
  }

  /// Extracts a coordinator's URL from the `Location` header of a redirect for `path`. Returns nil if the redirect
  /// leads elsewhere, such as to a login page.
  package init?(location: String, of path: String) {
    let target = location.prefix { $0 != "?" }
    let path = path.prefix { $0 != "?" }
    guard target.hasSuffix(path), !target.contains("@") else { return nil }
    self.init(String(target.dropLast(path.count)))
  }

  /// Parses the addresses that a user has listed. One without a scheme gets `https://` if a CA is configured or if a
  /// secret would be sent to a remote host, and `http://` otherwise.
  ///
  /// - Throws: `invalidInput`, whose cause continues a sentence that begins with the name of the setting.
  package static func list(_ addresses: [String], _ credentials: ClientCredentials) throws(ClientError) -> [Self] {
    var urls: [Self] = []
    for part in addresses {
      var text = String(part.drop { $0 == " " })
      while text.hasSuffix("/") || text.hasSuffix(" ") { text.removeLast() }
      let hasScheme = text.hasPrefix("http://") || text.hasPrefix("https://")
      let (userInfo, address) = splitUserInfo(text[...])
      let isLocal = address.hasPrefix("127.") || address.hasPrefix("localhost") || address.hasPrefix("[::1]")
      // A token or password must not cross a network in the clear.
      let hasSecret = credentials.token != nil || userInfo != nil
      // Use HTTPS if a CA is configured, or if a secret would go to a host other than this machine.
      let scheme = credentials.caBundle != nil || hasSecret && !isLocal ? "https" : "http"
      guard let url = Self(hasScheme ? text : "\(scheme)://\(text)") else {
        if addresses.contains(where: { $0.contains("@") }) { throw ClientError(.invalidInput, invalidWithPassword) }
        throw ClientError(.invalidInput, "'\(text.printable)' is not a valid URL such as http://127.0.0.1:55555")
      }
      if !urls.contains(url) { urls.append(url) }
    }
    guard !urls.isEmpty else { throw ClientError(.invalidInput, "needs a URL such as http://127.0.0.1:55555") }
    return urls
  }

  /// This message does not quote the URL, because any part of an invalid URL may belong to the password.
  private static let invalidWithPassword =
    "is not a valid URL such as https://USER:PASSWORD@HOST/PATH; percent-encode commas and slashes in the password"

  private static func splitUserInfo(_ text: Substring) -> (userInfo: Substring?, address: Substring) {
    guard let separator = text.lastIndex(of: "@") else { return (nil, text) }
    return (text[..<separator], text[separator...].dropFirst())
  }

  /// Whether a request to this coordinator may follow a redirect to `target`, which the user has not listed.
  func mayRedirect(to target: Self, _ credentials: ClientCredentials) -> Bool {
    // Follow a redirect to plain HTTP only if it is not a downgrade and would not expose a token.
    guard target.isHTTPS else { return !isHTTPS && credentials.token == nil }
    // The target uses HTTPS. Follow the redirect if there is no token to expose, if the cluster's own CA verifies the
    // target, or if the redirect only upgrades the same host from HTTP to HTTPS.
    let isUpgrade = !isHTTPS && authority.host == target.authority.host
    // The system's CAs sign certificates for unrelated hosts too, so only the cluster's own CA proves that the target
    // may receive the token.
    return credentials.token == nil || credentials.caBundle != nil || isUpgrade
  }

  package static func == (left: Self, right: Self) -> Bool {
    left.isHTTPS == right.isHTTPS && left.authority == right.authority && left.path == right.path
  }

  package func hash(into hasher: inout Hasher) { hasher.combine(authority) }
}
