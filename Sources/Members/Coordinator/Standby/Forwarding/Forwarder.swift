import Clockwork
import Gossip
import HTTP
import Loop
import Net

/// Forwards additions to a queue from a standby to the active coordinator. A script that does not follow redirects
/// would take a 307 for success, and lose its task.
///
/// Guarded by: the loop's thread.
final class Forwarder: @unchecked Sendable {
  private static let connectTimeout = Duration.seconds(2)

  private let membership: Membership
  private let calls: MemberRequestBuilder
  private let scheme: Substring
  private let client: HTTPClient
  private let loop: EventLoop
  private let log: Log
  private var reachability = Reachability()
  /// Nil while a probe is in progress.
  private var nextProbe: Instant? = .zero
  private var inFlight: [ObjectIdentifier: ForwardedRequest] = [:]

  /// - Parameter address: this coordinator's URL.
  init(_ membership: Membership, calls: MemberRequestBuilder, address: String, on loop: EventLoop, log: Log) {
    self.membership = membership
    self.calls = calls
    self.loop = loop
    self.log = log
    scheme = address.prefix { $0 != "/" }
    client = HTTPClient(loop: loop)
  }

  var hasNoRoute: Bool { reachability.hasNoRoute }

  /// Call it after each look at the lease.
  func observe(_ active: String?) {
    let previous = reachability.url
    reachability.observe(active)
    // A coordinator that was replaced is probably frozen, and would keep its callers waiting.
    if reachability.url != previous { for request in Array(inFlight.values) { request.cancel() } }
    if let active, !reachability.wasReached, let nextProbe, loop.now >= nextProbe { probe(active) }
  }

  /// - Parameter refusal: makes the response if the active coordinator has certainly added nothing, from the cause.
  func forward(_ exchange: HTTPExchange, to active: String, refusal: @escaping (String) -> Problem) {
    observe(active)
    guard let request = request(exchange.request.pathAndQuery, at: active, method: "POST") else {
      return exchange.respond(refusal(Self.unverifiable))
    }
    let forwarded = ForwardedRequest(exchange, refusal: refusal)
    let id = ObjectIdentifier(forwarded)
    inFlight[id] = forwarded
    forwarded.start(request, from: membership.name, with: client) { [self] in inFlight[id] = nil }
  }

  func close() { client.close() }

  private static let unverifiable = "it is not a known member, or its TLS settings differ"

  /// Without this coordinator's certificate, so that the caller gets none of its rights.
  ///
  /// - Returns: nil if the peer could not be verified, or a token would travel unencrypted.
  private func request(_ target: String, at active: String, method: String) -> HTTPClientRequest? {
    guard active.hasPrefix(scheme) else { return nil }
    var request = HTTPClientRequest(active + target, method: method)
    if calls.tlsCredentials != nil {
      guard let (name, http) = member(at: active) else { return nil }
      request = calls.request(target, of: name, at: http, method: method)
      request.clientCertificate = nil
    }
    request.followsRedirects = false
    request.connectTimeout = Self.connectTimeout
    return request
  }

  /// A coordinator's URL has its address if its certificate lists that, and otherwise its name.
  private func member(at url: String) -> (name: String, http: Authority)? {
    let candidates = membership.members.filter { member in
      guard member.meta.role == .coordinator, let http = member.meta.http else { return false }
      return [http, Authority(host: member.name, port: http.port)].contains { url == "https://\($0)" }
    }
    let member = candidates.first(where: \.isAlive) ?? candidates.first
    return member.flatMap { member in member.meta.http.map { (member.name, $0) } }
  }

  // MARK: Probes

  private func probe(_ active: String) {
    let start = loop.now
    nextProbe = nil
    guard var request = request("/healthz", at: active, method: "GET") else {
      return finishProbe(of: active, since: start, failure: Self.unverifiable)
    }
    request.timeout = DatabaseLimits.lease
    client.start(request) { _ in
    } onEnd: { [self] result in
      var failure: String?
      if case .failure(let error) = result, error.isKnownUnprocessed { failure = error.message }
      finishProbe(of: active, since: start, failure: failure)
    }
  }

  private func finishProbe(of active: String, since start: Instant, failure: String?) {
    nextProbe = loop.now + DatabaseLimits.renewal
    guard let failure else { return reachability.recordSuccess(at: active) }
    let wasKnown = hasNoRoute
    reachability.recordFailure(at: active, during: start..<loop.now)
    guard hasNoRoute, !wasKnown else { return }
    log.warning(
      "forwarding_unavailable",
      [
        "active": active, "cause": failure, "effect": "additions to queues are redirected (307)",
        "way_out": "let this coordinator reach that address, trust its CA (--tls-client-ca), and --join its cluster",
      ])
  }
}
