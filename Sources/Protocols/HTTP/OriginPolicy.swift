/// Protection against cross-site request forgery (CSRF) and DNS rebinding. A web page may send requests to this server
/// only if this server served the page.
///
/// The same-origin policy stops a page from reading cross-origin responses. However, a browser lets any page open a
/// WebSocket to any host (RFC 6455, section 10.2), and send it certain requests, such as a `POST` whose body has no
/// content type. Without a check, a third-party page could act on this server with its visitor's access, even if the
/// server is reachable only from the visitor's machine. Browsers identify the page in the `Origin` field (RFC 6454,
/// section 7); other clients do not send that field.
///
/// An origin that matches the request's host does not prove that this server served the page. In DNS rebinding, an
/// attacker serves a page from their own domain and then points that domain at this server's address. The origin and
/// the request's host are then both the attacker's domain. The page's host must therefore also be an allowed host,
/// which an attacker cannot control: an IP address, `localhost` or a subdomain of it (RFC 6761, section 6.3), or one of
/// this server's known host names.
package enum OriginPolicy {
  /// The host and port of a web page's origin, and the default port of its scheme.
  private typealias Site = (authority: Authority, defaultPort: UInt16)

  /// Checks the request's `Origin` field. A request without that field passes. A request with it must be same-origin,
  /// and the origin's host must be an allowed host; if either check fails, throws an error with status 403.
  ///
  /// - Parameter allowedHosts: this server's host names, in lowercase. IP addresses and `localhost` are always allowed.
  package static func checkOrigin(_ head: HTTPRequestHead, allowedHosts: Set<String>) throws(HTTPError) {
    let origins = head.headers.values("Origin")
    guard let origin = origins.first else { return }
    guard origins.count == 1, let page = site(ofOrigin: origin), isSameOrigin(head, as: page) else {
      throw HTTPError(
        status: 403,
        reason: "cross-origin request from \(origins.joined(separator: ", ")) to \(head.authority ?? "this host") "
          + "denied; send it from a page on this host and port, or from a client that sends no Origin header; "
          + "a reverse proxy must forward the Host header")
    }
    let target = page.authority
    guard isAllowedHost(target, allowedHosts) else {
      throw HTTPError(
        status: 403,
        reason: "request from \(origin) denied: \(target.host) is not an allowed host name for this server; "
          + "use an IP address or this machine's host name, or start the server with --allow-host \(target.host)")
    }
  }

  /// Throws an error with status 403 if the request comes from a browser and is addressed to a host that is not
  /// allowed, or that `Authority` cannot parse. Clients other than browsers may use any host name. Without this check,
  /// DNS rebinding would make the browser treat an attacker's page as same-origin and let the page read every response.
  ///
  /// A request counts as coming from a browser if its `User-Agent` starts with `Mozilla/` or it has a `Sec-Fetch-`
  /// field. Either test alone would miss some requests. Some browsers let scripts change `User-Agent`. Scripts cannot
  /// change the `Sec-Fetch-` fields, but browsers send those only to potentially trustworthy URLs (W3C Fetch Metadata),
  /// which usually excludes plain HTTP to a host name.
  ///
  /// - Parameter allowedHosts: this server's host names, in lowercase. IP addresses and `localhost` are always allowed.
  package static func checkHost(_ head: HTTPRequestHead, allowedHosts: Set<String>) throws(HTTPError) {
    guard isFromBrowser(head.headers), let requestAuthority = head.authority else { return }
    // Browsers resolve more names than `Authority` accepts, such as `a$b.example`.
    guard let target = Authority(requestAuthority, defaultPort: 80) else {
      throw HTTPError(
        status: 403,
        reason: "\(requestAuthority) is not a valid host name (DNS rebinding protection); "
          + "use an IP address or this machine's host name")
    }
    guard !isAllowedHost(target, allowedHosts) else { return }
    throw HTTPError(
      status: 403,
      reason: "\(target.host) is not an allowed host name for this server (DNS rebinding protection); "
        + "use an IP address or this machine's host name, or start the server with "
        + "--allow-host \(target.host)")
  }

  private static func isSameOrigin(_ head: HTTPRequestHead, as page: Site) -> Bool {
    // A reverse proxy may have replaced `Host`, which would make the comparison below fail. `Sec-Fetch-Site` holds the
    // browser's own comparison of the page's origin with the requested URL, so it is checked first.
    if head.headers["Sec-Fetch-Site"] == "same-origin" { return true }
    guard let target = head.authority.flatMap({ Authority($0, defaultPort: page.defaultPort) }) else { return false }
    return target.port == page.authority.port && target.host.lowercased() == page.authority.host.lowercased()
  }

  private static func isAllowedHost(_ target: Authority, _ allowedHosts: Set<String>) -> Bool {
    var host = target.host.lowercased()
    if allowedHosts.contains(host) { return true }
    // A trailing dot does not change a domain name (RFC 1034, section 3.1).
    if host.hasSuffix(".") { host.removeLast() }
    return target.hostIsIPAddress || host == "localhost" || host.hasSuffix(".localhost") || allowedHosts.contains(host)
  }

  private static func isFromBrowser(_ headers: HTTPHeaders) -> Bool {
    headers["User-Agent"]?.hasPrefix("Mozilla/") == true || headers.hasName(startingWith: "sec-fetch-")
  }

  /// Parses an `Origin` value. Returns nil for `null`, which a page with an opaque origin sends, and for anything else
  /// that is not a valid `http` or `https` origin.
  private static func site(ofOrigin origin: String) -> Site? {
    for (scheme, port) in [("http://", UInt16(80)), ("https://", 443)] where origin.lowercased().hasPrefix(scheme) {
      return Authority(origin.dropFirst(scheme.count), defaultPort: port).map { ($0, port) }
    }
    return nil
  }
}
