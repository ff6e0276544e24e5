import Clockwork
import HTTP
package import Loop
package import TLS

/// Authenticates and authorizes the requests to a server that requires credentials. A client presents a bearer token, a
/// login cookie that contains a token, or a cluster member's TLS client certificate.
///
/// Guarded by: the thread of the server's event loop.
package final class RequestAuthenticator: @unchecked Sendable {
  package var tokens: TokenList
  /// Maps the names in a client certificate to a role, or to nil if the certificate grants no access.
  private let certificateRole: (CertifiedNames) -> AccessRole?
  private let log: Log
  private var failureThrottle = AuthenticationThrottle()
  private static let bearer = "bearer"

  package init(tokens: TokenList, log: Log, certificateRole: @escaping (CertifiedNames) -> AccessRole? = { _ in nil }) {
    self.tokens = tokens
    self.log = log
    self.certificateRole = certificateRole
  }

  /// Returns whether a client that authenticated earlier would still be accepted, that is, whether its token is still
  /// in `tokens`. A client that authenticated with a certificate has no token `digest`, and is always accepted.
  func isStillValid(_ caller: Caller) -> Bool { caller.digest == nil || tokens.callers.contains(caller) }

  /// Calls `next` if the request is authorized, and otherwise responds with 401 or 403. A request for the login page is
  /// passed to `LoginPage` instead, and never reaches `next`.
  ///
  /// - Parameters:
  ///   - role: the required role, or nil if the route is public.
  ///   - names: the names in the client certificate, if the client presented one. They are ignored if the request has a
  ///     token.
  func authorize(
    _ exchange: HTTPExchange, requiring role: AccessRole?, from names: CertifiedNames?, _ next: () -> Void
  ) {
    guard exchange.request.path != LoginPage.path else { return LoginPage.handle(exchange, self) }
    guard let role else { return next() }
    let presentedToken = Self.token(of: exchange.request.headers)
    let caller: Caller? =
      if let presentedToken {
        tokens.caller(with: presentedToken)
      } else if let names, let role = certificateRole(names) {
        Caller(name: names.text, role: role)
      } else {
        nil
      }
    guard let caller else { return reject(exchange, isTokenInvalid: presentedToken != nil) }
    guard caller.role >= role else { return exchange.respond(.forbidden(caller, requiring: role)) }
    exchange.caller = caller
    next()
  }

  func caller(with token: AccessToken) -> Caller? { tokens.caller(with: token) }

  /// Rejects an unauthenticated request.
  ///
  /// - Parameter isTokenInvalid: whether the client presented an invalid token, rather than none.
  private func reject(_ exchange: HTTPExchange, isTokenInvalid: Bool) {
    guard isTokenInvalid else { return Self.respondUnauthorized(exchange, isTokenInvalid: false) }
    throttle(exchange) { Self.respondUnauthorized(exchange, isTokenInvalid: true) }
  }

  /// Records a failed authentication attempt and calls `respond`, after a delay if the client's address has failed
  /// repeatedly.
  func throttle(_ exchange: HTTPExchange, _ respond: @escaping () -> Void) {
    let (delay, countToLog) = failureThrottle.recordFailure(exchange.peer, at: exchange.loop.now)
    if let countToLog {
      log.warning(
        "token_refused",
        [
          "address": exchange.peer.ip, "times": "\(countToLog)",
          "effect": "further responses to it are increasingly delayed",
        ])
    }
    guard delay > .zero else { return respond() }
    exchange.loop.schedule(after: delay) { respond() }
  }

  private static func respondUnauthorized(_ exchange: HTTPExchange, isTokenInvalid: Bool) {
    let wantsHTML =
      exchange.request.methodIs("GET") && exchange.request.headers.accept.best(of: [.json, .html]) == .html
    guard !wantsHTML else { return LoginPage.reject(exchange, isTokenInvalid: isTokenInvalid) }
    let isProxied = hasProxyCredentials(exchange.request.headers)
    var problem: Problem = isTokenInvalid ? .invalidToken : isProxied ? .noTokenBehindProxy : .noToken
    // The client authenticated to a reverse proxy, typically with basic auth. A 401 would make a browser discard that
    // password and prompt for it again, so browsers get 403 instead. A browser is recognized by its `Sec-Fetch-Site`
    // header.
    if isProxied, exchange.request.headers["Sec-Fetch-Site"] != nil { problem.status = 403 }
    exchange.respond(problem)
  }

  /// Returns whether `Authorization` has a scheme other than `Bearer`. Such credentials are assumed to be meant for a
  /// reverse proxy in front of this server. For example, nginx checks basic auth credentials and then forwards the
  /// header unchanged.
  static func hasProxyCredentials(_ headers: HTTPHeaders) -> Bool {
    headers["Authorization"].map { $0.prefix { $0 != " " }.lowercased() != bearer } ?? false
  }

  /// Returns the bearer token in `Authorization` or, if there is none, the token in the login cookie.
  private static func token(of headers: HTTPHeaders) -> AccessToken? {
    if let field = headers["Authorization"], !hasProxyCredentials(headers) {
      return AccessToken(field.dropFirst(bearer.count + 1).trimmed)
    }
    let pairs = headers.values("Cookie").flatMap { $0.split(separator: ";") }.map(\.trimmed)
    let loginCookie = pairs.first { $0.hasPrefix(LoginPage.cookie + "=") }
    return loginCookie.map { AccessToken(String($0.dropFirst(LoginPage.cookie.count + 1))) }
  }
}

extension Substring {
  fileprivate var trimmed: String {
    var text = self
    while text.first == " " { text.removeFirst() }
    while text.last == " " { text.removeLast() }
    return String(text)
  }
}

extension Problem {
  fileprivate static let noToken = unauthorized(
    "This member requires a token: send 'Authorization: Bearer TOKEN'. Commands read it from IGNAREO_TOKEN or "
      + "from the --secure directory; create one with `ignareo token new`.", "Bearer realm=\"ignareo\"")

  fileprivate static let noTokenBehindProxy = unauthorized(
    "This member requires a token, and Authorization has no Bearer token. If a proxy needs that header, send "
      + "'Cookie: \(LoginPage.cookie)=TOKEN'. Commands read the token from IGNAREO_TOKEN.", "Bearer realm=\"ignareo\"")

  fileprivate static let invalidToken = unauthorized(
    "The token is not valid for this member: it may have been revoked or belong to another cluster.",
    "Bearer realm=\"ignareo\", error=\"invalid_token\"")

  private static func unauthorized(_ detail: String, _ challenge: String) -> Problem {
    var problem = Problem(status: 401, code: "unauthorized", title: "Authentication required", detail: detail)
    problem.headers = ["WWW-Authenticate": challenge]
    return problem
  }

  /// Returns the 403 for a caller whose role is lower than the required `role`.
  package static func forbidden(_ caller: Caller, requiring role: AccessRole) -> Problem {
    Problem(
      status: 403, code: "forbidden", title: "Your role does not allow that",
      detail: "This requires the role '\(role.rawValue)', but '\(caller.name)' has '\(caller.role.rawValue)'.")
  }
}
