import Batch
import Clockwork

/// How a problem names a batch, which may have left memory since.
struct BatchLabel {
  let id: UUIDv7
  var name: String?
  /// The queue's name, if the batch is a segment.
  var queue: String?
  /// The same for all segments of a queue, and otherwise the batch's own ID.
  let owner: UUIDv7
}

extension BatchLabel {
  init(_ batch: BatchRecord) {
    let queue = batch.manifest.queue
    self.init(id: batch.id, name: batch.name, queue: queue?.name, owner: queue?.queue ?? batch.id)
  }
}
