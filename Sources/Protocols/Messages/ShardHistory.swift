package import Clockwork

/// A bounded record of the shards (groups of tasks) that one node process has accepted. It lets the node prove that it
/// never accepted a given shard, so that the coordinator can resend the tasks without running them twice.
///
/// A shard's ID stays recorded after the node has discarded the shard itself. When the record is full, the ID that was
/// recorded first is evicted and `floor` is raised to it; nothing can be proven about IDs at or below `floor`. The
/// proof compares only IDs, so it does not depend on the node's clock.
package struct ShardHistory: Sendable {
  /// An ID that is unique to this node process. A coordinator writes the ID to its journal (its durable record of tasks
  /// and results) before it sends tasks that must not run twice. It can then check that a later proof comes from the
  /// process to which it sent the tasks.
  package let id: UInt64
  private let maxShardCount: Int
  private var recent: Set<UUIDv7> = []
  private var order = FIFO<UUIDv7>()
  /// The greatest shard ID that has been evicted. Shard IDs sort by creation time.
  private var floor: UUIDv7?

  /// - Parameter maxShardCount: The maximum number of shard IDs that are remembered individually.
  package init(id: UInt64, maxShardCount: Int = 16_384) {
    self.id = id
    self.maxShardCount = maxShardCount
  }

  /// Records a shard as accepted. Must be called before any of its tasks can start.
  package mutating func record(_ shard: UUIDv7) {
    guard recent.insert(shard).inserted else { return }
    order.append(shard)
    guard order.count > maxShardCount, let oldest = order.popFirst() else { return }
    recent.remove(oldest)
    floor = max(floor ?? oldest, oldest)
  }

  /// Returns `id` if this process has certainly never accepted the shard, and nil otherwise. After the caller has sent
  /// this proof to a coordinator, it must reject the shard if it arrives late, or the tasks could run twice.
  package func proof(ofMissing shard: UUIDv7) -> UInt64? {
    !recent.contains(shard) && floor.map { shard > $0 } ?? true ? id : nil
  }
}
