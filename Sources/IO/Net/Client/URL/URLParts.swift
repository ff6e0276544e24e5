import HTTP
import Loop

/// What to dial for a URL.
struct URLParts: Sendable, Equatable {
  /// What is dialled decides which schemes there are, and which port goes without saying.
  enum Schemes {
    case web, proxy

    var names: [String] {
      switch self {
      case .web: ["http", "https"]
      // Without `socks4` and `socks5`, for which libcurl would look the destination up, with a thread for each
      // transfer.
      case .proxy: ["http", "https", "socks5h", "socks4a"]
      }
    }

    func port(_ scheme: String) -> UInt16 {
      switch self {
      case _ where scheme == "https": 443
      case .web: 80
      // What libcurl takes, and its users expect.
      case .proxy: 1080
      }
    }
  }

  let scheme: String
  /// In lower case; an international name in its ASCII form; IPv6 without brackets.
  let host: String
  let port: UInt16

  init(_ url: ParsedURL, schemes: Schemes = .web) throws(URLFlaw) {
    scheme = url.scheme
    host = try URLHost.dialled(for: url)
    port = url.port ?? schemes.port(scheme)
  }

  init(_ text: String) throws(URLFlaw) { self = try WebURL(text).parts }

  /// `host:port`, IPv6 in brackets.
  var name: String { "\(bracketedHost):\(port)" }

  /// `http://host`, or `http://host:port` where the port does not go without saying.
  var urlStart: String { "\(scheme)://\(hostField)" }

  /// What a `Host` field says.
  var hostField: String {
    port == Schemes.web.port(scheme) ? bracketedHost : name
  }

  private var bracketedHost: String { host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]" : host }

  /// Whether dialling needs no name server.
  var isLiteral: Bool {
    host == "localhost" || host.hasSuffix(".localhost") || SocketAddress(ip: host, port: port) != nil
      || host.utf8.contains(UInt8(ascii: ":"))
  }

  /// What to dial where no name server is needed, as libcurl does: `localhost` is both loopback addresses. Empty for an
  /// address with a zone, which only libcurl dials.
  var literalAddresses: [SocketAddress] {
    if let address = SocketAddress(ip: host, port: port) { return [address] }
    guard isLiteral, !host.utf8.contains(UInt8(ascii: ":")) else { return [] }
    return ["::1", "127.0.0.1"].compactMap { SocketAddress(ip: $0, port: port) }
  }
}
