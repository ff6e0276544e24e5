package import Clockwork
import Messages

/// An attempt that has started.
package struct RunningTask: Sendable {
  package let index: Int
  package let node: String
  package let sentAt: Instant
}

/// Counts the tasks that cannot run because no node supports their type, or no node of that type has their tags.
package struct UnmetConstraint: Sendable {
  package let constraint: NodeConstraint
  /// Whether some node supports the type, so that only the tags are missing.
  package let hasType: Bool
  package fileprivate(set) var tasks = 0
  /// The batch with the most such tasks.
  package fileprivate(set) var batch: UUIDv7?
  fileprivate var largestBatchTaskCount = 0
}

/// A node that still has tasks but gets no new ones, because it is slow or suspected to be down.
package struct UnresponsiveNode: Sendable {
  package let name: String
  package let availability: NodeReport.Availability
  package let tasks: Int
}

/// Read-only queries about batches, shards and nodes, computed from the ledger (the scheduler's state). A query about a
/// batch returns nil or an empty result once the batch has ended.
extension Scheduler {
  package var batchCount: Int { ledger.batches.count }

  package func progress(of id: UUIDv7, explainsWaiting: Bool = true) -> BatchProgress? {
    guard let batch = ledger.batches.id(of: id) else { return nil }
    return BatchProgress(batch, in: ledger, explainsWaiting: explainsWaiting)
  }

  package func task(_ index: Int, of id: UUIDv7) -> TaskProgress? {
    batch(id, with: index).map { TaskProgress(index, in: $0, ledger) }
  }

  /// Returns the batch's internal ID, or nil if the batch is unknown or has no task with this index.
  func batch(_ id: UUIDv7, with index: Int) -> BatchID? {
    ledger.batches.id(of: id).flatMap { ledger.batches[$0].tasks.indices.contains(index) ? $0 : nil }
  }

  func taskCount(of id: UUIDv7) -> Int? { ledger.batches.id(of: id).map { ledger.batches[$0].tasks.count } }

  /// The task counts summed over all batches that have not ended.
  package var totals: TaskCounts {
    ledger.batches.ids.reduce(into: TaskCounts()) { totals, batch in
      totals.add(ledger.batches[batch].counts)
      totals.showAsQueued(ledger.batches[batch].held.total)
    }
  }

  /// The size of the batch's backlog, which decides how many more tasks the batch may create. It is the number of
  /// queued tasks, but at least one sixteenth of all waiting tasks. Tasks in backoff are discounted because they keep
  /// no node busy, but still count so that they cannot accumulate without bound.
  package func waitingTasks(of id: UUIDv7) -> Int? {
    ledger.batches.id(of: id).map { max(ledger.batches[$0].counts.queued, ledger.batches[$0].counts.waiting / 16) }
  }

  /// Counts the batches that cannot make progress now. These are batches that accept more tasks but have no unfinished
  /// ones, and batches that are paused or wait only for a delay or for nodes that do not exist.
  ///
  /// - Parameter allNodesReported: whether every node of the cluster has reported its task types.
  package func idleBatches(allNodesReported: Bool = true) -> Int {
    ledger.batches.ids.count { id in
      let batch = ledger.batches[id]
      let counts = batch.counts
      guard counts.running == 0, !batch.isCancelled else { return false }
      // Results are about to add child tasks to the batch.
      if counts.waiting == 0, batch.pendingParents > 0 { return false }
      // No task is waiting, except for its start delay.
      if counts.queued == 0, batch.schedule[.delay].count >= counts.backoff { return true }
      // Paused batches and batches without suitable nodes are idle, unless a task's deadline will still expire.
      return allNodesReported && batch.schedule[.deadline].firstDue == nil
        && (batch.isPaused || !batch.types.contains { $0.waiting > 0 && !ledger.nodes[$0.type].nodes.isEmpty })
    }
  }

  /// Returns up to `limit` of the batch's started tasks, oldest first.
  package func oldestRunning(of id: UUIDv7, upTo limit: Int) -> [RunningTask] {
    guard let batch = ledger.batches.id(of: id) else { return [] }
    var running: [RunningTask] = []
    for shard in ledger.shards.running(of: batch).prefix(SchedulerLimits.maxLanesSampled) where running.count < limit {
      let node = ledger.nodes[ledger.shards[shard].node].name
      let sentAt = ledger.shards[shard].sentAt
      let started = ledger.outstanding(in: shard).filter { !ledger.batches[batch].tasks[$0].isHeld }
      running += started.prefix(limit - running.count).map { RunningTask(index: $0, node: node, sentAt: sentAt) }
    }
    return running
  }

  package var unmetConstraints: [UnmetConstraint] {
    let missing = Set(ledger.nodes.typeIDs.filter { ledger.nodes[$0].nodes.isEmpty })
    guard !missing.isEmpty else { return [] }
    var unmet: [TypeID: UnmetConstraint] = [:]
    for batch in ledger.batches.ids where !ledger.batches[batch].isCancelled && !ledger.batches[batch].isPaused {
      for use in ledger.batches[batch].types where use.waiting > 0 && missing.contains(use.type) {
        var entry =
          unmet[use.type]
          ?? UnmetConstraint(
            constraint: ledger.nodes[use.type].constraint, hasType: ledger.nodes.hasNodeIgnoringTags(for: use.type))
        entry.tasks += use.waiting
        if use.waiting > entry.largestBatchTaskCount {
          entry.batch = ledger.batches[batch].id
          entry.largestBatchTaskCount = use.waiting
        }
        unmet[use.type] = entry
      }
    }
    return Array(unmet.values)
  }

  package var unresponsiveNodes: [UnresponsiveNode] {
    ledger.nodes.ids.compactMap { node in
      let availability = ledger.nodes[node].report.availability
      let tasks = ledger.nodes[node].outstanding
      guard tasks > 0, availability == .suspect || availability == .slow else { return nil }
      return UnresponsiveNode(name: ledger.nodes[node].name, availability: availability, tasks: tasks)
    }
  }

  /// Whether any shard is in transit to the node or still has tasks on it.
  package func hasShards(on node: String) -> Bool {
    ledger.nodes.id(of: node).map { ledger.nodes[$0].openShards > 0 } ?? false
  }

  /// The nodes that are out of service because they cannot reach hosts that other nodes can reach.
  package var ejectedNodes: [EjectedNode] { ledger.outliers.ejections.map { EjectedNode($0.node, ledger) } }

  /// The nodes that have a problem but are still in service.
  package var impairedNodes: [ImpairedNode] {
    ledger.nodes.ids.lazy.map { ImpairedNode($0, ledger) }.filter { !$0.problem.text.isEmpty }
  }

  /// Warnings by node name, for nodes that fail some tasks without being impaired.
  package var taskWarnings: [String: NodeFinding] {
    let failing = ledger.failingTypes.warnings.map { (ledger.nodes[$0.node].name, $0.finding) }
    return declinedPrograms.merging(failing) { NodeFinding(joining: [$0, $1]) }
  }

  /// Warnings by node name, for nodes that cannot load the uploaded Python program of a running batch. A program that
  /// fails to load on every node causes no warning.
  private var declinedPrograms: [String: NodeFinding] {
    // A suspension with a batch keeps that batch's tasks off a node that cannot load its program. It is unanimous if no
    // node is left that might load the program.
    let declines = ledger.suspensions.all { $0.scope.batch != nil && !ledger.suspensions.isUnanimous($0.scope) }
    return Dictionary(grouping: declines) { ledger.nodes[$0.node].name }.compactMapValues { declines in
      guard let first = declines.first, let batch = first.scope.batch else { return nil }
      let others = declines.count > 1 ? " and of \(declines.count - 1) more" : ""
      let text =
        "it cannot load the Python program of batch \(ledger.batches[batch].id.text)\(others) "
        + "(\(first.failure.cause)), so those tasks run on other nodes. Install the same packages as on the client"
      return NodeFinding(text, quoting: first.failure.quote)
    }
  }

  /// Whether the shard's batch has downloads that another node could take over if the download store on the shard's
  /// node failed.
  package func hasStorePeer(for shard: Shard) -> Bool {
    guard let batch = ledger.batches.id(of: shard.batch) else { return false }
    let types = ledger.batches[batch].types.lazy.map(\.type).filter { !ledger.nodes[$0].stores.isEmpty }
    return !types.isEmpty
      && types.allSatisfy { type in
        ledger.nodes[type].nodes.contains {
          ledger.nodes[$0].name != shard.node && ledger.nodes[$0].report.availability != .draining
            && !ledger.outliers.isEjected($0) && !ledger.hasFailedStore(for: type, on: $0)
            && ledger.suspension(of: $0, for: type, .none, in: batch) == nil
        }
      }
  }

  /// Whether the task is in this shard and has not ended.
  package func isOutstanding(_ index: Int, in shard: ShardID) -> Bool {
    ledger.shards.contains(shard) && ledger.isOutstanding(index, in: shard)
  }

  /// The shard's unfinished tasks that must not run twice, and whether a client has cancelled each or its batch.
  func nonRepeatableTasks(in shard: ShardID) -> [(index: Int, isCancelled: Bool)] {
    guard ledger.shards.contains(shard), ledger.shards[shard].remaining > 0 else { return [] }
    let batch = ledger.shards[shard].batch
    return ledger.outstanding(in: shard).filter { !ledger.batches[batch].tasks[$0].isRepeatable }.map {
      ($0, ledger.batches[batch].isCancelled || ledger.batches[batch].cancellation(of: $0) == .always)
    }
  }

  /// Returns the index of the shard's only unfinished task, or nil unless there is exactly one. The dispatcher uses
  /// this to attribute a result whose index is unreadable.
  func onlyTask(of shard: ShardID) -> Int? {
    ledger.shards.contains(shard) && ledger.shards[shard].remaining == 1 ? ledger.outstanding(in: shard).first : nil
  }

  /// Whether the shard tests a task that is suspected of crashing nodes, and one more crash would get the task
  /// rejected.
  func isDecisiveTrial(_ shard: ShardID) -> Bool { Quarantine.isDecisive(shard, ledger) }

  /// The earliest deadline among the shard's tasks, or nil if none has a deadline.
  func firstDeadline(of shard: Shard) -> Instant? { Deadlines.earliest(of: shard, ledger) }

  /// Whether the scheduler's counters match a full recount of the tasks. For tests.
  package func countersAreConsistent() -> Bool { Audit.isFullyConsistent(ledger) }
}
