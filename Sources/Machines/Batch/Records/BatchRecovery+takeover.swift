package import Clockwork
import Messages

/// Takeover: after a restart or failover, nodes may still be running shards that the previous coordinator sent. The new
/// coordinator compares a batch that it recovered from the journal with the shards that the nodes still hold. It adopts
/// those shards, which means that it reconnects to them instead of sending their tasks again.
///
/// A task that is not repeatable must never run twice. So before such a task is sent, the journal records its shard and
/// node, and recovery loads these records into `sent`. `seqs` holds the sequence number of each task's result, or 0 if
/// the task has no result yet.
extension BatchRecovery {
  /// Builds the state with which the scheduler continues the batch.
  ///
  /// - Parameters:
  ///   - heldShards: the batch's shards that nodes still hold, including finished shards.
  ///   - hasReported: whether the named node has reported which shards it holds.
  ///   - history: returns the ID of the named node's current `ShardHistory` (its record of accepted shards), if known.
  /// - Returns: the task table for the scheduler, and the results of the tasks that end without being scheduled.
  package func takeOver(
    _ batch: UUIDv7, heldShards: [AdoptedShard], history: (String) -> UInt64? = { _ in nil },
    hasReported: (String) -> Bool
  ) -> (table: TaskTable, ends: [TaskEnd]) {
    var table = table
    table.pendingParents = growth.pending.count
    markPossiblyExecutedTasks(in: &table)
    // Restore `Retry-After` pauses and the intervals of slow rate limits (paces), relative to the batch's creation.
    table.pause(pauses.mapValues { manifest?.age(at: $0) ?? 0 })
    table.paces = paces.sorted { $0.key.hash < $1.key.hash }.map {
      ($0.key, manifest?.age(at: $0.value.until) ?? 0, .milliseconds($0.value.interval))
    }
    var results = failLostTasks(batch, &table) + failInvalidTasks(batch, &table)
    // A task may appear in several shards, and only the latest shard has its current state. For a non-repeatable task,
    // the journal names that shard. An earlier shard could report that the task never ran, while it is in fact running.
    table.adopted = heldShards.sorted { $0.wireID > $1.wireID }.compactMap { shard in
      var shard = shard
      // Remove a task that is in `sent` unless this is the shard that the journal names. Remove any other task if the
      // journal already has this shard's report that the task failed, which must not count twice.
      shard.indexes.removeAll { [id = shard.wireID] in
        sent[$0].map { $0.shard != id } ?? reportedShards[$0]?.contains(id) ?? false
      }
      return shard.indexes.isEmpty ? nil : shard
    }
    results += resolveSentTasks(batch, &table, listed: Set(heldShards.map(\.wireID)), history, hasReported)
    return (table, results)
  }

  /// In a batch that builds its tasks from pools of input items, marks each unfinished task that may have been sent, so
  /// that its items are not returned to their pools. This includes every repeatable task, because the journal does not
  /// record when those are sent.
  private func markPossiblyExecutedTasks(in table: inout TaskTable) {
    guard manifest?.poolJoin != nil else { return }
    for index in seqs.indices where seqs[index] == 0 && (table.mayRepeat(index) || sent[UInt32(index)] != nil) {
      table.markMayHaveActed(index)
    }
  }

  /// The error message for a task whose journal record is corrupt.
  package static let lostTaskMessage = "the journal has lost this task: its record is corrupt; submit it again"

  /// Fails the unfinished tasks whose journal record is corrupt.
  private func failLostTasks(_ batch: UUIDv7, _ table: inout TaskTable) -> [TaskEnd] {
    return lostTasks.filter { seqs[$0] == 0 }.map { index in
      table.restore(index, as: .error, attempts: 0)
      return TaskEnd(
        batch: batch, index: index, status: .error, detail: .failure(.internal, message: Self.lostTaskMessage))
    }
  }

  /// Fails the tasks that were recorded as invalid, but whose error results were not yet durable.
  private func failInvalidTasks(_ batch: UUIDv7, _ table: inout TaskTable) -> [TaskEnd] {
    let message =
      manifest?.poolJoin == nil
      ? "another task added this one, and it is not a valid task"
      : "the template cannot be filled in with the task's items, or the result is not a valid task"
    return invalidTasks.filter { seqs[$0] == 0 }.map { index in
      table.restore(index, as: .error, attempts: 0)
      return TaskEnd(batch: batch, index: index, status: .error, detail: .failure(.badArguments, message: message))
    }
  }

  /// Resolves the non-repeatable tasks that the journal records as sent, but that are in no shard that a node has
  /// listed. Such a task may have run, so it ends as `unknown`. There are two exceptions, in which the shard is adopted
  /// so that the coordinator requests it from the node:
  /// - The node has not reported its shards yet.
  /// - The node did not list the shard, and its record of accepted shards (its history) may prove that the shard never
  ///   arrived.
  private func resolveSentTasks(
    _ batch: UUIDv7, _ table: inout TaskTable, listed: Set<UUIDv7>, _ history: (String) -> UInt64?,
    _ hasReported: (String) -> Bool
  ) -> [TaskEnd] {
    let heldTasks = Set(table.adopted.flatMap(\.indexes))
    var results: [TaskEnd] = []
    var unconfirmed: [Sent: [UInt32]] = [:]
    for (index, sent) in sent.sorted(by: { $0.key < $1.key }) where !heldTasks.contains(index) {
      // A node that has restarted has a new history, which proves nothing about earlier shards. So the history ID that
      // the journal recorded must equal the node's current ID. If the current ID is unknown, assume that they are
      // equal.
      let mayProveNonDelivery = sent.history.map { $0 == history(sent.node) ?? $0 } ?? false
      guard hasReported(sent.node), !mayProveNonDelivery || listed.contains(sent.shard) else {
        unconfirmed[sent, default: []].append(index)
        continue
      }
      let attempts = table.attempts(of: Int(index)) + 1
      table.restore(Int(index), as: .unknown, attempts: UInt16(clamping: attempts))
      let message =
        "Ignareo restarted and lost track of the attempt while the task may have executed, "
        + "and it is not repeatable; resend it if that is safe"
      results.append(
        TaskEnd(
          batch: batch, index: Int(index), status: .unknown, detail: .failure(.lost, message: message),
          node: sent.node, attempts: attempts, arrivalMilliseconds: table.arrivals[Int(index)]))
    }
    for (sent, indexes) in unconfirmed.sorted(by: { $0.key.shard < $1.key.shard }) {
      table.adopted.append(AdoptedShard(wireID: sent.shard, node: sent.node, indexes: indexes))
    }
    return results
  }
}
