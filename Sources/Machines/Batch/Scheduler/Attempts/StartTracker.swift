import Clockwork
import Messages

/// Tracks which tasks have started on their nodes, from the nodes' start reports. A start report lists the held tasks
/// of a shard (accepted but not started), and acknowledges the shard.
///
/// Nodes of older releases send a report only if they hold tasks for a while. For these nodes, tasks count as started
/// if no report arrives within a timeout. The `Ledger` holds the scheduler's tables.
struct StartTracker: Sendable {
  /// Shards that were sent to older nodes and await the timeout, in the order in which they were sent.
  private var awaitingReport = FIFO<ShardID>()
  private var timerDue: Instant?
  /// Whether any scheduling decision depends on the timeout of the shards in `awaitingReport`.
  private var needsTimer = false

  /// Applies a start report. All outstanding tasks of the shard that are not in `held` have started.
  func apply(_ held: [HeldTask], to shard: ShardID, _ ledger: inout Ledger) {
    let node = ledger.shards[shard].node
    if let backlog = ledger.shards[shard].unacknowledgedAtSend {
      // The time until the acknowledgment is used to size the node's send window (its limit on unacknowledged tasks).
      // That time is meaningless if the node is an older one (`hasGate` is false) or an earlier coordinator sent the
      // shard.
      let isSample = ledger.shards[shard].hasGate && ledger.shards[shard].originallySentAt == nil
      let sample = isSample ? (ledger.now - ledger.shards[shard].sentAt, backlog) : nil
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

  /// Starts the timeout for a shard that was sent to an older node.
  mutating func startReportTimeout(of shard: ShardID, _ ledger: borrowing Ledger) {
    guard ledger.shards.contains(shard) else { return }
    awaitingReport.append(shard)
    let node = ledger.shards[shard].node
    // The timeout matters if the node's unacknowledged tasks limit what it can be sent, or if tasks wait to count as
    // started.
    let fillsWindow = ledger.nodes[node].credit < ledger.nodes[node].freeCapacity && ledger.nodes[node].isSaturated
    needsTimer = needsTimer || fillsWindow || ledger.shards[shard].unstarted > 0
  }

  /// Marks the tasks of all shards whose timeout has expired as started.
  ///
  /// - Returns: the batches of those shards.
  mutating func expireReportTimeouts(_ ledger: inout Ledger) -> [BatchID] {
    var batches: [BatchID] = []
    while let shard = awaitingReport.first {
      if ledger.shards.contains(shard), !ledger.shards[shard].isAcknowledged {
        guard ledger.now - ledger.shards[shard].sentAt >= SchedulerLimits.startReportTimeout else { return batches }
        apply([], to: shard, &ledger)
        batches.append(ledger.shards[shard].batch)
      }
      _ = awaitingReport.popFirst()
    }
    needsTimer = false
    return batches
  }

  /// Sets a timer for the oldest shard's timeout, if a timer is needed and none is pending.
  mutating func arm(_ ledger: inout Ledger) {
    guard needsTimer, timerDue.map({ $0 <= ledger.now }) ?? true, let shard = awaitingReport.first else { return }
    let sentAt = ledger.shards.contains(shard) ? ledger.shards[shard].sentAt : ledger.now
    timerDue = sentAt + SchedulerLimits.startReportTimeout
    ledger.timers.add(sentAt + SchedulerLimits.startReportTimeout, .startReportTimeout)
  }
}
