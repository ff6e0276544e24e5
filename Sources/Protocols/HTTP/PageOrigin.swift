/// Which web pages may act here: those that this server served itself.
///
/// A browser lets any page send some requests to any host, `POST` with a body without a type among them, and open a
/// WebSocket to it (RFC 6455, section 10.2), past the rule that keeps pages of other origins from reading answers. It
/// says in `Origin` whose page it is (RFC 6454, section 7). A page that this server did not serve would act with all
/// that its visitor may do here, on the visitor's own machine say. Programs send no Origin.
///
/// That the page's host is the one that the request is for does not say that we served it: whoever owns a name can let
/// it point to the visitor's machine once his page is loaded, and both are that name then (DNS rebinding). So a page's
/// host must be one that no stranger can own: an address, `localhost` and what is below it (RFC 6761, section 6.3), or
/// a name that this server knows to be its own.
package enum PageOrigin {
  private typealias Site = (authority: Authority, defaultPort: UInt16)

  /// Throws 403 unless the request comes from no page, or from one of the host and port that it is for.
  ///
  /// - Parameter ownNames: in lower case.
  package static func check(_ head: HTTPRequestHead, ownNames: Set<String>) throws(HTTPError) {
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
    guard isOwn(target, ownNames) else {
      throw HTTPError(
        status: 403,
        reason: "request from \(origin) denied: \(target.host) is not an allowed host name for this server; "
          + "use an IP address or this machine's host name, or start the server with --allow-host \(target.host)")
    }
  }

  /// Throws 403 for a browser that asks for a host which is not known to be this server's: a page whose name points
  /// here now is of one origin with us for it, and may read all that we answer. Over plain HTTP to a name, browsers are
  /// mostly known by their `User-Agent` alone. Some let a page's script change that, but none the `Sec-Fetch-` fields,
  /// which they send where they trust the connection (Fetch Metadata, W3C). Programs may ask by any name.
  ///
  /// - Parameter ownNames: in lower case.
  package static func checkHost(_ head: HTTPRequestHead, ownNames: Set<String>) throws(HTTPError) {
    guard isOfBrowser(head.headers), let own = head.authority, let target = Authority(own, defaultPort: 80),
      !isOwn(target, ownNames)
    else { return }
    throw HTTPError(
      status: 403,
      reason: "\(target.host) is not an allowed host name for this server (DNS rebinding protection); "
        + "use an IP address or this machine's host name, or start the server with "
        + "--allow-host \(target.host)")
  }

  private static func isSameOrigin(_ head: HTTPRequestHead, as page: Site) -> Bool {
    // A reverse proxy may have replaced `Host`. The browser has compared the page with the URL that it requested.
    if head.headers["Sec-Fetch-Site"] == "same-origin" { return true }
    guard let target = head.authority.flatMap({ Authority($0, defaultPort: page.defaultPort) }) else { return false }
    return target.port == page.authority.port && target.host.lowercased() == page.authority.host.lowercased()
  }

  private static func isOwn(_ target: Authority, _ ownNames: Set<String>) -> Bool {
    var host = target.host.lowercased()
    if ownNames.contains(host) { return true }
    // A name with its final full stop is the same name (RFC 1034, section 3.1).
    if host.hasSuffix(".") { host.removeLast() }
    return target.hostIsAddress || host == "localhost" || host.hasSuffix(".localhost") || ownNames.contains(host)
  }

  private static func isOfBrowser(_ headers: HTTPHeaders) -> Bool {
    headers["User-Agent"]?.hasPrefix("Mozilla/") == true || headers.hasName(startingWith: "sec-fetch-")
  }

  /// Nil for `null`, which a page without an origin of its own sends, and for what is no page of the web.
  private static func site(ofOrigin origin: String) -> Site? {
    for (scheme, port) in [("http://", UInt16(80)), ("https://", 443)] where origin.lowercased().hasPrefix(scheme) {
      return Authority(origin.dropFirst(scheme.count), defaultPort: port).map { ($0, port) }
    }
    return nil
  }
}
