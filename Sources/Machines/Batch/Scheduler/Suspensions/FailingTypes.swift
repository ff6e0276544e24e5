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

  private var failures: [NodeID: [String: (reason: Reason, cause: String)]] = [:]

  var isEmpty: Bool { failures.isEmpty }

  /// What is wrong with each node, and how to fix it.
  var warnings: [(node: NodeID, text: String)] {
    failures.flatMap { node, types in
      types.sorted { $0.key < $1.key }.map { (node, Self.warning(about: $0.key, $0.value.reason, $0.value.cause)) }
    }
  }

  mutating func record(_ reason: Reason, _ error: AttemptError, of type: String, on node: NodeID) {
    failures[node, default: [:]][type] = (reason, error.cause)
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
