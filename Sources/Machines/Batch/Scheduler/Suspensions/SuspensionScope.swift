import Messages

/// The kind of task that a suspension covers.
///
/// When a node keeps failing one kind of task while other nodes do not, the scheduler suspends the node for that kind.
/// It sends those tasks to other nodes, and the suspended node still gets all other tasks.
enum SuspensionScope: Hashable, Sendable {
  /// All tasks that make an HTTP request: those of type `http`, and any other task with a target host.
  case http
  /// The tasks of the named type that have no key. A key is a string by which the submitter groups tasks, so that they
  /// run on one node and share a rate limit.
  case type(String)
  /// Like `type`, but limited to one batch. Used when the node cannot load the program that the batch's submitter
  /// uploaded. All uploaded programs share one task type, so a `type` scope would affect other batches too.
  case program(BatchID, type: String)

  /// Creates the scope for which a node is suspended if it keeps failing tasks of this type and target (host and key).
  /// The result is `http` or `type`, never `program`.
  ///
  /// Returns nil for the two kinds of task that suspensions do not cover:
  /// - A flow (a task with several steps).
  /// - A non-HTTP task with a key. It must stay on the key's node, which may keep state for the key in a worker
  ///   process, and which alone may start the key's rate-limited tasks.
  init?(of type: TypeID, _ target: TaskTarget, _ nodes: borrowing NodeTable) {
    guard !nodes[type].isFlow else { return nil }
    if nodes[type].isHTTP || target.host != nil {
      self = .http
    } else if target.key == nil {
      self = .type(nodes[type].constraint.type)
    } else {
      return nil
    }
  }

  /// The name of the task type that the scope covers.
  var typeName: String {
    switch self {
    case .http: "http"
    case .type(let name), .program(_, let name): name
    }
  }

  /// The batch of a `program` scope, or nil for other scopes.
  var batch: BatchID? { if case .program(let batch, _) = self { batch } else { nil } }

  /// Narrows a `type` scope to one batch. Returns nil for other scopes.
  func program(of batch: BatchID) -> SuspensionScope? {
    if case .type(let name) = self { .program(batch, type: name) } else { nil }
  }
}
