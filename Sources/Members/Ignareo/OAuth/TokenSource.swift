internal import Clockwork
internal import Loop
internal import Messages
internal import Net
internal import Synchronization

/// Caches and renews the token of one OAuth 2 client. At most one token request is in flight at a time.
///
/// A token is renewed shortly before it expires, or when the API rejects it with a 401. A token request copies its
/// proxy and TLS settings from `apiRequest`, the request that needs the token.
final class TokenSource: Sendable {
  private typealias Renewal = Task<BearerToken?, Never>

  /// What a task that needs a token must do next: use the current token, await a token request, back off, or fail.
  private enum Next {
    case use(BearerToken)
    case join(Renewal)
    case wait(Duration)
    case fail(TaskFailure)
  }

  private struct State {
    var token: BearerToken?
    /// When to start requesting the next token. The current token stays in use in the meantime.
    var renewAt = Instant.zero
    var expiresAt = Instant.zero
    /// Whether the token replaces a rejected token and has not yet been accepted by the API. If the API rejects such a
    /// token too, the token is kept until it is `probation` old.
    var isOnProbation = false
    /// When a token was last discarded because the API rejected it.
    var discardedAt: Instant?
    /// The token request in flight.
    var renewal: Renewal?
    /// Decides when to renew a token, and when to retry or give up after a failed token request.
    var schedule = TokenSchedule()
    /// Whether the endpoint takes the client credentials in the body rather than in a header. Nil until it issues a
    /// token.
    var sendsCredentialsInBody: Bool?
  }

  /// If the API rejects every token, a new token is requested only this often, instead of once per task.
  private static let probation = Duration.seconds(10)
  /// The minimum time between two discarded tokens. An API may reject individual requests with 401 even though the
  /// token is valid. Those tasks wait, so that they share one renewal.
  private static let discardInterval = Duration.seconds(1)

  private let client: OAuthClient
  private let state = Mutex(State())

  init(_ client: OAuthClient) { self.client = client }

  /// Returns the current token, or nil if there is no valid token. Starts an early renewal if one is due.
  func current(renewingLike apiRequest: HTTPClientRequest, on runner: LoopRunner) -> BearerToken? {
    let now = MonotonicClock.now
    return state.withLock { state in
      guard let token = state.token, now < state.expiresAt else { return nil }
      if now >= max(state.renewAt, state.schedule.nextRequestAt) { _ = renew(&state, like: apiRequest, on: runner) }
      return token
    }
  }

  /// Returns a valid token, waiting for one if necessary. The `TokenSchedule` bounds the wait, which does not count
  /// toward the attempt's timeout.
  func token(like apiRequest: HTTPClientRequest, _ context: TaskContext) async throws -> BearerToken {
    if let token = current(renewingLike: apiRequest, on: context.runner) { return token }
    // Pause the attempt's timeout during the wait.
    context.run.shared.setTimeoutPaused(true)
    defer { context.run.shared.setTimeoutPaused(false) }
    while true {
      switch next(like: apiRequest, on: context.runner) {
      case .use(let token): return token
      case .join(let renewal): if let token = await renewal.value { return token }
      case .wait(let pause):
        // Record the reason for the wait in the attempt's rate limiter state (`pass`), from which the node's progress
        // reports read it.
        context.run.shared.pass?.noteHold(.backoff)
        try await context.sleep(pause)
      case .fail(let failure): throw failure
      }
    }
  }

  private func next(like apiRequest: HTTPClientRequest, on runner: LoopRunner) -> Next {
    state.withLock { state in
      let now = MonotonicClock.now
      if let token = state.token, now < state.expiresAt { return .use(token) }
      switch state.schedule.step(at: now) {
      case .request: return .join(renew(&state, like: apiRequest, on: runner))
      case .wait(let pause): return .wait(pause)
      case .fail(let failure): return .fail(failure)
      }
    }
  }

  /// Returns how long a task whose token was rejected must wait before it calls `record`, or nil if it need not wait.
  func pause(afterRefusalOf used: BearerToken) -> Duration? {
    state.withLock { state in
      guard state.token?.issuedAt == used.issuedAt, !state.isOnProbation, let last = state.discardedAt else {
        return nil
      }
      let remaining = last + Self.discardInterval - MonotonicClock.now
      return remaining > .zero ? remaining : nil
    }
  }

  /// Records whether the API accepted a token, and discards a rejected token unless it is still on probation.
  ///
  /// - Returns: whether a rejected request is worth sending again with the next token.
  func record(_ used: BearerToken, isRefused: Bool) -> Bool {
    state.withLock { state in
      // Tokens are identified by `issuedAt`. If this token is no longer current, a rejected request can use the next.
      guard state.token?.issuedAt == used.issuedAt else { return isRefused }
      guard isRefused else {
        state.isOnProbation = false
        return false
      }
      guard MonotonicClock.now < state.expiresAt else { return true }
      // The API has also rejected the replacement, so yet another token is unlikely to help.
      if state.isOnProbation, MonotonicClock.now - used.issuedAt < Self.probation { return false }
      state.token = nil
      state.isOnProbation = true
      state.discardedAt = MonotonicClock.now
      return true
    }
  }

  /// Starts a token request, or returns the request that is already in flight.
  private func renew(_ state: inout State, like apiRequest: HTTPClientRequest, on runner: LoopRunner) -> Renewal {
    if let renewal = state.renewal { return renewal }
    let inBody = state.sendsCredentialsInBody
    let renewal: Renewal = runner.loop.spawn { [self] in
      let result: Result<BearerToken, TaskFailure>
      do throws(TaskFailure) {
        result = .success(try await client.requestToken(like: apiRequest, inBody: inBody, with: runner.client))
      } catch { result = .failure(error) }
      return store(result)
    }
    state.renewal = renewal
    return renewal
  }

  /// Records the outcome of a token request.
  ///
  /// - Returns: the new token, if it may be used.
  private func store(_ result: Result<BearerToken, TaskFailure>) -> BearerToken? {
    state.withLock { state in
      let now = MonotonicClock.now
      state.renewal = nil
      switch result {
      case .success(let token):
        state.sendsCredentialsInBody = token.hadCredentialsInBody
        guard let times = state.schedule.received(expiresIn: token.expiresIn, sentAt: token.issuedAt, at: now) else {
          return nil
        }
        state.token = token
        state.renewAt = times.renewAt
        state.expiresAt = times.expiresAt
        return token
      case .failure(let cause):
        state.schedule.failed(cause, at: now)
        return nil
      }
    }
  }
}
