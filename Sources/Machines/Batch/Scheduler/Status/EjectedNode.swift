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
    let text = Self.cause(in: failure?.message ?? "")
    cause = text.contains("\(code.rawValue): ") ? String(text) : "\(code.rawValue): \(text)"
  }

  /// A message reads "cause; fix (request)". The fix is for the task, not the node, and the URL is its owner's.
  private static func cause(in message: String) -> Substring {
    let end = ["; ", " ("].compactMap { message.firstRange(of: $0)?.lowerBound }.min()
    return message[..<(end ?? message.endIndex)]
  }
}
