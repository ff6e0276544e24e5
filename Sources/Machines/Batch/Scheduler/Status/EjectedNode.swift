package import Messages

/// A node that gets no tasks because it cannot reach hosts, although its peers can.
package struct EjectedNode: Sendable {
  package let name: String
  /// The code and the text of its latest failure.
  package let code: ErrorCode
  package let cause: String

  init(_ node: NodeID, _ ledger: borrowing Ledger) {
    let failure = ledger.outliers.lastFailure(of: node)
    (name, code) = (ledger.nodes[node].name, failure?.code ?? .connect)
    cause = failure?.cause ?? ""
  }
}
