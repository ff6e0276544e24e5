import Batch
import Clockwork

/// Follows the batches of a `BatchRegistry`, except those that only store the definition of a schedule.
protocol BatchObserver: AnyObject {
  /// Called for a new batch, and at startup for each restored one.
  func batchAdded(_ batch: AddedBatch)
  /// Called when a batch's end is durable. Not called for a batch that had ended when it was added.
  func batchEnded(_ batch: BatchRecord)
  /// Called when the batch has left the registry, before the journal deletes it.
  func batchRemoved(_ removal: inout BatchRemoval)
  /// Called when the journal has finished deleting a removed batch.
  func batchErased(_ id: UUIDv7)
}

extension BatchObserver {
  func batchEnded(_ batch: BatchRecord) {}
  func batchErased(_ id: UUIDv7) {}
}

/// What is known of a batch that is added to the registry, even if the batch stays on disk.
struct AddedBatch {
  let id: UUIDv7
  /// Nil if the batch is not loaded into memory.
  var record: BatchRecord?
  /// In milliseconds of `CumulativeUptime`. Nil while the batch runs.
  let endedAt: Int64?
  let key: IdempotencyKey?
  let retry: RetryRecord?
  let segment: SegmentRecord?
}

extension AddedBatch {
  init(_ batch: BatchRecord) {
    self.init(
      id: batch.id, record: batch, endedAt: batch.outcome?.uptimeAtEnd, key: IdempotencyKey(batch.manifest),
      retry: RetryRecord(batch.manifest), segment: SegmentRecord(batch.manifest, SegmentSummary(batch)))
  }
}

/// A batch that is being deleted.
struct BatchRemoval {
  let id: UUIDv7
  /// Nil if the batch was evicted.
  let record: BatchRecord?
  /// In milliseconds of `CumulativeUptime`. Nil if the batch has not ended.
  let endedAt: Int64?
  /// An observer sets this to keep a tombstone: a small record on disk, by which the batch's idempotency key survives a
  /// restart.
  var leavesTombstone = false
}
