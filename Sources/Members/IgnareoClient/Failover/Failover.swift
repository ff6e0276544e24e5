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

  /// If true, `run` throws instead of resending a request that may have arrived.
  var sendsOnce = false
  private let client: CoordinatorClient
  private var request: HTTPClientRequest
  /// The coordinators that remain to be tried in the current round (one pass over all coordinators).
  private var round: FailoverRound
  /// Remembers the coordinator whose response was lost, and so decides where the request may be resent.
  private var resendGuard = ResendGuard()
  /// For each coordinator tried in this round, the reason why it did not serve the request.
  private var causes: [String] = []
  private var advice: ClientError.Advice?
  /// Whether to retry after a failed round. True once any server has responded, or a non-GET request may have arrived.
  private var isWorthWaiting: Bool
  /// Whether an attempt that got no response may have reached a coordinator.
  private var mayHaveArrived = false
  /// Whether any connection attempt was not refused. If false, the caller knows that none of the request was sent.
  private(set) var hasConnected = false

  init(_ request: HTTPClientRequest, _ client: CoordinatorClient) {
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
    rewind: () -> Bool = { true }, _ attempt: (CoordinatorCall) async throws(ClientError) -> CoordinatorCall.Outcome
  ) async throws(ClientError) -> Response {
    do { return try await runRounds(rewind: rewind, attempt) } catch {
      var error = error
      // A coordinator that finds the request invalid has also rejected any earlier attempt.
      let isInvalid = error.code != nil && [400, 413, 422].contains(error.response?.status)
      error.mayHaveArrived = mayHaveArrived && request.method != "GET" && !isInvalid
      throw error
    }
  }

  private mutating func runRounds(
    rewind: () -> Bool, _ attempt: (CoordinatorCall) async throws(ClientError) -> CoordinatorCall.Outcome
  ) async throws(ClientError) -> Response {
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
          mayHaveArrived = mayHaveArrived || !error.isKnownUnprocessed
          // A write whose response was lost is retried, so that its outcome becomes known.
          if mayHaveArrived, request.method != "GET", error.code == .timeout || error.code == .closed {
            isWorthWaiting = true
          }
          try recordFailure(error, at: url)
        }
        if sendsOnce, mayHaveArrived { throw ClientError(.responseLost, causes: causes) }
        guard !Task.isCancelled else { throw .cancelled }
        guard rewind() else { throw ClientError(.bodyNotKept, causes: causes) }
      }
      guard isWorthWaiting else { throw unavailable }
      client.group.recordResponse()
      let outageStart = client.outages.recordOutage(unavailable, at: MonotonicClock.now)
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
  private mutating func maySend(to url: CoordinatorURL) async throws(ClientError) -> Bool {
    guard request.headers["Idempotency-Key"] != nil, client.group.listed.count > 1 else { return true }
    if client.group.journalIDs[url] == nil {
      let outcome = await CoordinatorCall(client.request("/status"), at: url, client).fetch()
      guard !Task.isCancelled else { throw .cancelled }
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
  private mutating func isFinal(_ response: Response, from url: CoordinatorURL) throws(ClientError) -> Bool {
    if [301, 302, 307, 308].contains(response.status) {
      try redirect(to: response.headers["Location"] ?? "", from: url)
      return false
    }
    guard !(200..<300).contains(response.status) else {
      client.recordActive(url)
      return true
    }
    let rejection = ClientError(response, from: url)
    // A standby that cannot forward a write names the active coordinator, as in a redirect.
    if rejection.code == "standby", let location = response.headers["Location"] {
      try redirect(to: location, from: url)
      return false
    }
    // An in-process coordinator has no standby, so only these two errors are worth a retry.
    if client.isInProcess, !["starting", "key_in_use"].contains(rejection.code) { throw rejection }
    let isProxyError = (502...504).contains(response.status) && rejection.code == nil
    // An earlier attempt of this request holds the idempotency key until the coordinator commits or discards that
    // attempt.
    let isOwnKeyInUse = rejection.code == "key_in_use" && mayHaveArrived
    // If the only URL is a coordinator that runs on a copy of live data, do not wait, because the request would take
    // effect on the copy as soon as the live coordinator stops.
    let isOnlyACopy = rejection.code == "twin_active" && client.group.listed.count == 1
    let isTransient = ClientError.transientCodes.contains(rejection.code ?? "")
    // Retry after a proxy error, a conflict with this request's own earlier attempt, or a transient error. Any other
    // rejection is final.
    guard isProxyError || isOwnKeyInUse || isTransient && !isOnlyACopy else {
      if !rejection.isUnreachable { client.recordActive(url) }
      throw rejection
    }
    isWorthWaiting = true
    // A proxy may have forwarded the request before it failed, so its error counts as a lost response.
    mayHaveArrived = mayHaveArrived || isProxyError
    if isProxyError { resendGuard.recordLostResponse(from: url, journal: client.group.journalIDs[url]) }
    causes +=
      isProxyError
      ? ["the proxy at \(url) responds with \(response.status)"] : rejection.causes.map { "\(url): \($0)" }
    return false
  }

  /// Follows a standby's redirect by adding its target to the current round. A target that is neither listed nor safe
  /// to send the credentials to is not followed, and the error message then explains how to allow it.
  private mutating func redirect(to location: String, from url: CoordinatorURL) throws(ClientError) {
    guard let target = CoordinatorURL(location: location, of: request.url) else {
      let shown = String(location.prefix { $0 != "?" }.prefix(200)).printable
      throw ClientError(.notACoordinator, "\(url) redirects to '\(shown)', which is not a coordinator: check the URL")
    }
    isWorthWaiting = true
    causes.append("\(url) redirects to \(target)")
    if client.group.listed.contains(target) || url.mayRedirect(to: target, client.credentials) {
      round.redirect(to: target)
    } else {
      advice = .listRedirectTarget(target)
    }
  }

  /// Records why a coordinator could not be reached. Throws if the error is one that no retry can fix.
  private mutating func recordFailure(_ error: HTTPClientError, at url: CoordinatorURL) throws(ClientError) {
    switch error.code {
    case .badURL, .badRequest, .tooLarge, .headTooLarge, .tooManyRedirects, .forbidden:
      throw ClientError(.invalidInput, error.message)
    case .tls: advice = advice ?? (client.credentials.caBundle == nil ? .provideCA : .checkCertificate)
    case .timeout, .closed, .dns, .connect, .protocolError, .cancelled: break
    }
    causes.append("the coordinator at \(url) cannot be reached: \(error.message)")
  }

  /// The error for a round in which no coordinator served the request.
  private var unavailable: ClientError {
    ClientError(.unavailable, causes: causes, advice: advice ?? (isWorthWaiting ? nil : .checkAddress))
  }
}
