import Clockwork

/// Remembers which node process each shard of an earlier coordinator was sent to.
///
/// Before sending tasks that must not run twice, a coordinator writes an intent (a record of the shard) to its journal.
/// After a restart, it therefore knows which shards it meant to send, but not whether they arrived. The tasks can be
/// sent again only if the node confirms that it never accepted the shard. A node that has restarted in the meantime may
/// not know, so the confirmation must come from the process that the intent names. That process is identified by the ID
/// of its `ShardHistory` (its record of accepted shards).
struct InheritedIntents: Sendable {
  /// The `ShardHistory` IDs, by batch ID and then by wire ID (the ID under which the node knows the shard).
  private var byBatch: [UUIDv7: [UUIDv7: UInt64]] = [:]

  mutating func add(_ batch: RestoredBatch) {
    for sent in batch.recovery.sent.values {
      if let history = sent.history { byBatch[batch.id, default: [:]][sent.shard] = history }
    }
  }

  /// Forgets a batch that has ended, or that another coordinator may have run from a copy of the data. That coordinator
  /// may have sent the same tasks in other shards, so a shard that never arrived would not prove that its tasks never
  /// ran.
  mutating func remove(_ batch: UUIDv7) { byBatch[batch] = nil }

  func history(of wireID: UUIDv7, in batch: UUIDv7) -> UInt64? { byBatch[batch]?[wireID] }
}
