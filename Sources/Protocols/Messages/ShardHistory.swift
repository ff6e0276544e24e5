package import Clockwork

/// The shards that one node process has taken, so that it can prove that it never took another.
///
/// It does not depend on what became of a shard: one that was acknowledged, evicted or expired stays taken. It needs no
/// clock either. An id that leaves the bounded set raises a floor, and nothing is proven at or below that.
package struct ShardHistory: Sendable {
  /// Differs for each process. A coordinator journals it with the intent to send non-repeatable tasks.
  package let id: UInt64
  private let limit: Int
  private var recent: Set<UUIDv7> = []
  private var order = FIFO<UUIDv7>()
  private var floor: UUIDv7?

  /// - Parameter limit: ids that are remembered one by one.
  package init(id: UInt64, limit: Int = 16_384) { (self.id, self.limit) = (id, limit) }

  /// Call it before any task of the shard can start.
  package mutating func record(_ shard: UUIDv7) {
    guard recent.insert(shard).inserted else { return }
    order.append(shard)
    guard order.count > limit, let oldest = order.popFirst() else { return }
    recent.remove(oldest)
    floor = max(floor ?? oldest, oldest)
  }

  /// - Returns: `id` if this process has certainly never taken the shard. The caller must refuse it from now on.
  package func proof(ofMissing shard: UUIDv7) -> UInt64? {
    !recent.contains(shard) && floor.map { shard > $0 } ?? true ? id : nil
  }
}
