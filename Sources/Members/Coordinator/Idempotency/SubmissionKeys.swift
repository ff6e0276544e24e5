import Batch
import Clockwork

/// The idempotency key of a submission, and a digest of the request that used it.
struct IdempotencyKey: Sendable {
  let scoped: ScopedKey
  let digest: BatchManifest.Digest

  /// Returns nil if the batch was submitted without a key.
  init?(_ manifest: BatchManifest) {
    guard let text = manifest.idempotencyKey, let digest = manifest.digest else { return nil }
    scoped = ScopedKey(text, owner: manifest.owner)
    self.digest = digest
  }
}

/// The idempotency keys by which repeated submissions are recognized. A key is remembered for as long as its batch
/// exists, and at least until a day after the batch's end. All `Int64` times are milliseconds of `uptime`.
///
/// Guarded by: the loop's thread.
final class SubmissionKeys {
  /// The state of a key.
  enum Use {
    /// The submission was accepted. The values are the digest of its request and the ID of its batch.
    case accepted(BatchManifest.Digest, UUIDv7)
    /// The key's batch has been deleted.
    case deleted
  }

  private let journal: Journal
  private let uptime: CumulativeUptime
  private var uses: [ScopedKey: Use] = [:]
  private var keyOfBatch: [UUIDv7: ScopedKey] = [:]
  /// The keys of deleted batches with their expiry times, roughly in order of expiry.
  private var tombstones = FIFO<(until: Int64, key: ScopedKey, batch: UUIDv7)>()

  init(journal: Journal, uptime: CumulativeUptime) {
    self.journal = journal
    self.uptime = uptime
  }

  /// Returns the key's state, or nil if it is unused. A key that was stored without an owner matches every client.
  subscript(key: ScopedKey) -> Use? { uses[key] ?? uses[key.unowned] }

  /// Remembers the key of a deleted batch, whose tombstone is in the journal.
  func remember(_ key: ScopedKey, ofDeleted batch: UUIDv7, endedAt: Int64) {
    uses[key] = .deleted
    tombstones.append((endedAt + CoordinatorLimits.idempotencyKeyRetentionMilliseconds, key, batch))
  }

  /// Forgets up to `limit` expired keys, deletes their records from the journal, and returns their number.
  func deleteExpired(upTo limit: Int) -> Int {
    let now = uptime.now
    var count = 0
    while count < limit, let first = tombstones.first, first.until <= now {
      count += 1
      _ = tombstones.popFirst()
      // A newer batch may have reused the key. The old batch's tombstone is deleted either way.
      if case .deleted? = uses[first.key] { uses[first.key] = nil }
      journal.engine.drop(first.batch, leavesTombstone: false) {}
    }
    return count
  }

  func batchAdded(_ batch: AddedBatch) {
    guard let key = batch.key else { return }
    uses[key.scoped] = .accepted(key.digest, batch.id)
    keyOfBatch[batch.id] = key.scoped
  }

  func batchRemoved(_ removal: inout BatchRemoval) {
    guard let key = keyOfBatch.removeValue(forKey: removal.id) else { return }
    guard let endedAt = removal.endedAt, uptime.now < endedAt + CoordinatorLimits.idempotencyKeyRetentionMilliseconds
    else { return uses[key] = nil }
    remember(key, ofDeleted: removal.id, endedAt: endedAt)
    removal.leavesTombstone = true
  }
}
