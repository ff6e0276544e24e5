import Clockwork
import HTTP
package import Loop
package import TLS

/// Authenticates and authorizes the requests to a secured server. A client presents a bearer token, a login cookie that
/// contains a token, or a member's TLS client certificate.
///
/// Guarded by: the thread of the server's event loop.
package final class Doorkeeper: @unchecked Sendable {
  package var tokens: TokenList
  /// Maps the names in a client certificate to a role, or to nil if the certificate grants no access.
  private let holderMay: (CertifiedNames) -> AccessRole?
  private let log: Log
  private var failures = FailedCalls()
  private static let bearer = "bearer"

  package init(tokens: TokenList, log: Log, holderMay: @escaping (CertifiedNames) -> AccessRole? = { _ in nil }) {
    (self.tokens, self.log, self.holderMay) = (tokens, log, holderMay)
  }

  /// Returns whether the caller's credentials are still valid. Only tokens are rechecked, not certificates.
  func knows(_ caller: Caller) -> Bool { caller.digest == nil || tokens.callers.contains(caller) }

  /// Calls `pass` if the request is authorized, and otherwise responds with 401 or 403. Requests for the login page are
  /// handled here.
  ///
  /// - Parameters:
  ///   - role: the required role, or nil if the route is public.
  ///   - names: the names in the client certificate, if the client presented one.
  func receive(
    _ exchange: HTTPExchange, needing role: AccessRole?, from names: CertifiedNames?, _ pass: () -> Void
  ) {
    guard exchange.request.path != LoginPage.path else { return LoginPage.answer(exchange, self) }
    guard let role else { return pass() }
    let shown = Self.token(of: exchange.request.headers)
    let caller: Caller? =
      if let shown {
        tokens.caller(with: shown)
      } else if let names, let role = holderMay(names) {
        Caller(name: names.text, role: role)
      } else {
        nil
      }
    guard let caller else { return refuse(exchange, isWrong: shown != nil) }
    guard caller.role >= role else { return exchange.respond(.forbidden(caller, needing: role)) }
    exchange.caller = caller
    pass()
  }

  func caller(with token: AccessToken) -> Caller? { tokens.caller(with: token) }

  /// Rejects an unauthenticated request.
  ///
  /// - Parameter isWrong: whether the client presented an invalid token, rather than none.
  private func refuse(_ exchange: HTTPExchange, isWrong: Bool) {
    guard isWrong else { return Self.answer(exchange, isWrong: false) }
    punish(exchange) { Self.answer(exchange, isWrong: true) }
  }

  /// Records a failed authentication attempt and calls `answer`, after a delay if the client's address has failed
  /// repeatedly.
  func punish(_ exchange: HTTPExchange, _ answer: @escaping () -> Void) {
    let (pause, told) = failures.note(exchange.peer, at: exchange.loop.now)
    if let told {
      log.warning(
        "token_refused",
        ["address": exchange.peer.ip, "times": "\(told)", "effect": "further responses to it are increasingly delayed"])
    }
    guard pause > .zero else { return answer() }
    exchange.loop.schedule(after: pause) { answer() }
  }

  private static func answer(_ exchange: HTTPExchange, isWrong: Bool) {
    let isPage = exchange.request.methodIs("GET") && exchange.request.headers.accept.best(of: [.json, .html]) == .html
    guard !isPage else { return LoginPage.refuse(exchange, isWrong: isWrong) }
    let isProxied = hasProxyCredentials(exchange.request.headers)
    var problem: Problem = isWrong ? .wrongToken : isProxied ? .noCookie : .noToken
    // After a 401, a browser discards the proxy's password and asks for it again.
    if isProxied, exchange.request.headers["Sec-Fetch-Site"] != nil { problem.status = 403 }
    exchange.respond(problem)
  }

  /// Whether `Authorization` has another scheme, such as the basic auth of a reverse proxy, which nginx forwards.
  static func hasProxyCredentials(_ headers: HTTPHeaders) -> Bool {
    headers["Authorization"].map { $0.prefix { $0 != " " }.lowercased() != bearer } ?? false
  }

  private static func token(of headers: HTTPHeaders) -> AccessToken? {
    if let field = headers["Authorization"], !hasProxyCredentials(headers) {
      return AccessToken(field.dropFirst(bearer.count + 1).trimmed)
    }
    let pairs = headers.values("Cookie").flatMap { $0.split(separator: ";") }.map(\.trimmed)
    let own = pairs.first { $0.hasPrefix(LoginPage.cookie + "=") }
    return own.map { AccessToken(String($0.dropFirst(LoginPage.cookie.count + 1))) }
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

  fileprivate static let noCookie = unauthorized(
    "This member requires a token, and Authorization has no Bearer token. If a proxy needs that header, send "
      + "'Cookie: \(LoginPage.cookie)=TOKEN'. Commands read the token from IGNAREO_TOKEN.", "Bearer realm=\"ignareo\"")

  fileprivate static let wrongToken = unauthorized(
    "The token is not valid for this member: it may have been revoked or belong to another cluster.",
    "Bearer realm=\"ignareo\", error=\"invalid_token\"")

  private static func unauthorized(_ detail: String, _ challenge: String) -> Problem {
    var problem = Problem(status: 401, code: "unauthorized", title: "Authentication required", detail: detail)
    problem.headers = ["WWW-Authenticate": challenge]
    return problem
  }

  /// Returns the 403 for a caller whose role is lower than the required `role`.
  package static func forbidden(_ caller: Caller, needing role: AccessRole) -> Problem {
    Problem(
      status: 403, code: "forbidden", title: "Your role does not allow that",
      detail: "This requires the role '\(role.rawValue)', but '\(caller.name)' has '\(caller.role.rawValue)'.")
  }
}
