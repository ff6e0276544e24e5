/// Finds the error groups of a batch for which one node is a likelier cause than the hosts. It only warns.
///
/// It needs nothing but the counts that the journal keeps, so it also works for batches of earlier releases.
package struct NodeBlame: Sendable {
  private let ok: Int
  /// By node: its results, less those that are known to have failed.
  private var mostSuccesses: [String: Int]
  private let ejected: [String]
  private let suspended: [String: [String]]

  /// - Parameters:
  ///   - errors: of the batch's results.
  ///   - ok: the tasks that have succeeded, on any node.
  ///   - suspended: by node, the codes of the failures for which it is suspended and has a `problem`.
  package init(
    _ errors: ErrorGroups, ok: Int, resultsByNode: [String: Int], ejected: [String], suspended: [String: [String]]
  ) {
    self.ok = ok
    self.ejected = ejected
    self.suspended = suspended
    mostSuccesses = resultsByNode
    for group in errors.groups where group.nodes.count == 1 { mostSuccesses[group.nodes[0], default: 0] -= group.count }
  }

  /// The group's only node, if other nodes have succeeded. A host's tasks share a node anyway, so the group must also
  /// span several hosts, unless that node is ejected or suspended for failures such as these.
  package func suspect(of group: ErrorGroups.Group) -> String? {
    guard group.nodes.count == 1, let node = group.nodes.first, ok > max(0, mostSuccesses[node] ?? 0) else {
      return nil
    }
    let isBroken = ejected.contains(node) || suspended[node]?.contains(group.code) == true
    return group.spread != nil || group.httpStatus == nil && isBroken ? node : nil
  }
}
