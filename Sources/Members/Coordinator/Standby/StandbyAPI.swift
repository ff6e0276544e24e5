import Gossip
import HTTP
import JSON
import Messages
import Net

/// The HTTP API of a standby coordinator. It serves its own health, status and metrics, forwards writes to the active
/// coordinator, and redirects everything else to it.
///
/// Guarded by: the loop's thread, on which the server calls it.
final class StandbyAPI: HTTPHandler, @unchecked Sendable {
  /// Nil until the coordinator has joined its cluster.
  var name: String?
  /// Nil until the journal has been read.
  var journalID: String?
  /// Returns the URL of the active coordinator, if known.
  var activeURL: () -> String? = { nil }
  /// Nil until the coordinator has joined its cluster.
  var forwarder: Forwarder?
  /// Why this standby is currently unable to take over; nil if it is healthy.
  var failure: String?
  var expiries: () -> [CertificateExpiry] = { [] }
  var groupMetrics = GroupMetrics()
  private lazy var description = CoordinatorDescription.json()

  /// The access role that a client needs for this request.
  func role(for request: HTTPRequestHead) -> AccessRole? {
    guard let route = CoordinatorRoute(request.pathSegments) else { return .read }
    return route.template.role(isSafe: request.isSafe)
  }

  func accepts(redirectMark: String) -> Bool { redirectMark == journalID }

  func handle(_ exchange: HTTPExchange) {
    let request = exchange.request
    exchange.outlastsHalfClose = true
    guard let route = CoordinatorRoute(request.pathSegments) else { return exchange.respond(.notFound(request.path)) }
    guard let operation = route.template.operation(for: exchange) else { return }
    if route == .alive { return exchange.respond(json: Array(#"{"status":"alive"}"#.utf8)) }
    guard let name else { return exchange.respond(.starting) }
    switch route {
    case .status: operation.check(exchange) { [self] in exchange.respond(json: status(name)) }
    case .metrics: exchange.respondMetrics(write)
    case .openAPI: operation.check(exchange) { [self] in exchange.respond(json: description) }
    case .ready: exchange.respond(problem(status: 503))
    // A login's cookie must come from the server whose pages the browser will load.
    case .login: refer(exchange, status: 307)
    default: if request.isSafe { refer(exchange, status: 307) } else { forward(exchange) }
    }
  }

  private func forward(_ exchange: HTTPExchange) {
    let refuse = { [self] (cause: String) in refer(exchange, status: 503, becauseForwardingFailed: cause) }
    // Two standbys may each consider the other active.
    guard !exchange.request.headers.contains(ForwardedRequest.header) else { return refuse("it was forwarded before") }
    guard exchange.caller?.hasToken != false else { return refuse("a client certificate cannot be passed on") }
    guard let active = activeURL(), let forwarder else { return refer(exchange, status: 503) }
    forwarder.forward(exchange, to: active, refuse: refuse)
  }

  /// Responds with the active coordinator's `Location`, or with a plain 503 if none is known. A write gets 503, because
  /// `curl -f` would take a 307 for success.
  private func refer(_ exchange: HTTPExchange, status: Int, becauseForwardingFailed cause: String? = nil) {
    // Close the connection, because through a TCP load balancer the client's next connection may reach the active
    // coordinator.
    exchange.closeAfterResponse()
    guard let active = activeURL() else { return exchange.respond(problem(status: 503)) }
    var problem = problem(status: status)
    if let cause {
      problem.detail =
        "Nothing was changed. Send the request to the active coordinator at \(active), because it could "
        + "not be forwarded: \(cause)."
    }
    problem.headers["Location"] = active + exchange.request.pathAndQuery
    if status == 307 { problem.headers[RedirectMark.fieldName] = journalID }
    exchange.respond(problem)
  }

  private func problem(status: Int) -> Problem {
    let detail =
      activeURL().map { "The active coordinator is at \($0)." }
      ?? failure.map { "It cannot take over: \($0)." } ?? "No coordinator is active yet; try again in a second."
    return Problem(
      status: status, code: "standby", title: "This coordinator is a standby", detail: detail,
      retryAfter: status == 503 ? 1 : nil)
  }

  private func status(_ name: String) -> [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("name", name)
      $0.member("role", "coordinator")
      $0.member("version", Release.version)
      $0.member("standby", true)
      $0.member("journal_id", ifPresent: journalID)
      $0.key("active")
      if let active = activeURL() { $0.string(active) } else { $0.null() }
      $0.member("journal_error", ifPresent: failure)
    }
    return writer.bytes
  }

  private func write(into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_journal_failing", "1 while the journal cannot be written.", failure == nil ? 0 : 1)
    groupMetrics.write(isActive: false, into: &metrics)
    expiries().write(into: &metrics)
  }
}

extension HTTPRequestHead {
  /// The path and query string, even if the request target is in absolute form.
  var pathAndQuery: String { path + target.drop { $0 != "?" } }
}
