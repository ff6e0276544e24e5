import Clockwork
import Messages

/// A node's list of a shard's held tasks: those that it has accepted but not started. The first one acknowledges the
/// shard.
enum StartReport {
  /// Marks all outstanding tasks of the shard that are not in `held` as started.
  static func apply(_ held: [HeldTask], to shard: ShardID, _ ledger: inout Ledger) {
    let node = ledger.shards[shard].node
    if let mark = ledger.shards[shard].windowAtSend {
      // The time until the acknowledgment is used to size the node's send window (its limit on unacknowledged tasks).
      // That time is meaningless if an earlier coordinator sent the shard.
      let isSample = ledger.shards[shard].originallySentAt == nil
      let sample = isSample ? (ledger.now - ledger.shards[shard].sentAt, mark) : nil
      ledger.nodes[node].shardAcknowledged(tasks: ledger.shards[shard].remaining, sample: sample)
      ledger.shards[shard].acknowledge()
      ledger.agenda.touch(node)
    }
    guard !held.isEmpty || ledger.shards[shard].unstarted > 0 else { return }
    let reasons = Dictionary(held.lazy.map { ($0.index, $0.reason) }) { first, _ in first }
    for index in ledger.outstanding(in: shard) {
      ledger.setStage(reasons[index].map(Stage.held) ?? .started, of: index, in: shard)
    }
    ledger.agenda.touch(node)
  }
}
