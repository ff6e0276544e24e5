import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Takes one request to the active coordinator: tries each URL, follows a standby's redirect, and waits out a takeover.
///
/// It resends requests that may have arrived, so one that creates something must have an `Idempotency-Key`.
/// Among several URLs, such a request is resent only to coordinators that share their keys.
struct Failover {
  typealias Response = CoordinatorCall.Response

  /// Problems by which a coordinator says that another one, or a later attempt, will serve the request.
  private static let transientCodes: Set = [
    "starting", "draining", "standby", "deposed", "twin_active", "journal_failing",
  ]

  /// Ends with an error instead of resending a request that may have arrived.
  var sendsOnce = false
  private let client: ClusterClient
  private var request: HTTPClientRequest
  private var round: FailoverRound
  private var resends = ResendGuard()
  /// Why each coordinator of this round did not serve it.
  private var causes: [String] = []
  private var advice: String?
  /// Whether there is reason to expect a coordinator: something has responded, or a change has been sent.
  private var isWorthWaiting: Bool
  /// Whether an attempt without a response may have reached a coordinator.
  private(set) var mayHaveArrived = false
  /// False as long as every connection for the request was refused.
  private(set) var hasConnected = false

  init(_ request: HTTPClientRequest, _ client: ClusterClient) {
    (self.client, self.request, isWorthWaiting) = (client, request, client.group.exists)
    round = FailoverRound(client.group.listed, first: client.group.preferred)
  }

  /// - Parameter rewind: prepares the body for another attempt; false if it cannot be sent again.
  /// - Returns: a 2xx response.
  mutating func run(
    rewind: () -> Bool = { true }, _ attempt: (CoordinatorCall) async throws(Failure) -> CoordinatorCall.Outcome
  ) async throws(Failure) -> Response {
    var patience: Patience?
    while true {
      while let url = round.next() {
        guard try await maySend(to: url) else { continue }
        switch try await attempt(CoordinatorCall(request, at: url, client)) {
        case .success(let response):
          hasConnected = true
          if try isFinal(response, from: url) { return response }
        case .failure(let error):
          hasConnected = hasConnected || !error.isRefused
          if !error.isRefused { resends.recordLostResponse(from: url, journal: client.group.journals[url]) }
          if error.code == .timeout || error.code == .closed {
            mayHaveArrived = mayHaveArrived || !error.isKnownUnprocessed
            if mayHaveArrived, request.method != "GET" { isWorthWaiting = true }
          }
          try record(error, at: url)
          if sendsOnce, !error.isKnownUnprocessed { throw responseLost }
        }
        if sendsOnce, mayHaveArrived { throw responseLost }
        guard !Task.isCancelled else { throw Failure("interrupted", status: .interrupted) }
        guard rewind() else { throw notResent }
      }
      guard isWorthWaiting else { throw unavailable }
      let start = client.group.recordOutage(client.isEmbedded ? nil : "\(unavailable)", at: MonotonicClock.now)
      // A load balancer chooses its coordinator for each connection, and a kept-alive one may lead to a standby.
      request.headers["Connection"] = "close"
      // Its own deadline stays, even if other requests succeed meanwhile.
      patience = patience ?? Patience(client, since: start)
      try await patience?.wait(after: unavailable)
      (round, causes, advice) = (FailoverRound(client.group.listed, first: client.group.preferred), [], nil)
    }
  }

  /// Asks for the coordinator's journal before the first attempt, because after a lost response it may be gone.
  private mutating func maySend(to url: CoordinatorURL) async throws(Failure) -> Bool {
    guard request.headers["Idempotency-Key"] != nil, client.group.listed.count > 1 else { return true }
    if client.group.journals[url] == nil {
      let outcome = await CoordinatorCall(client.request("/status"), at: url, client).fetch()
      guard !Task.isCancelled else { throw Failure("interrupted", status: .interrupted) }
      switch outcome {
      case .failure(let error):
        try record(error, at: url)
        return false
      case .success(let response) where (502...504).contains(response.status):
        isWorthWaiting = true
        causes.append("\(url) responds with \(response.status)")
        return false
      case .success(let response):
        client.group.journals[url] = (try? JSONValue.parse(response.body))?["journal_id"]?.string
      }
    }
    guard let origin = resends.origin, !resends.allows(url, journal: client.group.journals[url]) else { return true }
    causes.append("\(url) is skipped: it does not share the journal of \(origin), which may have accepted the request")
    return false
  }

  /// - Throws: the coordinator's refusal.
  private mutating func isFinal(_ response: Response, from url: CoordinatorURL) throws(Failure) -> Bool {
    if [301, 302, 307, 308].contains(response.status) {
      try redirect(to: response.headers["Location"] ?? "", from: url)
      return false
    }
    guard !(200..<300).contains(response.status) else {
      client.group.recordActive(url)
      return true
    }
    let refusal = Self.refusal(response, from: url)
    if client.isEmbedded, !["starting", "key_in_use"].contains(refusal.code) { throw refusal.forEmbeddedRun }
    let isProxy = (502...504).contains(response.status) && refusal.code == nil
    // An earlier attempt holds the key until the coordinator has committed or discarded it.
    let isOwnKey = refusal.code == "key_in_use" && mayHaveArrived
    // A command that waited at a trial copy would take effect as soon as the live coordinator stops.
    let isTrialCopy = refusal.code == "twin_active" && client.group.listed.count == 1
    guard isProxy || isOwnKey || Self.transientCodes.contains(refusal.code ?? "") && !isTrialCopy else {
      if refusal.status != .unreachable { client.group.recordActive(url) }
      throw refusal
    }
    (isWorthWaiting, mayHaveArrived) = (true, mayHaveArrived || isProxy)
    if isProxy { resends.recordLostResponse(from: url, journal: client.group.journals[url]) }
    causes.append(isProxy ? "the proxy at \(url) responds with \(response.status)" : "\(url): \(refusal)")
    return false
  }

  private mutating func redirect(to location: String, from url: CoordinatorURL) throws(Failure) {
    guard let target = CoordinatorURL(location: location, of: request.url) else {
      let shown = Table.printable(String(location.prefix { $0 != "?" }.prefix(200)))
      throw Failure(
        "\(url) redirects to '\(shown)', which is not a coordinator: check the URL", status: .unreachable)
    }
    isWorthWaiting = true
    causes.append("\(url) redirects to \(target)")
    if client.group.listed.contains(target) || url.mayRedirect(to: target, client.access) {
      round.redirect(to: target)
    } else {
      advice =
        "That redirect was not followed, because it could expose the token or the tasks. "
        + "If you trust its target, list it: --coordinator \(client.group.text),\(target)"
    }
  }

  private mutating func record(_ error: HTTPClientError, at url: CoordinatorURL) throws(Failure) {
    switch error.code {
    case .badURL, .badRequest, .tooLarge, .headTooLarge, .tooManyRedirects, .forbidden: throw Failure(error.message)
    case .tls where client.access.authorities == nil:
      advice = advice ?? "Pass the cluster's CA: --ca FILE, or --secure DIR with the cluster's directory."
    case .tls:
      advice =
        advice ?? "Use a host name that its certificate lists (`ignareo certs issue NAME --host HOST` adds one), "
        + "renew an expired certificate, or get the cluster's current authorities.pem."
    case .timeout, .closed, .dns, .connect, .protocolError, .cancelled: break
    }
    causes.append("the coordinator at \(url) cannot be reached: \(error.message)")
  }

  private var unavailable: Failure {
    guard !client.isEmbedded else { return .stalled }
    let start = "Start a cluster with `ignareo up`, or set its address: --coordinator URL or IGNAREO_COORDINATOR."
    let advice = advice ?? (isWorthWaiting ? nil : start)
    return Failure((causes + [advice].compactMap(\.self)).joined(separator: "\n"), status: .unreachable)
  }

  private var responseLost: Failure {
    let cause = "The request may have taken effect, wholly or in part, so it was not sent again."
    return Failure((causes + [cause]).joined(separator: "\n"), status: .unreachable)
  }

  private var notResent: Failure {
    guard !client.isEmbedded else { return .stalled }
    let cause = "The input was too large to keep for another attempt; repeat the command."
    return Failure((causes + [cause]).joined(separator: "\n"), status: .unreachable)
  }

  private static func refusal(_ response: Response, from url: CoordinatorURL) -> Failure {
    let status = response.status
    guard let problem = try? JSONValue.parse(response.body), problem.kind == .object else {
      return status == 404 ? .notACoordinator(url.description) : Failure(explain(status, ofProxy: url))
    }
    let wait = response.headers["Retry-After"].map { " (retry in \(Table.printable($0)) s)" } ?? ""
    // A gateway's errors may be problem documents too, of its own types.
    let prefix = "urn:ignareo:problem:"
    let code = problem["type"]?.string.flatMap { $0.hasPrefix(prefix) ? String($0.dropFirst(prefix.count)) : nil }
    let isTransient = transientCodes.contains(code ?? "")
    return Failure(Refusal(status: status, problem: problem).text + (isTransient ? "" : wait), code: code)
  }

  /// A coordinator's errors are problem documents, so an error without one comes from a proxy.
  private static func explain(_ status: Int, ofProxy url: CoordinatorURL) -> String {
    switch status {
    case 401 where url.basicAuth != nil: "the proxy at \(url) rejects the user name or password (401)"
    case 401: "the proxy at \(url) requires authentication (401); for basic auth, use https://USER:PASSWORD@HOST/PATH"
    case 413: "the proxy at \(url) rejects the request as too large (413); in nginx, raise client_max_body_size"
    default: "the coordinator returned \(status)"
    }
  }
}

extension Failure {
  static func notACoordinator(_ url: String) -> Failure {
    Failure("\(url) responds, but is not a coordinator: check the URL", status: .unreachable)
  }
}
