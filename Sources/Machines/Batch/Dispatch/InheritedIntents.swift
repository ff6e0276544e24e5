import Clockwork

/// For each shard that an earlier coordinator journaled as sent, the `ShardHistory` whose proof of non-delivery counts.
///
/// The proof covers only that shard. It shows that the tasks never ran because the journal has every later intent to
/// send them, which does not hold for a batch in doubt.
struct InheritedIntents: Sendable {
  private var byBatch: [UUIDv7: [UUIDv7: UInt64]] = [:]

  mutating func add(_ batch: RestoredBatch) {
    for sent in batch.recovery.sent.values {
      if let history = sent.history { byBatch[batch.id, default: [:]][sent.shard] = history }
    }
  }

  mutating func remove(_ batch: UUIDv7) { byBatch[batch] = nil }

  func history(of wireID: UUIDv7, in batch: UUIDv7) -> UInt64? { byBatch[batch]?[wireID] }
}
