import HTTP
import Loop

/// The scheme, host and port of a URL, normalized for connecting.
struct URLParts: Sendable, Equatable {
  /// The kind of URL, which determines the allowed schemes and the default port: `web` for the URL of a request, and
  /// `proxy` for that of a proxy server.
  enum Kind {
    case web, proxy

    var allowedSchemes: [String] {
      switch self {
      case .web: ["http", "https"]
      // `socks4` and `socks5` are excluded, because with those schemes libcurl resolves the target's name itself, in a
      // new thread for each transfer. With `socks5h` and `socks4a`, the proxy resolves the name.
      case .proxy: ["http", "https", "socks5h", "socks4a"]
      }
    }

    func defaultPort(_ scheme: String) -> UInt16 {
      switch self {
      case _ where scheme == "https": 443
      case .web: 80
      // 1080 is curl's default proxy port, so it is the one that users of curl expect.
      case .proxy: 1080
      }
    }
  }

  let scheme: String
  /// The lowercase host. An internationalized name is in Punycode, and an IPv6 address has no brackets.
  let host: String
  let port: UInt16

  init(_ url: ParsedURL, kind: Kind = .web) throws(URLParseError) {
    scheme = url.scheme
    host = try URLHost.normalized(for: url)
    port = url.port ?? kind.defaultPort(scheme)
  }

  init(_ text: String) throws(URLParseError) { self = try WebURL(text).parts }

  /// The authority as `host:port`, with an IPv6 address in brackets.
  var authority: String { "\(bracketedHost):\(port)" }

  /// The serialized origin: `http://host`, or `http://host:port` if the port is not the default.
  var serializedOrigin: String { "\(scheme)://\(hostHeader)" }

  /// The value of the `Host` header.
  var hostHeader: String {
    port == Kind.web.defaultPort(scheme) ? bracketedHost : authority
  }

  private var bracketedHost: String { host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]" : host }

  /// Whether the host needs no DNS lookup, because it is an IP address or a `localhost` name.
  var isLiteral: Bool {
    host == "localhost" || host.hasSuffix(".localhost") || SocketAddress(ip: host, port: port) != nil
      || host.utf8.contains(UInt8(ascii: ":"))
  }

  /// The addresses of a host that needs no DNS lookup. As in libcurl, `localhost` maps to `::1` and `127.0.0.1`.
  ///
  /// The list is empty if `isLiteral` is false. It is also empty for an IPv6 address with a zone ID, which
  /// `SocketAddress` cannot represent; libcurl connects to such an address instead.
  var literalAddresses: [SocketAddress] {
    if let address = SocketAddress(ip: host, port: port) { return [address] }
    guard isLiteral, !host.utf8.contains(UInt8(ascii: ":")) else { return [] }
    return ["::1", "127.0.0.1"].compactMap { SocketAddress(ip: $0, port: port) }
  }
}
