import Gossip
import HTTP
import JSON
import Messages
import Net

/// The HTTP API of a standby coordinator. It serves its own health, status and metrics, forwards requests that add
/// tasks to a queue, and redirects everything else to the active coordinator.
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
    guard let route = CoordinatorRoute(request.pathSegments) else { return exchange.respond(.notFound(request.path)) }
    let methods = route.template.methods
    guard methods.contains(request.method) else {
      return exchange.respond(.methodNotAllowed(request.method, request.path, allow: methods.joined(separator: ", ")))
    }
    if route == .alive { return exchange.respond(json: Array(#"{"status":"alive"}"#.utf8)) }
    guard let name else { return exchange.respond(.starting) }
    switch route {
    case .status: exchange.respond(json: status(name))
    case .metrics: exchange.respondMetrics(write)
    case .openAPI: exchange.respond(json: description)
    case .ready: exchange.respond(problem(status: 503))
    case .queueTasks where request.methodIs("POST"): forward(exchange)
    default: redirect(exchange, to: activeURL())
    }
  }

  private func forward(_ exchange: HTTPExchange) {
    // Never forward a request twice, because two standbys may each consider the other active.
    guard !exchange.request.headers.contains(ForwardedRequest.header) else { return redirect(exchange, to: nil) }
    // Redirect a client that authenticated with a certificate rather than a token, because a certificate cannot be
    // forwarded.
    // `hasNoRoute` means that this standby cannot connect to the active coordinator, although the client may.
    guard let active = activeURL(), let forwarder, !forwarder.hasNoRoute, exchange.caller?.hasToken != false else {
      return redirect(exchange, to: activeURL())
    }
    var problem = problem(status: 503)
    forwarder.forward(exchange, to: active) { cause in
      problem.detail = "Nothing was added, because forwarding to the active coordinator at \(active) failed: \(cause)."
      return problem
    }
  }

  private func redirect(_ exchange: HTTPExchange, to active: String?) {
    // Close the connection, because through a TCP load balancer the client's next connection may reach the active
    // coordinator.
    exchange.closeAfterResponse()
    guard let active else { return exchange.respond(problem(status: 503)) }
    var headers: HTTPHeaders = ["Location": active + exchange.request.pathAndQuery]
    headers[RedirectMark.fieldName] = journalID
    exchange.respond(problem(status: 307), headers: headers)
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
