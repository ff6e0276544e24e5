/// Finds the groups of similar errors in a batch that were more likely caused by one node than by the remote hosts. The
/// outcome is used only for warnings.
///
/// This needs only counts that the journal stores, so it also works for batches from earlier releases.
package struct NodeBlame: Sendable {
  private let successCount: Int
  /// An upper bound on each node's successes: its results, minus those known to be failures.
  private var maxSuccesses: [String: Int]
  private let ejected: [String]
  private let suspended: [String: [String]]

  /// - Parameters:
  ///   - errors: the errors in the batch's results.
  ///   - ok: the number of tasks that have succeeded, on any node.
  ///   - ejected: the nodes that the scheduler avoids because they cannot reach hosts.
  ///   - suspended: by node, the error codes of the tasks that the node is proven to fail and therefore no longer gets.
  package init(
    _ errors: ErrorGroups, ok: Int, resultsByNode: [String: Int], ejected: [String], suspended: [String: [String]]
  ) {
    self.successCount = ok
    self.ejected = ejected
    self.suspended = suspended
    maxSuccesses = resultsByNode
    for group in errors.groups where group.nodes.count == 1 { maxSuccesses[group.nodes[0], default: 0] -= group.count }
  }

  /// Returns the node that probably caused the group's errors, if any. All the errors must come from that node, and
  /// other nodes must have had successes. A host's tasks normally run on one node anyway, so the group must also span
  /// several hosts, unless the node is already ejected or suspended for such errors.
  package func suspect(of group: ErrorGroups.Group) -> String? {
    guard group.nodes.count == 1, let node = group.nodes.first, successCount > max(0, maxSuccesses[node] ?? 0) else {
      return nil
    }
    let isBroken = ejected.contains(node) || suspended[node]?.contains(group.code) == true
    // `spread` is set if the group spans many hosts. An error with an HTTP status shows that the host responded, so an
    // ejection or suspension does not explain it.
    return group.spread != nil || group.httpStatus == nil && isBroken ? node : nil
  }
}
