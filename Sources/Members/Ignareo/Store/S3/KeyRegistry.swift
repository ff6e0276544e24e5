internal import Fetch
internal import Loop

/// Keeps the uploads of one store from overwriting each other, also on a server without conditional writes.
///
/// Guarded by: a lock for each table.
final class KeyRegistry: Sendable {
  /// The derived names that uploads have chosen but not written yet, with their owners.
  private let claims = Lock<[String: String]>([:])
  private let writers = Lock<[String: (semaphore: FairSemaphore, count: Int)]>([:])

  /// Claim a key before looking it up, or the result may predate another upload's write.
  ///
  /// - Returns: false if the target must leave this key to an upload of another URL.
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

  func exclusively<Value>(_ key: String, _ body: () async throws -> Value) async throws -> Value {
    let semaphore = writers.withLock { writers in
      let entry = writers[key] ?? (FairSemaphore(1), 0)
      writers[key] = (entry.semaphore, entry.count + 1)
      return entry.semaphore
    }
    defer { writers.withLock { if $0[key]?.count == 1 { $0[key] = nil } else { $0[key]?.count -= 1 } } }
    let share = try await semaphore.acquire(1)
    defer { withExtendedLifetime(share) {} }
    return try await body()
  }
}
