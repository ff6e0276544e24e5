import Messages

/// The task types that fail on a node although no suspension covers them, so that operators still learn of the node.
/// An entry lasts until such a task succeeds there, or the node restarts.
struct FailingTypes: Sendable {
  enum Reason: Sendable {
    /// The node cannot start the type's worker. `WorkerDetours` moves its tasks.
    case workerStart
    /// The node would be suspended, but half of the type's nodes already are.
    case tooManySuspended
  }

  private var failures: [NodeID: [String: NodeFinding]] = [:]

  var isEmpty: Bool { failures.isEmpty }

  /// What is wrong with each node, and how to fix it.
  var warnings: [(node: NodeID, finding: NodeFinding)] {
    failures.flatMap { node, types in types.sorted { $0.key < $1.key }.map { (node, $0.value) } }
  }

  mutating func record(_ reason: Reason, _ error: AttemptError, of attempt: TypedAttempt) {
    let type = attempt.constraint.type
    let cause = error.cause
    // A worker that could not start has not seen the task.
    let quote = reason == .workerStart ? nil : NodeFinding.Quote(cause, of: attempt.task)
    failures[attempt.node, default: [:]][type] = NodeFinding(Self.warning(about: type, reason, cause), quoting: quote)
  }

  mutating func remove(_ type: String, on node: NodeID) {
    guard failures[node]?.removeValue(forKey: type) != nil, failures[node]?.isEmpty == true else { return }
    failures[node] = nil
  }

  mutating func remove(_ node: NodeID) { failures[node] = nil }

  private static func warning(about type: String, _ reason: Reason, _ cause: String) -> String {
    switch reason {
    case .workerStart:
      "it could not start the worker of '\(type)' (\(cause)), and no such task has succeeded there since. Its log has "
        + "the worker's output. After the repair, restart it"
    case .tooManySuspended:
      "its '\(type)' tasks fail, but succeed on another node (\(cause)). It still gets them, because half of the nodes "
        + "are suspended for that type. Repair and restart it, or drain it"
    }
  }
}
