package import Clockwork
import Messages

/// What a coordinator that is started again makes of a batch, once the nodes have said what they hold of it.
extension BatchRecovery {
  /// - Parameters:
  ///   - kept: shards of the batch that nodes keep, also those that are done.
  ///   - hasAnswered: whether a node has said what it holds.
  ///   - history: the id of the `ShardHistory` that a node has now, if known.
  /// - Returns: what the scheduler is to know, and results that are certain without it.
  package func takeOver(
    _ batch: UUIDv7, kept: [AdoptedShard], history: (String) -> UInt64? = { _ in nil }, hasAnswered: (String) -> Bool
  ) -> (table: TaskTable, ends: [TaskEnd]) {
    var table = table
    table.pendingParents = growth.pending.count
    markThoseThatMayHaveActed(in: &table)
    table.pause(pauses.mapValues { manifest?.age(at: $0) ?? 0 })
    table.paces = paces.sorted { $0.key.hash < $1.key.hash }.map {
      ($0.key, manifest?.age(at: $0.value.until) ?? 0, .milliseconds($0.value.interval))
    }
    var ends = endsOfLostTasks(batch, &table) + endsOfRefusedTasks(batch, &table)
    // A task may be in several: in the latest one is what became of it. The log knows which one that is of tasks that
    // may not run twice; an earlier one would tell that they did not act, while they do.
    table.adopted = kept.sorted { $0.wireID > $1.wireID }.compactMap { shard in
      var shard = shard
      shard.indexes.removeAll { [id = shard.wireID] in
        sent[$0].map { $0.shard != id } ?? heard[$0]?.contains(id) ?? false
      }
      return shard.indexes.isEmpty ? nil : shard
    }
    ends += settleSent(batch, &table, listed: Set(kept.map(\.wireID)), history, hasAnswered)
    return (table, ends)
  }

  /// Nobody knows of a repeatable task without a result whether it was sent: what it took from pools does not go back.
  private func markThoseThatMayHaveActed(in table: inout TaskTable) {
    guard manifest?.joining != nil else { return }
    for index in seqs.indices where seqs[index] == 0 && (table.mayRepeat(index) || sent[UInt32(index)] != nil) {
      table.markMayHaveActed(index)
    }
  }

  /// What their submitter is told of tasks whose record is damaged.
  package static let lostTaskMessage = "the journal has lost this task: its record is corrupt; submit it again"

  /// Tasks whose record is damaged end here.
  private func endsOfLostTasks(_ batch: UUIDv7, _ table: inout TaskTable) -> [TaskEnd] {
    return lostTasks.filter { seqs[$0] == 0 }.map { index in
      table.restore(index, as: .error, attempts: 0)
      return TaskEnd(
        batch: batch, index: index, status: .error, detail: .failure(.internal, message: Self.lostTaskMessage))
    }
  }

  /// The results of these were not durable with them.
  private func endsOfRefusedTasks(_ batch: UUIDv7, _ table: inout TaskTable) -> [TaskEnd] {
    let why =
      manifest?.joining == nil
      ? "another task added this one, and it is not a valid task"
      : "the template cannot be filled in with the task's items, or the result is not a valid task"
    return refusedTasks.filter { seqs[$0] == 0 }.map { index in
      table.restore(index, as: .error, attempts: 0)
      return TaskEnd(batch: batch, index: index, status: .error, detail: .failure(.badArguments, message: why))
    }
  }

  /// Tasks that may not run twice and went to a node: it holds them, it may hold them, or nobody knows what they did.
  /// A shard that its node does not list is requested all the same if the node may prove that it never arrived.
  private func settleSent(
    _ batch: UUIDv7, _ table: inout TaskTable, listed: Set<UUIDv7>, _ history: (String) -> UInt64?,
    _ hasAnswered: (String) -> Bool
  ) -> [TaskEnd] {
    let heldTasks = Set(table.adopted.flatMap(\.indexes))
    var ends: [TaskEnd] = []
    var unseen: [Sent: [UInt32]] = [:]
    for (index, sent) in sent.sorted(by: { $0.key < $1.key }) where !heldTasks.contains(index) {
      let mayBeProven = sent.history.map { $0 == history(sent.node) ?? $0 } ?? false
      guard hasAnswered(sent.node), !mayBeProven || listed.contains(sent.shard) else {
        unseen[sent, default: []].append(index)
        continue
      }
      let attempts = table.attempts(of: Int(index)) + 1
      table.restore(Int(index), as: .unknown, attempts: UInt16(clamping: attempts))
      let why =
        "Ignareo restarted and lost track of the attempt while the task may have executed, "
        + "and it is not repeatable; resend it if that is safe"
      ends.append(
        TaskEnd(
          batch: batch, index: Int(index), status: .unknown, detail: .failure(.lost, message: why),
          node: sent.node, attempts: attempts, arrivalMilliseconds: table.arrivals[Int(index)]))
    }
    for (sent, indexes) in unseen.sorted(by: { $0.key.shard < $1.key.shard }) {
      table.adopted.append(AdoptedShard(wireID: sent.shard, node: sent.node, indexes: indexes))
    }
    return ends
  }
}
