package import Messages

/// The status of a node that the scheduler avoids because it cannot reach hosts that other nodes can reach.
package struct EjectedNode: Sendable {
  package let name: String
  /// The error code and message of the node's latest failure.
  package let code: ErrorCode
  package let cause: String

  init(_ node: NodeID, _ ledger: borrowing Ledger) {
    let failure = ledger.outliers.lastFailure(of: node)
    name = ledger.nodes[node].name
    code = failure?.code ?? .connect
    cause = failure?.cause ?? ""
  }
}
