import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Delivers one request to the active coordinator. It tries each URL in turn, follows redirects from standbys, and
/// retries with backoff while a standby takes over.
///
/// A request may be resent even though it has already arrived, so a request that creates something must have an
/// `Idempotency-Key`. If several URLs are listed, such a request is resent only to coordinators that share a journal,
/// and therefore know the same idempotency keys.
struct Failover {
  typealias Response = CoordinatorCall.Response

  /// Error codes which mean that another coordinator, or a later attempt, can serve the request. `deposed` comes from a
  /// coordinator that another has replaced, and `twin_active` from one that runs on a copy of a live coordinator's
  /// data.
  private static let transientCodes: Set = [
    "starting", "draining", "standby", "deposed", "twin_active", "journal_failing",
  ]

  /// If true, `run` throws instead of resending a request that may have arrived.
  var sendsOnce = false
  private let client: ClusterClient
  private var request: HTTPClientRequest
  /// The coordinators that remain to be tried in the current round (one pass over all coordinators).
  private var round: FailoverRound
  /// Remembers the coordinator whose response was lost, and so decides where the request may be resent.
  private var resendGuard = ResendGuard()
  /// For each coordinator tried in this round, the reason why it did not serve the request.
  private var causes: [String] = []
  /// A suggested fix to append to the error message.
  private var advice: String?
  /// Whether to retry after a failed round. True once any server has responded, or a non-GET request may have arrived.
  private var isWorthWaiting: Bool
  /// Whether an attempt that got no response may have reached a coordinator.
  private(set) var mayHaveArrived = false
  /// Whether any connection attempt was not refused. If false, the caller knows that none of the request was sent.
  private(set) var hasConnected = false

  init(_ request: HTTPClientRequest, _ client: ClusterClient) {
    self.client = client
    self.request = request
    isWorthWaiting = client.group.hasResponded
    round = FailoverRound(client.group.listed, first: client.group.preferred)
  }

  /// Calls `attempt` for one coordinator after another until the request succeeds.
  ///
  /// - Parameter rewind: prepares the request body for another attempt, and returns false if the body cannot be resent.
  /// - Returns: a 2xx response.
  mutating func run(
    rewind: () -> Bool = { true }, _ attempt: (CoordinatorCall) async throws(Failure) -> CoordinatorCall.Outcome
  ) async throws(Failure) -> Response {
    var backoff: RetryBackoff?
    while true {
      while let url = round.next() {
        guard try await maySend(to: url) else { continue }
        switch try await attempt(CoordinatorCall(request, at: url, client)) {
        case .success(let response):
          hasConnected = true
          if try isFinal(response, from: url) { return response }
        case .failure(let error):
          // `isRefused` means that the TCP connection was refused, so the request cannot have arrived.
          hasConnected = hasConnected || !error.isRefused
          if !error.isRefused { resendGuard.recordLostResponse(from: url, journal: client.group.journalIDs[url]) }
          // After a timeout or a closed connection, the request may have arrived, unless the HTTP client knows that the
          // server did not process it. A write that may have arrived is retried so that its outcome becomes known.
          if error.code == .timeout || error.code == .closed {
            mayHaveArrived = mayHaveArrived || !error.isKnownUnprocessed
            if mayHaveArrived, request.method != "GET" { isWorthWaiting = true }
          }
          try recordFailure(error, at: url)
          if sendsOnce, !error.isKnownUnprocessed { throw responseLost }
        }
        if sendsOnce, mayHaveArrived { throw responseLost }
        guard !Task.isCancelled else { throw Failure("interrupted", status: .interrupted) }
        guard rewind() else { throw notResent }
      }
      guard isWorthWaiting else { throw unavailable }
      let outageStart = client.group.recordOutage(client.isEmbedded ? nil : "\(unavailable)", at: MonotonicClock.now)
      // A load balancer picks a coordinator per connection, so a kept-alive connection could stay pinned to a standby.
      request.headers["Connection"] = "close"
      // This request keeps its first deadline, even if other requests succeed in the meantime and end the outage.
      backoff = backoff ?? RetryBackoff(client, since: outageStart)
      try await backoff?.wait(after: unavailable)
      round = FailoverRound(client.group.listed, first: client.group.preferred)
      causes = []
      advice = nil
    }
  }

  /// Returns whether the request may be sent to `url` without the risk of running twice. Fetches the coordinator's
  /// journal ID before the first attempt, because the coordinator may be gone after a response is lost.
  private mutating func maySend(to url: CoordinatorURL) async throws(Failure) -> Bool {
    guard request.headers["Idempotency-Key"] != nil, client.group.listed.count > 1 else { return true }
    if client.group.journalIDs[url] == nil {
      let outcome = await CoordinatorCall(client.request("/status"), at: url, client).fetch()
      guard !Task.isCancelled else { throw Failure("interrupted", status: .interrupted) }
      switch outcome {
      case .failure(let error):
        try recordFailure(error, at: url)
        return false
      // These statuses come from a proxy that cannot reach the coordinator.
      case .success(let response) where (502...504).contains(response.status):
        isWorthWaiting = true
        causes.append("\(url) responds with \(response.status)")
        return false
      case .success(let response):
        client.group.journalIDs[url] = (try? JSONValue.parse(response.body))?["journal_id"]?.string
      }
    }
    guard let firstRecipient = resendGuard.firstRecipient,
      !resendGuard.allows(url, journal: client.group.journalIDs[url])
    else { return true }
    causes.append(
      "\(url) is skipped: it does not share the journal of \(firstRecipient), which may have accepted the request")
    return false
  }

  /// Returns true for a 2xx response, and false if the request should be tried again or at another coordinator.
  ///
  /// - Throws: the error in the response, unless that error is transient.
  private mutating func isFinal(_ response: Response, from url: CoordinatorURL) throws(Failure) -> Bool {
    if [301, 302, 307, 308].contains(response.status) {
      try redirect(to: response.headers["Location"] ?? "", from: url)
      return false
    }
    guard !(200..<300).contains(response.status) else {
      client.group.recordActive(url)
      return true
    }
    let rejection = Self.failure(response, from: url)
    // An in-process coordinator has no standby, so only these two errors are worth a retry.
    if client.isEmbedded, !["starting", "key_in_use"].contains(rejection.code) { throw rejection.forEmbeddedRun }
    let isProxyError = (502...504).contains(response.status) && rejection.code == nil
    // An earlier attempt of this request holds the idempotency key until the coordinator commits or discards that
    // attempt.
    let isOwnKeyInUse = rejection.code == "key_in_use" && mayHaveArrived
    // If the only URL is a coordinator that runs on a copy of live data, do not wait, because the command would take
    // effect on the copy as soon as the live coordinator stops.
    let isOnlyACopy = rejection.code == "twin_active" && client.group.listed.count == 1
    // Retry after a proxy error, a conflict with this request's own earlier attempt, or a transient error. Any other
    // rejection is final.
    guard isProxyError || isOwnKeyInUse || Self.transientCodes.contains(rejection.code ?? "") && !isOnlyACopy else {
      if rejection.status != .unreachable { client.group.recordActive(url) }
      throw rejection
    }
    isWorthWaiting = true
    // A proxy may have forwarded the request before it failed, so its error counts as a lost response.
    mayHaveArrived = mayHaveArrived || isProxyError
    if isProxyError { resendGuard.recordLostResponse(from: url, journal: client.group.journalIDs[url]) }
    causes.append(isProxyError ? "the proxy at \(url) responds with \(response.status)" : "\(url): \(rejection)")
    return false
  }

  /// Follows a standby's redirect by adding its target to the current round. A target that is neither listed nor safe
  /// to send the credentials to is not followed, and the error message then explains how to allow it.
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

  /// Records why a coordinator could not be reached. Throws if the error is one that no retry can fix.
  private mutating func recordFailure(_ error: HTTPClientError, at url: CoordinatorURL) throws(Failure) {
    switch error.code {
    case .badURL, .badRequest, .tooLarge, .headTooLarge, .tooManyRedirects, .forbidden: throw Failure(error.message)
    case .tls where client.access.caBundle == nil:
      advice = advice ?? "Pass the cluster's CA: --ca FILE, or --secure DIR with the cluster's directory."
    case .tls:
      advice =
        advice ?? "Use a host name that its certificate lists (`ignareo certs issue NAME --host HOST` adds one), "
        + "renew an expired certificate, or get the cluster's current authorities.pem."
    case .timeout, .closed, .dns, .connect, .protocolError, .cancelled: break
    }
    causes.append("the coordinator at \(url) cannot be reached: \(error.message)")
  }

  /// The error for a round in which no coordinator served the request.
  private var unavailable: Failure {
    guard !client.isEmbedded else { return .stalled }
    let startAdvice = "Start a cluster with `ignareo up`, or set its address: --coordinator URL or IGNAREO_COORDINATOR."
    let advice = advice ?? (isWorthWaiting ? nil : startAdvice)
    return Failure((causes + [advice].compactMap(\.self)).joined(separator: "\n"), status: .unreachable)
  }

  /// The error when `sendsOnce` forbids resending a request that may have arrived.
  private var responseLost: Failure {
    let cause = "The request may have taken effect, wholly or in part, so it was not sent again."
    return Failure((causes + [cause]).joined(separator: "\n"), status: .unreachable)
  }

  /// The error when another attempt is needed, but the request body cannot be rewound.
  private var notResent: Failure {
    guard !client.isEmbedded else { return .stalled }
    let cause = "The input was too large to keep for another attempt; repeat the command."
    return Failure((causes + [cause]).joined(separator: "\n"), status: .unreachable)
  }

  /// Converts an error response to a `Failure`.
  private static func failure(_ response: Response, from url: CoordinatorURL) -> Failure {
    let status = response.status
    guard let problem = try? JSONValue.parse(response.body), problem.kind == .object else {
      return status == 404 ? .notACoordinator(url.description) : Failure(explain(status, ofProxy: url))
    }
    let wait = response.headers["Retry-After"].map { " (retry in \(Table.printable($0)) s)" } ?? ""
    // A gateway may also send RFC 9457 problem documents, with its own `type` values.
    let prefix = "urn:ignareo:problem:"
    let code = problem["type"]?.string.flatMap { $0.hasPrefix(prefix) ? String($0.dropFirst(prefix.count)) : nil }
    let isTransient = transientCodes.contains(code ?? "")
    return Failure(Refusal(status: status, problem: problem).text + (isTransient ? "" : wait), code: code)
  }

  /// Describes an error response that is not an RFC 9457 problem document. A coordinator always sends such a document,
  /// so the response comes from a proxy.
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
