package import Clockwork
import Messages

/// An attempt that is not its task's last one.
package struct FailedAttempt: Sendable {
  let shard: ShardID
  package let batch: UUIDv7
  package let index: Int
  package let attempt: Int
  /// How many of the task's attempts count now: one that was lost does not.
  package let attemptsCounted: Int
  package let node: String
  package let startedAt: Instant
  package let endedAt: Instant
  package let target: TaskTarget
  /// The error object's JSON bytes.
  package let error: ArraySlice<UInt8>

  /// - Parameter attempt: its number, if the task's slot has counted it already.
  init(
    _ index: Int, of shard: ShardID, attempt: Int?, _ end: AttemptResult?, _ error: ArraySlice<UInt8>,
    _ ledger: borrowing Ledger
  ) {
    let batch = ledger.shards[shard].batch
    let started = ledger.shards[shard].origin + Duration(secondsClamped: (end?.startedMilliseconds ?? 0) / 1e3)
    self.shard = shard
    self.batch = ledger.batches[batch].id
    self.index = index
    attemptsCounted = Int(ledger.batches[batch].tasks[index].attempts)
    self.attempt = attempt ?? attemptsCounted + 1
    node = ledger.nodes[ledger.shards[shard].node].name
    startedAt = min(started, ledger.now)
    endedAt = ledger.now
    target = ledger.target(of: index, in: batch)
    self.error = error
  }
}
