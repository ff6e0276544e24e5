import Batch
import Clockwork

/// Identifies a batch in a problem report. The values are copied, because the batch may be evicted from memory while
/// the problem lasts.
struct BatchLabel {
  let id: UUIDv7
  var name: String?
  /// The queue's name, if the batch is a segment (one of the batches that make up a queue).
  var queue: String?
  /// The queue's ID if the batch is a segment, and otherwise the batch's own ID.
  let owner: UUIDv7
}

extension BatchLabel {
  init(_ batch: BatchRecord) {
    let queue = batch.manifest.kind.membership
    self.init(id: batch.id, name: batch.name, queue: queue?.name, owner: queue?.queue ?? batch.id)
  }
}
