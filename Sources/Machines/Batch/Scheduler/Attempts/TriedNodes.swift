/// Records the nodes on which a task has failed because of a problem with the node, so that a rerouted task tries each
/// node only once.
struct TriedNodes: Sendable {
  /// Node names, by batch and task index. Names are used because a node that rejoins gets a new ID.
  private var names: [BatchID: [Int: Set<String>]] = [:]

  /// - Returns: all nodes that the task has tried.
  mutating func add(_ node: NodeID, for index: Int, in batch: BatchID, _ ledger: borrowing Ledger) -> Set<String> {
    // A batch that keeps receiving tasks may live for months, so remove the entries of ended tasks each time the count
    // reaches a power of two.
    if names[batch]?[index] == nil, let count = names[batch]?.count, count >= 1_024, count.nonzeroBitCount == 1 {
      names[batch] = names[batch]?.filter { !ledger.batches[batch].tasks[$0.key].state.hasEnded }
    }
    let tried = (names[batch]?[index] ?? []).union([ledger.nodes[node].name])
    names[batch, default: [:]][index] = tried
    return tried
  }

  /// Whether any task that has tried the node is queued in a batch that is neither paused nor canceled.
  func hasWaitingTask(thatTried node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    names.contains { batch, tasks in
      guard ledger.batches.isActive(batch), !ledger.batches[batch].isPaused else { return false }
      return tasks.contains { index, tried in
        ledger.batches[batch].tasks[index].state == .queued && tried.contains(ledger.nodes[node].name)
      }
    }
  }

  mutating func forget(_ index: Int, in batch: BatchID) { names[batch]?[index] = nil }

  mutating func forget(_ batch: BatchID) { if !names.isEmpty { names[batch] = nil } }
}
