internal import Clockwork

/// Shards that have ended, the oldest first. One that is removed is freed at once, even if older ones stay.
struct EvictionQueue {
  private var members: [UUIDv7: (shard: ShardRun, turn: Int)] = [:]
  /// Also has entries of shards that were removed, but never at its front.
  private var order = FIFO<(id: UUIDv7, turn: Int)>()
  private var turns = 0

  var count: Int { members.count }
  var first: ShardRun? { order.first.flatMap { members[$0.id]?.shard } }

  mutating func append(_ shard: ShardRun) {
    turns += 1
    members[shard.id] = (shard, turns)
    order.append((shard.id, turns))
  }

  mutating func remove(_ shard: ShardRun) {
    guard members.removeValue(forKey: shard.id) != nil else { return }
    while let first = order.first, members[first.id]?.turn != first.turn { _ = order.popFirst() }
    if order.count > 2 * members.count + 64 { order.removeAll { [members] in members[$0.id]?.turn != $0.turn } }
  }
}
