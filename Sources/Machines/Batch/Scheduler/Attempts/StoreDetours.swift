import Clockwork
import Messages

/// Reroutes downloads to other nodes when a node cannot write to a directory store (a directory that downloads are
/// saved to). The task did not cause such a failure, so it does not count as an attempt.
///
/// A failure excludes the node from downloads to that store, by an entry in `FailedStores` that expires after a while.
/// A task should try each node only once, but could return to a node whose entry has expired. So this type renews the
/// entries of the nodes that a task has tried for as long as the task is queued.
struct StoreDetours: Sendable {
  enum Verdict {
    /// The task is queued for another node.
    case requeued
    /// Other nodes can run the batch's other tasks, but this task is canceled or past its deadline.
    case failed
    /// No other node can run the task, so its batch has to pause for this reason.
    case exhausted(String)
  }

  /// The maximum number of other nodes that the reason for a pause lists by name.
  private static let maxNodesListed = 10

  private var tried = TriedNodes()

  mutating func forget(_ batch: BatchID) { tried.forget(batch) }

  /// Excludes the node from downloads to the store. Call this for every failure, including that of a hedged copy of a
  /// task.
  func recordFailure(of store: String, _ error: AttemptError, on node: NodeID, _ ledger: inout Ledger) {
    guard exclude(node, from: store, message: error.message, &ledger) else { return }
    ledger.effects.append(.nodeImpaired(ImpairedNode(node, ledger)))
  }

  /// Queues the task for another node if possible. Call `recordFailure` first.
  mutating func detour(
    _ attemptResult: AttemptResult, _ error: AttemptError, from store: String, of shard: ShardID, _ ledger: inout Ledger
  ) -> Verdict {
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    let task = ledger.batches[batch].tasks[attemptResult.index]
    let profile = ledger.batches[batch].profile(of: task.lane)
    for name in tried.add(node, for: attemptResult.index, in: batch, ledger).sorted() {
      if let id = ledger.nodes.id(of: name) { renew(store, on: id, &ledger) }
    }
    // Pause the batch instead of rerouting in three cases:
    // - The task may have had side effects and must not run twice. The node would otherwise lose more such tasks each
    //   time its exclusion expires.
    // - The store is not among the task's node requirements, so routing cannot avoid the node.
    // - No working node is left.
    guard task.isRepeatable || !error.mayHaveActed, ledger.nodes[profile.type].stores.contains(store),
      NodePreference(profile.type, of: batch, target: profile.target, ledger).hasWorkingNode
    else { return .exhausted(stopReason(error, store, on: node, profile.type, ledger)) }
    guard !task.isOverdue, !ledger.batches[batch].isCancelled else { return .failed }
    ledger.reportRetry(attemptResult.index, of: shard, attemptResult, error.json)
    ledger.requeue(attemptResult.index, in: batch, atFront: true)
    return .requeued
  }

  /// Clears the failures of the batch's stores, because resuming a batch implies that its stores were repaired.
  mutating func resume(_ batch: BatchID, _ ledger: inout Ledger) {
    tried.forget(batch)
    let stores = Set(ledger.batches[batch].types.flatMap { ledger.nodes[$0.type].stores })
    if ledger.failedStores.remove(stores) { ledger.agenda.add(.nodesChanged(opened: true)) }
  }

  /// Ends an expired exclusion, unless a task that has tried the node is still queued.
  func timerFired(for store: String, on node: NodeID, _ ledger: inout Ledger) {
    guard let entry = ledger.failedStores.entry(for: store, on: node) else { return }
    if ledger.now < entry.until {
      ledger.timers.add(entry.until, .failedStore(store, node))
    } else if tried.hasWaitingTask(thatTried: node, ledger) {
      renew(store, on: node, &ledger)
    } else {
      ledger.agenda.add(.nodesChanged(opened: true))
    }
  }

  private func renew(_ store: String, on node: NodeID, _ ledger: inout Ledger) {
    guard let entry = ledger.failedStores.entry(for: store, on: node) else { return }
    _ = exclude(node, from: store, message: entry.message, &ledger)
  }

  /// - Returns: false if the node was already excluded, in which case the exclusion is only extended.
  private func exclude(_ node: NodeID, from store: String, message: String, _ ledger: inout Ledger) -> Bool {
    let isNew = !ledger.failedStores.contains(anyOf: [store], on: node, at: ledger.now)
    let until = ledger.now + SchedulerLimits.failedStoreBackoff
    ledger.failedStores.insert(store, on: node, message: message, until: until)
    guard isNew else { return false }
    ledger.timers.add(until, .failedStore(store, node))
    ledger.agenda.add(.demoted(node))
    return true
  }

  private func stopReason(
    _ error: AttemptError, _ store: String, on node: NodeID, _ type: TypeID, _ ledger: borrowing Ledger
  ) -> String {
    let others = ledger.nodes[type].nodes
      .filter { $0 != node && ledger.failedStores.contains(anyOf: [store], on: $0, at: ledger.now) }
      .map { ledger.nodes[$0].name }.sorted()
    var location = "on node \(ledger.nodes[node].name)"
    if !others.isEmpty {
      location += "; it also failed on \(others.prefix(Self.maxNodesListed).joined(separator: ", "))"
    }
    if others.count > Self.maxNodesListed { location += " and \(others.count - Self.maxNodesListed) more" }
    return "\(error.message) (\(location))"
  }
}
