internal import Clockwork
internal import Fetch
internal import Loop
internal import Messages
internal import Net

/// The `SharedCookieJar`s of a node. An evicted jar is filled again from its start URLs.
final class CookieJarCache: Sendable {
  struct Key: Hashable, Sendable {
    let batch: String
    /// Identifies a listing, or one of the separate sites of a crawl. Any other crawl has the number 0.
    let visit: UInt64
    /// A new login starts with a new jar.
    let login: OnceKey?
  }

  /// The jars of one batch.
  struct Scope: Sendable {
    fileprivate let cache: CookieJarCache
    fileprivate let batch: String

    var loginProbes: LoginProbes { cache.loginProbes }

    /// Lends out a jar, and counts its size afterwards.
    ///
    /// - Parameters:
    ///   - listing: nil for a crawl. The pages of a listing run one at a time, so an unchanged jar is not kept.
    ///   - site: for a crawl with separate sites.
    func withJar<Value>(
      listing: UInt64? = nil, site: OnceKey? = nil, login: LoginCookies?,
      _ body: (SharedCookieJar) async throws -> Value
    ) async rethrows -> Value {
      let key = Key(batch: batch, visit: listing ?? site?.hash ?? 0, login: login?.identity)
      let jar = cache.jar(for: key, login: login)
      defer { cache.update(jar, for: key, keepsUnchanged: listing == nil) }
      return try await body(jar)
    }
  }

  /// Twice the longest `Crawl-delay`.
  static let generationAge = Duration.seconds(600)
  private static let bytesOfEmptyJar = 512

  private let jars: Lock<GenerationalCache<Key, SharedCookieJar>>
  private let loginProbes = LoginProbes()

  init(generationBytes: Int = 16 << 20) {
    jars = Lock(GenerationalCache(generationBytes: generationBytes, generationAge: Self.generationAge))
  }

  func scope(batch: String?) -> Scope { Scope(cache: self, batch: batch ?? "") }

  /// Call it regularly, so that the cookies of a finished batch leave the memory.
  func expire(at now: Instant) { jars.withLock { $0.expire(at: now) } }

  private func jar(for key: Key, login: LoginCookies?) -> SharedCookieJar {
    jars.withLock { jars in
      if let jar = jars.value(for: key) { return jar }
      let jar = SharedCookieJar(CookieJar(login))
      jars.insert(jar, bytes: Self.bytesOfEmptyJar + jar.byteCount, for: key)
      return jar
    }
  }

  private func update(_ jar: SharedCookieJar, for key: Key, keepsUnchanged: Bool) {
    guard jar.takeChange() else {
      if !keepsUnchanged, !jar.hasReceived { jars.withLock { $0.remove(key) } }
      return
    }
    let bytes = Self.bytesOfEmptyJar + jar.byteCount
    jars.withLock { jars in
      // If the jar was evicted meanwhile, other tasks may be using its successor.
      let current = jars.value(for: key) ?? jar
      if current === jar { jars.insert(jar, bytes: bytes, for: key) }
    }
  }
}
