import HTTP

/// The `/login` page, where a browser submits an access token and gets it back as an `HttpOnly`, `SameSite=Strict`
/// cookie.
///
/// Every URL in the page is relative, because a reverse proxy may expose this server under a sub-path.
package enum LoginPage {
  package static let path = "/login"
  package static let cookie = "ignareo"
  package static let operations =
    RouteOperation.reads(nil) + [RouteOperation("POST", nil, takesBody: true), RouteOperation("DELETE", nil)]
  private static let maxBodyBytes = 4_096
  private static let cookieMaxAgeSeconds = 30 * 86_400

  /// Handles a request for the login page on a server that does not require authentication.
  package static func handle(_ exchange: HTTPExchange) { handle(exchange, nil) }

  static func handle(_ exchange: HTTPExchange, _ authenticator: RequestAuthenticator?) {
    switch exchange.request.method {
    case "POST":
      exchange.collectBody(upTo: maxBodyBytes) { result in
        switch result {
        case .success(let body): logIn(exchange, Query(body), authenticator)
        case .failure(let error): exchange.respond(error)
        }
      }
    case "DELETE": exchange.respond(status: 204, headers: ["Set-Cookie": setCookieValue("", maxAge: 0, exchange)])
    case "GET", "HEAD": show(exchange, status: 200, isTokenInvalid: false, isUnauthenticated: authenticator == nil)
    default:
      exchange.respond(.methodNotAllowed(exchange.request.method, path, allow: "GET, HEAD, POST, DELETE"))
    }
  }

  private static func logIn(_ exchange: HTTPExchange, _ form: Query, _ authenticator: RequestAuthenticator?) {
    let next = "." + (form["next"].flatMap { isLocalPath($0) ? $0 : nil } ?? "/")
    guard let authenticator else { return exchange.respond(status: 303, headers: ["Location": next]) }
    let token = AccessToken(form["token"] ?? "")
    guard authenticator.caller(with: token) != nil else {
      return authenticator.throttle(exchange) { reject(exchange, isTokenInvalid: true) }
    }
    let cookie = setCookieValue(token.text, maxAge: cookieMaxAgeSeconds, exchange)
    exchange.respond(status: 303, headers: ["Location": next, "Set-Cookie": cookie, "Cache-Control": "no-store"])
  }

  /// Returns the `Set-Cookie` value. It has no `Path` attribute, so the browser scopes the cookie to the directory that
  /// contains the login page. If a reverse proxy exposes this server under a sub-path, applications under other paths
  /// therefore do not receive the token.
  private static func setCookieValue(_ value: String, maxAge seconds: Int, _ exchange: HTTPExchange) -> String {
    // Behind a proxy that terminates TLS, this connection is plaintext. The `Origin` header still shows whether the
    // browser uses HTTPS.
    let isSecure = exchange.isOverTLS || exchange.request.headers["Origin"]?.hasPrefix("https://") == true
    return "\(cookie)=\(value); Max-Age=\(seconds); HttpOnly; SameSite=Strict\(isSecure ? "; Secure" : "")"
  }

  /// Returns whether `path` is local to this server, to prevent open redirects. A leading slash is not enough, because
  /// browsers resolve `//host` and `/\host` to another host.
  private static func isLocalPath(_ path: String) -> Bool {
    // Only printable ASCII characters other than space and backslash (0x5c) are allowed.
    path.hasPrefix("/") && !path.hasPrefix("//") && path.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && $0 != 0x5c }
  }

  /// Responds to an unauthenticated browser with the login form.
  static func reject(_ exchange: HTTPExchange, isTokenInvalid: Bool) {
    // The browser may have sent a Basic auth password for a reverse proxy in front of this server. A 401 would make the
    // browser discard that password and prompt for it again, so the status is 403 in that case.
    show(
      exchange, status: RequestAuthenticator.hasProxyCredentials(exchange.request.headers) ? 403 : 401,
      isTokenInvalid: isTokenInvalid)
  }

  private static func show(_ exchange: HTTPExchange, status: Int, isTokenInvalid: Bool, isUnauthenticated: Bool = false)
  {
    let target = exchange.request.target
    let next = exchange.request.path == path || !isLocalPath(target) ? "/" : target
    // The form is also shown at other paths, so it needs the relative path from the requested URL up to the server's
    // root.
    let root = "." + String(repeating: "/..", count: max(0, exchange.request.pathSegments.count - 1))
    let body =
      isUnauthenticated
      ? "<p>This member does not require a token. <a href=\"./\">Continue</a></p>"
      : """
      \(isTokenInvalid ? "<p role=\"alert\">This token is not valid for this cluster.</p>" : "")
      <form method="post" action="\(root)\(path)">
      <input type="hidden" name="next" value="\(HTMLText.escaped(next))">
      <label>Token <input type="password" name="token" autocomplete="current-password" required autofocus></label>
      <button>Sign in</button></form>
      <p>The cluster's operator creates tokens with <code>ignareo token new</code>.</p>
      """
    var headers = HTMLText.headers(allowsInlineStyle: true)
    headers.add("Cache-Control", "no-store")
    if status == 401 { headers.add("WWW-Authenticate", "Bearer realm=\"ignareo\"") }
    exchange.respond(status: status, headers: headers, body: Array((head + body + "</main></body></html>\n").utf8))
  }

  private static let head = """
    <!doctype html>
    <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
    <title>Ignareo</title><style>
    :root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif }
    main { margin: 20vh auto; max-width: 24rem; padding: 0 1rem } label { display: block; margin-bottom: .75rem }
    input { box-sizing: border-box; font: inherit; padding: .5rem; width: 100% }
    button { font: inherit; padding: .4rem 1rem }
    </style></head><body><main><h1>Ignareo</h1>

    """
}
