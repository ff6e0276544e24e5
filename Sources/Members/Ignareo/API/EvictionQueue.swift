internal import Clockwork

/// A FIFO queue of finished shards, in eviction order. Removing a shard frees it immediately, even if older shards
/// remain.
struct EvictionQueue {
  /// `turn` is the value of `appendCount` when the shard was appended.
  private var members: [UUIDv7: (shard: ShardRun, turn: Int)] = [:]
  /// The insertion order. May contain stale entries for removed shards, but never at the front.
  private var order = FIFO<(id: UUIDv7, turn: Int)>()
  /// The number of appends so far. Each entry is tagged with this number, which distinguishes it from a stale entry for
  /// the same shard.
  private var appendCount = 0

  var count: Int { members.count }
  var first: ShardRun? { order.first.flatMap { members[$0.id]?.shard } }

  mutating func append(_ shard: ShardRun) {
    appendCount += 1
    members[shard.id] = (shard, appendCount)
    order.append((shard.id, appendCount))
  }

  mutating func remove(_ shard: ShardRun) {
    guard members.removeValue(forKey: shard.id) != nil else { return }
    while let first = order.first, members[first.id]?.turn != first.turn { _ = order.popFirst() }
    // Compacts the order once most of its entries are stale.
    if order.count > 2 * members.count + 64 { order.removeAll { [members] in members[$0.id]?.turn != $0.turn } }
  }
}
