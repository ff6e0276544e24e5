internal import Clockwork
internal import Fetch
internal import Loop
internal import Messages
internal import Net

/// The cookie jars that the tasks of a crawl or listing (a paginated fetch) share on this node. After a jar is evicted,
/// its replacement is filled by requesting the start URLs again.
final class CookieJarCache: Sendable {
  struct Key: Hashable, Sendable {
    let batch: String
    /// Identifies a listing, or one site of a crawl that treats its sites separately. It is 0 for any other crawl.
    let sessionID: UInt64
    /// A hash that identifies the login, so that a new login gets a new jar.
    let login: OnceKey?
  }

  /// The jars of one batch.
  struct Scope: Sendable {
    fileprivate let cache: CookieJarCache
    fileprivate let batch: String

    /// Lets tasks share the requests that check whether their login is still valid.
    var loginProbes: LoginProbes { cache.loginProbes }

    /// Runs `body` with the matching jar, and then updates the jar's size in the cache.
    ///
    /// - Parameters:
    ///   - listing: the listing's ID, or nil for a crawl. A listing's pages are fetched one at a time, so its jar is
    ///     not cached until it has received a cookie.
    ///   - site: the site's key, if the crawl treats its sites separately.
    func withJar<Value>(
      listing: UInt64? = nil, site: OnceKey? = nil, login: LoginCookies?,
      _ body: (SharedCookieJar) async throws -> Value
    ) async rethrows -> Value {
      let key = Key(batch: batch, sessionID: listing ?? site?.hash ?? 0, login: login?.identity)
      let jar = cache.jar(for: key, login: login)
      defer { cache.update(jar, for: key, keepsUnusedJar: listing == nil) }
      return try await body(jar)
    }
  }

  /// The age at which the cache rotates its generations; an unused jar is evicted after two rotations. This is twice
  /// the longest supported `Crawl-delay`.
  static let generationAge = Duration.seconds(600)
  private static let bytesOfEmptyJar = 512

  private let jars: Lock<GenerationalCache<Key, SharedCookieJar>>
  private let loginProbes = LoginProbes()

  init(generationBytes: Int = 16 << 20) {
    jars = Lock(GenerationalCache(generationBytes: generationBytes, generationAge: Self.generationAge))
  }

  func scope(batch: String?) -> Scope { Scope(cache: self, batch: batch ?? "") }

  /// Evicts unused jars. Must be called regularly, so that the cookies of finished batches are freed.
  func expire(at now: Instant) { jars.withLock { $0.expire(at: now) } }

  private func jar(for key: Key, login: LoginCookies?) -> SharedCookieJar {
    jars.withLock { jars in
      if let jar = jars.value(for: key) { return jar }
      let jar = SharedCookieJar(CookieJar(login))
      jars.insert(jar, bytes: Self.bytesOfEmptyJar + jar.byteCount, for: key)
      return jar
    }
  }

  /// Updates the cached size of a jar that has changed.
  ///
  /// - Parameter keepsUnusedJar: whether to keep a jar in which no response has ever set a cookie.
  private func update(_ jar: SharedCookieJar, for key: Key, keepsUnusedJar: Bool) {
    guard jar.takeChange() else {
      if !keepsUnusedJar, !jar.hasReceived { jars.withLock { $0.remove(key) } }
      return
    }
    let bytes = Self.bytesOfEmptyJar + jar.byteCount
    jars.withLock { jars in
      // If the jar was evicted in the meantime, other tasks may be using its replacement, which must not be
      // overwritten.
      let current = jars.value(for: key) ?? jar
      if current === jar { jars.insert(jar, bytes: bytes, for: key) }
    }
  }
}
