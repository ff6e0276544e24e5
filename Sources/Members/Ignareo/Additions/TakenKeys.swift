internal import Loop
internal import Messages

/// The `once` keys of tasks that this node has received. A coordinator sends only durable tasks, so it would drop a
/// child with such a key, and the node need not send one.
///
/// A direct-mapped cache for all batches: a key that was evicted only costs a child that the coordinator drops.
final class TakenKeys: Sendable {
  /// The keys of one batch under one coordinator process. A later process may have restored a backup that lacks them.
  struct Scope: Sendable {
    fileprivate let cache: TakenKeys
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

    /// Zero marks an empty slot.
    private func entry(for key: OnceKey) -> (slot: Int, hash: UInt64) {
      let hash = max(1, key.hash ^ salt)
      return (Int(hash % UInt64(cache.capacity)), hash)
    }
  }

  private let capacity: Int
  /// Allocated for the first key.
  private let slots = Lock<[UInt64]>([])

  init(capacity: Int = 1 << 15) { self.capacity = capacity }

  func scope(batch: String?, from sender: ShardSender) -> Scope {
    var hasher = Hasher()
    hasher.combine(batch)
    hasher.combine(sender)
    return Scope(cache: self, salt: UInt64(truncatingIfNeeded: hasher.finalize()))
  }
}
