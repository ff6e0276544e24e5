internal import Loop
internal import Messages

/// Remembers the deduplication (`once`) keys of the tasks that this node has received.
///
/// A running task can add child tasks to its batch, such as the links on a page, and the coordinator drops a child
/// whose key the batch already has. Every task that this node has received is already durable in its batch. So the node
/// can omit a child with such a key, instead of sending it to the coordinator only to be dropped.
///
/// All batches share one direct-mapped cache. An eviction is harmless, because the node then only sends a child that
/// the coordinator drops.
final class ReceivedKeys: Sendable {
  /// The keys of one batch from one coordinator process. Keys are not shared between processes, because a later process
  /// may have restored a backup that lacks those tasks.
  struct Scope: Sendable {
    fileprivate let cache: ReceivedKeys
    /// Mixed into each key's hash, so that the scopes can share the cache.
    fileprivate let salt: UInt64

    func insert(_ key: OnceKey) {
      let (slot, hash) = entry(for: key)
      cache.slots.withLock { slots in
        if slots.isEmpty { slots = Array(repeating: 0, count: cache.capacity) }
        slots[slot] = hash
      }
    }

    func contains(_ key: OnceKey) -> Bool {
      let (slot, hash) = entry(for: key)
      return cache.slots.withLock { !$0.isEmpty && $0[slot] == hash }
    }

    /// Returns the key's slot and the hash to store there. The hash is never zero, which marks an empty slot.
    private func entry(for key: OnceKey) -> (slot: Int, hash: UInt64) {
      let hash = max(1, key.hash ^ salt)
      return (Int(hash % UInt64(cache.capacity)), hash)
    }
  }

  private let capacity: Int
  /// Allocated when the first key is inserted.
  private let slots = Lock<[UInt64]>([])

  init(capacity: Int = 1 << 15) { self.capacity = capacity }

  func scope(batch: String?, from sender: ShardSender) -> Scope {
    var hasher = Hasher()
    hasher.combine(batch)
    hasher.combine(sender)
    return Scope(cache: self, salt: UInt64(truncatingIfNeeded: hasher.finalize()))
  }
}
