/// The nodes on which tasks have failed for a reason of the node's own. It bounds a detour to one try on each node.
struct TriedNodes: Sendable {
  /// By batch and index. Names, because a node that rejoins gets a new id.
  private var names: [BatchID: [Int: Set<String>]] = [:]

  /// - Returns: all nodes that the task has tried.
  mutating func add(_ node: NodeID, for index: Int, in batch: BatchID, _ ledger: borrowing Ledger) -> Set<String> {
    // An open batch may live for months, so tasks that have ended elsewhere must not pile up.
    if names[batch]?[index] == nil, let count = names[batch]?.count, count >= 1_024, count.nonzeroBitCount == 1 {
      names[batch] = names[batch]?.filter { !ledger.batches[batch].tasks[$0.key].state.hasEnded }
    }
    let tried = (names[batch]?[index] ?? []).union([ledger.nodes[node].name])
    names[batch, default: [:]][index] = tried
    return tried
  }

  /// Whether a task that has tried the node is about to be placed again.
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
