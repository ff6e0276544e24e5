internal import Clockwork
internal import Loop
internal import Net
internal import Synchronization

/// The token of one OAuth 2 client. At most one request for a new one is in flight.
final class TokenSource: Sendable {
  private typealias Renewal = Task<Result<BearerToken, TaskFailure>, Never>

  private struct State {
    var token: BearerToken?
    /// The token replaced a refused one, and the API has not accepted it yet.
    var isOnProbation = false
    /// When a token was last discarded because it was refused.
    var discardedAt: Instant?
    var renewal: Renewal?
    var failure: (cause: TaskFailure, until: Instant)?
    var sendsCredentialsInBody: Bool?
  }

  /// An API that refuses every token gets a new one only this often, not one per task.
  private static let probation = Duration.seconds(10)
  /// An API may refuse single rows with 401. Those wait, so that they share a renewal.
  private static let discardInterval = Duration.seconds(1)
  /// How long tasks share the failure of a token request, if it may pass and if it will not.
  private static let failureRetention = (transient: Duration.milliseconds(250), permanent: Duration.seconds(5))

  private let client: OAuthClient
  private let state = Mutex(State())

  init(_ client: OAuthClient) { self.client = client }

  /// Nil if there is no valid token. Starts an early renewal when that is due.
  func current(renewingLike model: HTTPClientRequest, on runner: LoopRunner) -> BearerToken? {
    let now = MonotonicClock.now
    return state.withLock { state in
      guard let token = state.token, now < token.expiresAt else { return nil }
      if now >= token.renewAt, now >= state.failure?.until ?? .zero { _ = renew(&state, like: model, on: runner) }
      return token
    }
  }

  /// The wait is bounded by the timeout of the token request, and does not count toward the attempt's.
  func token(like model: HTTPClientRequest, _ context: TaskContext) async throws(TaskFailure) -> BearerToken {
    if let token = current(renewingLike: model, on: context.runner) { return token }
    let now = MonotonicClock.now
    let next: Result<Renewal, TaskFailure> = state.withLock { state in
      // Another loop may have got one since.
      if let token = state.token, now < token.expiresAt {
        return .success(context.runner.loop.spawn { .success(token) })
      }
      if let failure = state.failure, now < failure.until { return .failure(failure.cause) }
      return .success(renew(&state, like: model, on: context.runner))
    }
    context.run.shared.noteHeld(true)
    defer { context.run.shared.noteHeld(false) }
    return try await next.get().value.get()
  }

  /// How long a task whose token was refused waits before it records that.
  func pause(afterRefusalOf used: BearerToken) -> Duration? {
    state.withLock { state in
      guard state.token?.issuedAt == used.issuedAt, !state.isOnProbation, let last = state.discardedAt else {
        return nil
      }
      let rest = last + Self.discardInterval - MonotonicClock.now
      return rest > .zero ? rest : nil
    }
  }

  /// Returns whether a refused request is worth sending again with the next token.
  func record(_ used: BearerToken, isRefused: Bool) -> Bool {
    state.withLock { state in
      guard state.token?.issuedAt == used.issuedAt else { return isRefused }
      guard isRefused else {
        state.isOnProbation = false
        return false
      }
      if state.isOnProbation, MonotonicClock.now - used.issuedAt < Self.probation { return false }
      (state.token, state.isOnProbation, state.discardedAt) = (nil, true, MonotonicClock.now)
      return true
    }
  }

  private func renew(_ state: inout State, like model: HTTPClientRequest, on runner: LoopRunner) -> Renewal {
    if let renewal = state.renewal { return renewal }
    let inBody = state.sendsCredentialsInBody
    let renewal: Renewal = runner.loop.spawn { [self] in
      let result: Result<BearerToken, TaskFailure>
      do throws(TaskFailure) {
        result = .success(try await client.requestToken(like: model, inBody: inBody, with: runner.client))
      } catch { result = .failure(error) }
      store(result)
      return result
    }
    state.renewal = renewal
    return renewal
  }

  private func store(_ result: Result<BearerToken, TaskFailure>) {
    state.withLock { state in
      state.renewal = nil
      switch result {
      case .success(let token):
        (state.token, state.failure, state.sendsCredentialsInBody) = (token, nil, token.hadCredentialsInBody)
      case .failure(let cause):
        let retention = cause.isRetryable ? Self.failureRetention.transient : Self.failureRetention.permanent
        state.failure = (cause, MonotonicClock.now + (cause.retryAfter ?? retention))
      }
    }
  }
}
