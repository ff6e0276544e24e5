import Messages

/// A node whose requests hang or whose store fails. Unlike an `EjectedNode`, it still gets tasks.
package struct ImpairedNode: Sendable {
  package let name: String
  /// What is wrong, and the fix. Empty for a healthy node.
  package let problem: String

  init(_ node: NodeID, _ ledger: borrowing Ledger) {
    var problems = ledger.failedStores.active(on: node, at: ledger.now).map {
      "the store '\($0.store)' failed: \($0.message). Downloads avoid this node for a minute after each failure"
    }
    if let failure = ledger.outliers.hang(of: node) {
      problems.append(
        "requests get no response, but at least \(OutlierLimits.hostsToWarn) of those hosts respond to other nodes "
          + "(\(failure.cause)). Check the node's firewall, proxy and name resolution, or drain it")
    }
    name = ledger.nodes[node].name
    problem = problems.joined(separator: ". Also, ")
  }
}
