import Clockwork

/// Maps each shard that an earlier coordinator recorded as sent (an intent) to the ID of the receiving node process's
/// `ShardHistory`, which lists the shards that the process accepted. Only that history can prove that the shard never
/// arrived.
///
/// Such a proof covers only one shard. It implies that the tasks never ran only if the journal also has every later
/// intent to send them. That is not guaranteed for a batch that another coordinator may have run from a copy of the
/// data, so such a batch is removed from this map.
struct InheritedIntents: Sendable {
  /// History IDs by batch ID, then by the ID under which the node knows the shard.
  private var byBatch: [UUIDv7: [UUIDv7: UInt64]] = [:]

  mutating func add(_ batch: RestoredBatch) {
    for sent in batch.recovery.sent.values {
      if let history = sent.history { byBatch[batch.id, default: [:]][sent.shard] = history }
    }
  }

  mutating func remove(_ batch: UUIDv7) { byBatch[batch] = nil }

  func history(of wireID: UUIDv7, in batch: UUIDv7) -> UInt64? { byBatch[batch]?[wireID] }
}
