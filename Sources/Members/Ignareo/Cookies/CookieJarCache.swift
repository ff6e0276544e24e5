internal import Clockwork
internal import Fetch
internal import Loop
internal import Messages
internal import Net

/// The `SharedCookieJar`s of a node. An evicted jar is filled again from its start URLs.
///
/// Two generations approximate LRU: a jar that is used moves to the young one, which replaces the old one when it is
/// full or has reached its age.
final class CookieJarCache: Sendable {
  struct Key: Hashable, Sendable {
    let batch: String
    /// Identifies a listing. A batch has only one crawl, whose number is 0.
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
    /// - Parameter listing: nil for a crawl. The pages of a listing run one at a time, so an unchanged jar is not kept.
    func withJar<Value>(listing: UInt64? = nil, login: LoginCookies?, _ body: (SharedCookieJar) async throws -> Value)
      async rethrows
      -> Value
    {
      let key = Key(batch: batch, visit: listing ?? 0, login: login?.identity)
      let jar = cache.jar(for: key, login: login)
      defer { cache.update(jar, for: key, keepsUnchanged: listing == nil) }
      return try await body(jar)
    }
  }

  private struct Entry {
    let jar: SharedCookieJar
    let bytes: Int

    init(_ jar: SharedCookieJar) { (self.jar, bytes) = (jar, bytesOfEmptyJar + jar.byteCount) }
  }

  private struct State {
    var young: [Key: Entry] = [:]
    var old: [Key: Entry] = [:]
    var youngBytes = 0
    var turnedAt: Instant?

    mutating func turn() { (old, young, youngBytes, turnedAt) = (young, [:], 0, nil) }

    mutating func remove(_ key: Key) -> Entry? {
      guard let entry = young.removeValue(forKey: key) else { return old.removeValue(forKey: key) }
      youngBytes -= entry.bytes
      return entry
    }

    mutating func insert(_ entry: Entry, for key: Key, limit: Int) {
      if youngBytes + entry.bytes > limit { turn() }
      (young[key], youngBytes) = (entry, youngBytes + entry.bytes)
    }
  }

  /// Twice the longest `Crawl-delay`.
  static let generationAge = Duration.seconds(600)
  private static let bytesOfEmptyJar = 512

  private let generationBytes: Int
  private let state = Lock(State())
  private let loginProbes = LoginProbes()

  init(generationBytes: Int = 16 << 20) { self.generationBytes = generationBytes }

  func scope(batch: String?) -> Scope { Scope(cache: self, batch: batch ?? "") }

  /// Call it regularly, so that the cookies of a finished batch leave the memory.
  func expire(at now: Instant) {
    state.withLock { state in
      guard let turnedAt = state.turnedAt else { return state.turnedAt = now }
      if now - turnedAt >= Self.generationAge { state.turn() }
    }
  }

  private func jar(for key: Key, login: LoginCookies?) -> SharedCookieJar {
    state.withLock { state in
      if let entry = state.young[key] { return entry.jar }
      let entry = state.remove(key) ?? Entry(SharedCookieJar(CookieJar(login)))
      state.insert(entry, for: key, limit: generationBytes)
      return entry.jar
    }
  }

  private func update(_ jar: SharedCookieJar, for key: Key, keepsUnchanged: Bool) {
    guard jar.takeChange() else {
      if !keepsUnchanged, !jar.hasReceived { state.withLock { _ = $0.remove(key) } }
      return
    }
    let entry = Entry(jar)
    state.withLock { state in
      // If the jar was evicted meanwhile, other tasks may be using its successor.
      let current = state.remove(key).flatMap { $0.jar === jar ? nil : $0 }
      state.insert(current ?? entry, for: key, limit: generationBytes)
    }
  }
}
