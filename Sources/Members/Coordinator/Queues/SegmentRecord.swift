import Batch

/// The information that a queue needs about one of its segments (the batches that make up the queue). Startup builds
/// one for each segment, without reading the logs of finished segments.
struct SegmentRecord: Sendable {
  let membership: QueueMembership
  let owner: String?
  /// Whether the segment was found ended, and has no idempotency keys to load.
  let isKeyless: Bool
  /// Nil while the segment is unfinished.
  let summary: SegmentSummary?

  /// Returns nil for a batch that does not belong to a queue.
  init?(_ manifest: BatchManifest, _ summary: SegmentSummary?) {
    guard case .segment(let membership) = manifest.kind else { return nil }
    self.membership = membership
    owner = manifest.owner
    isKeyless = manifest.isKeyless
    self.summary = summary
  }
}

/// How a segment ended.
struct SegmentSummary: Sendable {
  let counts: TaskCounts
  let isCancelled: Bool
  /// The number of results.
  let results: Int

  init(_ progress: BatchProgress, results: Int) {
    counts = progress.counts
    isCancelled = progress.isCancelled
    self.results = results
  }

  init?(_ batch: BatchRecord) {
    guard let outcome = batch.outcome else { return nil }
    self.init(outcome.progress, results: batch.resultCount)
  }
}
