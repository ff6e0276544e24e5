import Flags
import HTTP

/// Where a coordinator is: `http://host:port`, without a trailing slash.
struct CoordinatorURL: Hashable, Sendable, CustomStringConvertible {
  /// As the user or the redirect wrote it.
  let description: String
  let isHTTPS: Bool
  private let authority: Authority

  init?(_ text: String) {
    isHTTPS = text.hasPrefix("https://")
    guard isHTTPS || text.hasPrefix("http://"),
      let authority = Authority(text.lowercased().dropFirst(isHTTPS ? 8 : 7), defaultPort: isHTTPS ? 443 : 80)
    else { return nil }
    (description, self.authority) = (text, authority)
  }

  /// The coordinator that a redirect of `path` names; nil if it leads to something else, such as a login page.
  init?(location: String, of path: String) {
    let (target, path) = (location.prefix { $0 != "?" }, path.prefix { $0 != "?" })
    guard target.hasSuffix(path) else { return nil }
    self.init(String(target.dropLast(path.count)))
  }

  /// `--coordinator`. A URL without a scheme gets `http://`, or `https://` if there is a CA or a token to protect.
  static func list(_ flags: ScannedFlags, _ access: ClusterAccess = ClusterAccess()) throws(UsageError) -> [Self] {
    var urls: [Self] = []
    for part in (flags.text("coordinator") ?? "127.0.0.1:55555").split(separator: ",") {
      var text = String(part.drop { $0 == " " })
      while text.hasSuffix("/") || text.hasSuffix(" ") { text.removeLast() }
      let hasScheme = text.hasPrefix("http://") || text.hasPrefix("https://")
      let isLocal = text.hasPrefix("127.") || text.hasPrefix("localhost") || text.hasPrefix("[::1]")
      // A token must not cross a network in the clear.
      let scheme = access.authorities != nil || access.token != nil && !isLocal ? "https" : "http"
      guard let url = Self(hasScheme ? text : "\(scheme)://\(text)") else {
        throw flags.error("coordinator", "'\(Table.printable(text))' is not a valid URL such as http://127.0.0.1:55555")
      }
      if !urls.contains(url) { urls.append(url) }
    }
    guard !urls.isEmpty else { throw flags.error("coordinator", "needs a URL such as http://127.0.0.1:55555") }
    return urls
  }

  /// Whether a request for this coordinator may follow its redirect to one that the user has not listed.
  func mayRedirect(to target: Self, _ access: ClusterAccess) -> Bool {
    guard target.isHTTPS else { return !isHTTPS && access.token == nil }
    let isUpgrade = !isHTTPS && authority.host == target.authority.host
    // The system's CAs sign for any host, so only the cluster's own CA shows that the target may see the token.
    return access.token == nil || access.authorities != nil || isUpgrade
  }

  static func == (left: Self, right: Self) -> Bool {
    left.isHTTPS == right.isHTTPS && left.authority == right.authority
  }

  func hash(into hasher: inout Hasher) { hasher.combine(authority) }
}
