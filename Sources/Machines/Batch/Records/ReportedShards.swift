import Clockwork

/// Keeps one failure of a task from being counted twice. A node may still hold a shard in which the task failed, and
/// report that failure again to a restarted coordinator. So recovery remembers, for each unfinished task, the shards
/// whose failure reports are already in the journal.
///
/// Shard IDs increase over time, so two IDs are enough to describe these shards.
struct ReportedShards: Sendable {
  /// The latest shard that reported a failure.
  private var latest: UUIDv7?
  /// All shards up to and including this one belong to attempts that have ended.
  private var endedThrough: UUIDv7?

  /// - Parameter endsAttempt: false if the shard ran a hedged (duplicate) copy of the task, so that the attempt may
  ///   still be running in an earlier shard.
  mutating func add(_ shard: UUIDv7, endsAttempt: Bool) {
    latest = max(shard, latest ?? shard)
    if endsAttempt { endedThrough = latest }
  }

  /// Whether the shard's report must be ignored, because it is already recorded or its attempt has ended.
  func contains(_ shard: UUIDv7) -> Bool { shard == latest || endedThrough.map { shard <= $0 } ?? false }
}
