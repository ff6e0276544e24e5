import Clockwork

/// For one unfinished task, the shards whose failure reports are already in the journal. Nodes may still hold these
/// shards and report the same failure to a restarted coordinator, which must not count it as a second attempt. Shard
/// IDs increase over time.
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

  func contains(_ shard: UUIDv7) -> Bool { shard == latest || endedThrough.map { shard <= $0 } ?? false }
}
