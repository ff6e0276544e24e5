package import Clockwork
import Messages

/// A record of a failed attempt that was not its task's last attempt.
package struct FailedAttempt: Sendable {
  let shard: ShardID
  package let batch: UUIDv7
  package let index: Int
  package let attempt: Int
  /// The number of attempts that count toward the task's limit so far. An attempt that was lost with its node does not
  /// count.
  package let attemptsCounted: Int
  package let node: String
  package let startedAt: Instant
  package let endedAt: Instant
  package let target: TaskTarget
  /// The error object's JSON bytes.
  package let error: ArraySlice<UInt8>

  /// - Parameter attempt: the attempt's number, if the task's attempt count already includes it. Nil means the next
  ///   number.
  init(
    _ index: Int, of shard: ShardID, attempt: Int?, _ attemptResult: AttemptResult?, _ error: ArraySlice<UInt8>,
    _ ledger: borrowing Ledger
  ) {
    let batch = ledger.shards[shard].batch
    let started =
      ledger.shards[shard].timeOrigin + Duration(secondsClamped: (attemptResult?.startedMilliseconds ?? 0) / 1e3)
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
