import Clockwork

/// The shards whose word about a task is in the journal, though the task has no result yet. Their nodes may keep them
/// still, and would tell of the same failure again: it would cost the task a second attempt.
struct HeardShards: Sendable {
  /// The latest one that told of a failure.
  private var latest: UUIDv7?
  /// Up to this one all are of attempts that are over.
  private var over: UUIDv7?

  /// - Parameter endsAttempt: false where the attempt may go on in an earlier shard, for this was its copy.
  mutating func add(_ shard: UUIDv7, endsAttempt: Bool) {
    latest = max(shard, latest ?? shard)
    if endsAttempt { over = latest }
  }

  func contains(_ shard: UUIDv7) -> Bool { shard == latest || over.map { shard <= $0 } ?? false }
}
