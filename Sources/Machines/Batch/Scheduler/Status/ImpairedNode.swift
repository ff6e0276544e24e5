package import Messages

/// The status of a node whose download store fails, or that is suspended (avoided for one task type) and proven to fail
/// tasks that succeed on other nodes. Unlike an `EjectedNode`, it still gets other tasks.
package struct ImpairedNode: Sendable {
  package let name: String
  /// Its text is empty for a healthy node.
  package let problem: NodeFinding
  /// The error codes of the failures for which the node is proven broken and suspended.
  package let codes: [ErrorCode]

  init(_ node: NodeID, _ ledger: borrowing Ledger) {
    let proven = ledger.suspensions.all { $0.node == node && $0.isProven }
    let stores = ledger.failedStores.active(on: node, at: ledger.now).map {
      NodeFinding(
        "the store '\($0.store)' failed: \($0.message). Downloads avoid this node for a minute after each failure")
    }
    var problems =
      stores
      + proven.filter { $0.scope != .http }.map {
        NodeFinding(Self.problem(withFailures: $0), quoting: $0.failure.quote)
      }
    if let hangs = ledger.outliers.hangs(of: node) ?? proven.first(where: { $0.scope == .http })?.failure {
      let isSuspended = ledger.suspensions.contains(node, for: .http)
      problems.append(NodeFinding(Self.problem(withHangs: hangs, isSuspended: isSuspended)))
    }
    name = ledger.nodes[node].name
    problem = NodeFinding(joining: problems)
    codes = proven.compactMap(\.failure.code)
  }

  private static let recoveryAdvice =
    "After the repair, restart it, or let the next probe task restore it, which may take five minutes"

  private static func problem(withFailures suspension: Suspension) -> String {
    "its '\(suspension.scope.typeName)' tasks fail, but succeed on other nodes (\(suspension.failure.cause)). Check "
      + "what they need on this machine. It is suspended for that type, except for tasks with a key. \(recoveryAdvice)"
  }

  private static func problem(withHangs hangs: FailureSummary, isSuspended: Bool) -> String {
    "requests get no response, but their hosts respond to other nodes (\(hangs.cause)). Check the node's firewall, "
      + "proxy and name resolution"
      + (isSuspended ? ". It is suspended for 'http' tasks. \(recoveryAdvice)" : ", or drain it")
  }
}
