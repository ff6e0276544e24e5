internal import Fetch
internal import Loop

/// Prevents concurrent uploads to one S3 store from overwriting each other, even if the server does not support
/// conditional writes.
///
/// A key is an S3 object key. A download without an explicit path derives its key from the URL, so several URLs may
/// compete for one key. An owner ID identifies the request that an upload belongs to.
///
/// Guarded by: a lock for each table.
final class KeyRegistry: Sendable {
  /// Maps each derived key that an upload has chosen but not yet written to that upload's owner ID.
  private let claims = Lock<[String: String]>([:])
  /// A mutex for each key in use, with the number of uploads that hold it or wait for it.
  private let writers = Lock<[String: (semaphore: FairSemaphore, count: Int)]>([:])

  /// Reserves a derived key for `target`. Call this before looking the key up in S3, or the lookup may miss another
  /// upload's write.
  ///
  /// - Returns: false if an upload of another URL has already claimed the key. Always true for an explicit path, which
  ///   needs no claim.
  func claim(_ key: String, for target: SaveTarget) -> Bool {
    guard target.path.isDerived, target.path.candidates.contains(key) else { return true }
    return claims.withLock { claims in
      if claims[key] == nil { claims[key] = target.owner.id }
      return claims[key] == target.owner.id
    }
  }

  func releaseClaims(of target: SaveTarget) {
    claims.withLock { for key in target.path.candidates where $0[key] == target.owner.id { $0[key] = nil } }
  }

  /// Runs `body` while no other upload to this store is writing `key`.
  func exclusively<Value>(_ key: String, _ body: () async throws -> Value) async throws -> Value {
    let semaphore = writers.withLock { writers in
      let entry = writers[key] ?? (FairSemaphore(1), 0)
      writers[key] = (entry.semaphore, entry.count + 1)
      return entry.semaphore
    }
    defer { writers.withLock { if $0[key]?.count == 1 { $0[key] = nil } else { $0[key]?.count -= 1 } } }
    let permit = try await semaphore.acquire(1)
    defer { withExtendedLifetime(permit) {} }
    return try await body()
  }
}
