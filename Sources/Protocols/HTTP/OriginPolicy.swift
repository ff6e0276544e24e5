/// Protection against cross-site request forgery (CSRF) and DNS rebinding: only web pages that this server served may
/// send requests to it.
///
/// The same-origin policy stops a page from reading cross-origin responses. However, a browser lets any page send some
/// requests to any host, including a `POST` whose body has no content type, and open a WebSocket to it (RFC 6455,
/// section 10.2). A third-party page would thus have all of its visitor's access to this server, which may run on the
/// visitor's own machine. Browsers identify the page in the `Origin` field (RFC 6454, section 7); other clients do not
/// send that field.
///
/// An origin that matches the request's host does not prove that this server served the page. The owner of a domain can
/// point it at the visitor's machine after the page has loaded, and the two then match (DNS rebinding). The page's host
/// must therefore be one that an attacker cannot control: an IP address, `localhost` or a subdomain of it (RFC 6761,
/// section 6.3), or one of this server's known host names.
package enum OriginPolicy {
  /// The host and port of a web page's origin, and the default port of its scheme.
  private typealias Site = (authority: Authority, defaultPort: UInt16)

  /// Throws 403 if the request has an `Origin` field, unless that origin matches the request's host and port and is an
  /// allowed host.
  ///
  /// - Parameter allowedHosts: this server's host names, in lowercase.
  package static func check(_ head: HTTPRequestHead, allowedHosts: Set<String>) throws(HTTPError) {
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

  /// Throws 403 if a browser requests a host that is not known to be this server. This stops DNS rebinding, after which
  /// the browser would treat the attacker's page as same-origin and let it read every response. Clients other than
  /// browsers may use any host name.
  ///
  /// A browser is recognized by its `User-Agent` or by a `Sec-Fetch-` field, because neither is enough alone. Some
  /// browsers let scripts change `User-Agent`. Scripts cannot change the `Sec-Fetch-` fields, but browsers send those
  /// only to potentially trustworthy URLs (W3C Fetch Metadata), which usually excludes plain HTTP to a host name.
  ///
  /// - Parameter allowedHosts: this server's host names, in lowercase.
  package static func checkHost(_ head: HTTPRequestHead, allowedHosts: Set<String>) throws(HTTPError) {
    guard isFromBrowser(head.headers), let requestAuthority = head.authority,
      let target = Authority(requestAuthority, defaultPort: 80),
      !isAllowedHost(target, allowedHosts)
    else { return }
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
