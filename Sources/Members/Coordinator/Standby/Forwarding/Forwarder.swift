import Clockwork
import Gossip
import HTTP
import Loop
import Net

/// Forwards writes from a standby coordinator to the active one. They are not redirected, because a script that does
/// not follow redirects would mistake a 307 for success.
///
/// It also probes the active coordinator's `/healthz`, to detect whether forwarding is possible at all.
///
/// Guarded by: the loop's thread.
final class Forwarder: @unchecked Sendable {
  private static let connectTimeout = Duration.seconds(2)
  /// Each request takes a second file descriptor, and the database and gossip need theirs.
  private static let maxInFlight = min(10_000, ProcessSetup.openFileLimit / 4)

  private let membership: Membership
  private let requestBuilder: MemberRequestBuilder
  private let scheme: Substring
  private let client: HTTPClient
  private let loop: EventLoop
  private let log: Log
  private var reachability = Reachability()
  /// The earliest time for the next probe. Nil while a probe is in progress.
  private var nextProbe: Instant? = .zero
  private var inFlight: [ObjectIdentifier: ForwardedRequest] = [:]

  /// - Parameter address: this coordinator's URL.
  init(_ membership: Membership, requestBuilder: MemberRequestBuilder, address: String, on loop: EventLoop, log: Log) {
    self.membership = membership
    self.requestBuilder = requestBuilder
    self.loop = loop
    self.log = log
    scheme = address.prefix { $0 != "/" }
    var configuration = HTTPClientConfiguration()
    // No request may wait for a connection, because a followed batch keeps its own for hours. One more is for probes.
    configuration.maxConnections = Self.maxInFlight + 1
    configuration.maxConnectionsPerHost = Self.maxInFlight + 1
    client = HTTPClient(loop: loop, configuration: configuration)
  }

  /// Call this with the active coordinator's URL each time the standby has checked which coordinator is active.
  func observe(_ active: String?) {
    let previous = reachability.url
    reachability.observe(active)
    // Cancel the requests to a coordinator that was replaced, because it is probably frozen and would keep the clients
    // waiting.
    if reachability.url != previous { for request in Array(inFlight.values) { request.cancel() } }
    if let active, !reachability.wasReached, let nextProbe, loop.now >= nextProbe { probe(active) }
  }

  /// - Parameter refuse: responds with an error that has this cause. Called only if the request has certainly had no
  ///   effect.
  func forward(_ exchange: HTTPExchange, to active: String, refuse: @escaping (_ cause: String) -> Void) {
    observe(active)
    guard !reachability.hasNoRoute else { return refuse("this standby cannot connect to it") }
    guard inFlight.count < Self.maxInFlight else { return refuse("\(inFlight.count) others are being forwarded") }
    guard let request = request(exchange.request.pathAndQuery, at: active, method: exchange.request.method) else {
      return refuse(Self.unverifiable)
    }
    let forwarded = ForwardedRequest(exchange, refuse: refuse)
    let id = ObjectIdentifier(forwarded)
    inFlight[id] = forwarded
    forwarded.start(request, from: membership.name, with: client) { [self] in inFlight[id] = nil }
  }

  var isIdle: Bool { inFlight.isEmpty }

  func close() { client.close() }

  private static let unverifiable = "it is not a known member, or its TLS settings differ"

  /// Builds a request to the active coordinator. It omits this coordinator's client certificate, so that the client
  /// does not gain this coordinator's privileges.
  ///
  /// - Returns: nil if the peer could not be verified, or a token would be sent unencrypted.
  private func request(_ target: String, at active: String, method: String) -> HTTPClientRequest? {
    guard active.hasPrefix(scheme) else { return nil }
    var request = HTTPClientRequest(active + target, method: method)
    if requestBuilder.tlsCredentials != nil {
      guard let (name, http) = member(at: active) else { return nil }
      request = requestBuilder.request(target, of: name, at: http, method: method)
      request.clientCertificate = nil
    }
    request.followsRedirects = false
    request.connectTimeout = Self.connectTimeout
    return request
  }

  /// Finds the coordinator with this URL. The URL contains the coordinator's address if its certificate lists that
  /// address, and otherwise its name.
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
      // Only a request that certainly never reached the server counts as a failure.
      if case .failure(let error) = result, error.isKnownUnprocessed { failure = error.message }
      finishProbe(of: active, since: start, failure: failure)
    }
  }

  private func finishProbe(of active: String, since start: Instant, failure: String?) {
    nextProbe = loop.now + DatabaseLimits.renewalInterval
    guard let failure else { return reachability.recordSuccess(at: active) }
    let hadNoRoute = reachability.hasNoRoute
    reachability.recordFailure(at: active, during: start..<loop.now)
    guard reachability.hasNoRoute, !hadNoRoute else { return }
    log.warning(
      "forwarding_unavailable",
      [
        "active": active, "cause": failure, "effect": "writes get 503, with the active coordinator's Location",
        "way_out": "let this coordinator reach that address, trust its CA (--tls-client-ca), and --join its cluster",
      ])
  }
}
