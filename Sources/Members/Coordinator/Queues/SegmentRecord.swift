import Batch

/// A segment as its queue needs to know it. The start makes one for each, without reading a finished one's logs.
struct SegmentRecord: Sendable {
  let membership: QueueMembership
  let owner: String?
  /// Nil while it is unfinished.
  let summary: SegmentSummary?

  /// Nil for a batch that belongs to no queue.
  init?(_ manifest: BatchManifest, _ summary: SegmentSummary?) {
    guard let membership = manifest.queue else { return nil }
    (self.membership, owner, self.summary) = (membership, manifest.owner, summary)
  }
}

/// How a segment ended.
struct SegmentSummary: Sendable {
  let counts: TaskCounts
  let isCancelled: Bool
  let results: Int

  init(_ progress: BatchProgress, results: Int) {
    (counts, isCancelled, self.results) = (progress.counts, progress.isCancelled, results)
  }

  init?(_ batch: BatchRecord) {
    guard let outcome = batch.outcome else { return nil }
    self.init(outcome.progress, results: batch.resultCount)
  }
}
