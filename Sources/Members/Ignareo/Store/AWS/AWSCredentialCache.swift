internal import Clockwork
internal import Loop

/// Caches the AWS credentials of an S3 download destination. All uploads share one refresh, which starts before the
/// credentials expire.
final class AWSCredentialCache: Sendable {
  private struct State {
    var latest: Result<SignatureV4.Credentials, StoreSetupError>
    /// When to refresh credentials that are still valid.
    var refreshAt = Instant.distantFuture
    var refreshedAt: Instant?
    /// Set during a refresh, which holds the semaphore's only permit. Uploads wait on the semaphore, because that wait
    /// can be cancelled.
    var refresh: (semaphore: FairSemaphore, share: FairSemaphore.Permit?)?

    /// The latest credentials, unless they have expired. Credentials without an expiry are always valid.
    var valid: SignatureV4.Credentials? {
      (try? latest.get()).flatMap { $0.timeLeft ?? .seconds(1) > .zero ? $0 : nil }
    }
  }

  /// How long before their expiry credentials are refreshed. Short-lived credentials are refreshed halfway through
  /// their remaining lifetime instead.
  private static let refreshLead = Duration.seconds(900)
  /// The minimum time between refreshes, so that repeatedly failing uploads do not each start a `credential_process`.
  private static let minRefreshInterval = Duration.seconds(1)

  private let transport: S3Transport
  private let thread: BackgroundThread
  /// Guarded by: its lock.
  private let state: Lock<State>

  init(_ source: AWSSettings.CredentialSource, _ transport: S3Transport, readingOn thread: BackgroundThread) {
    self.transport = transport
    self.thread = thread
    var initial = State(latest: .failure(StoreSetupError("no credentials were requested yet")))
    if case .keys(let keys) = source { initial.latest = .success(keys) }
    state = Lock(initial)
  }

  /// Returns the credentials, and first waits for a refresh if they are missing, expired or rejected.
  ///
  /// - Parameter rejected: the credentials that S3 has just rejected. They are reloaded, because their source may have
  ///   been renewed or fixed.
  /// - Throws: a `StoreSetupError`, unless the caller was cancelled.
  func credentials(replacing rejected: SignatureV4.Credentials?) async throws -> SignatureV4.Credentials {
    let pending: FairSemaphore? = state.withLock { state in
      guard let valid = state.valid, valid != rejected else { return refresh(&state) }
      if MonotonicClock.now >= state.refreshAt { _ = refresh(&state) }
      return nil
    }
    _ = try await pending?.acquire(1)
    return try state.withLock { $0.latest }.get()
  }

  /// Starts a refresh unless one is running, and returns a semaphore that can be acquired once the refresh has
  /// finished.
  private func refresh(_ state: inout State) -> FairSemaphore {
    if let refresh = state.refresh { return refresh.semaphore }
    let semaphore = FairSemaphore(1)
    state.refresh = (semaphore, semaphore.tryAcquire(1))
    let pause = state.refreshedAt.map { $0 + Self.minRefreshInterval - MonotonicClock.now } ?? .zero
    transport.loop.start { [self] _ in
      if pause > .zero { try? await transport.loop.sleep(for: pause) }
      do throws(StoreSetupError) { finish(.success(try await load())) } catch { finish(.failure(error)) }
    }
    return semaphore
  }

  private func load() async throws(StoreSetupError) -> SignatureV4.Credentials {
    let source = await thread.run(on: transport.loop) {
      Result { () throws(StoreSetupError) in try AWSSettings().credentialSource() }
    }
    let credentials =
      switch try source.get() {
      case .keys(let keys): keys
      case .webIdentity(let identity): try await identity.credentials(transport, readingOn: thread)
      case .process(let words): try await CredentialProcess(words).credentials(on: transport.loop)
      }
    guard let expiry = credentials.expiresAt, expiry <= WallClock.now else { return credentials }
    throw StoreSetupError("the new AWS credentials expired at \(expiry.rfc3339); log in again, or set the node's clock")
  }

  private func finish(_ result: Result<SignatureV4.Credentials, StoreSetupError>) {
    let now = MonotonicClock.now
    // Releasing the permit resumes the waiting uploads.
    _ = state.withLock { state in
      // If the refresh failed, the old credentials remain in use until they expire.
      if (try? result.get()) != nil || state.valid == nil { state.latest = result }
      state.refreshedAt = now
      // Refresh again `refreshLead` before the expiry, but no sooner than halfway through the remaining lifetime.
      state.refreshAt = state.valid?.timeLeft.map { now + max($0 / 2, $0 - Self.refreshLead) } ?? .distantFuture
      return state.refresh.take()
    }
  }
}

extension SignatureV4.Credentials {
  /// Parses credentials from STS or from `credential_process`, which use the same field names. If the expiry cannot be
  /// parsed, the credentials are refreshed only when S3 rejects them.
  init?(fields: (String) -> String?) {
    guard let key = fields("AccessKeyId"), let secret = fields("SecretAccessKey"), !key.isEmpty, !secret.isEmpty,
      // The key and the token go into HTTP headers, so they must be printable ASCII without spaces.
      case let token = fields("SessionToken") ?? "", (key + token).utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
    else { return nil }
    let expiry = fields("Expiration").flatMap { Timestamp(rfc3339: $0) }
    self.init(key: key, secret: secret, token: token.isEmpty ? nil : token, expiresAt: expiry)
  }

  fileprivate var timeLeft: Duration? { expiresAt.map { WallClock.now.duration(to: $0) } }
}
