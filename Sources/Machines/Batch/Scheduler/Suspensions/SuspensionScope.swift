import Messages

/// The kind of task that the scheduler keeps off a suspended node (a node that keeps failing such tasks).
enum SuspensionScope: Hashable, Sendable {
  /// All `http` tasks.
  case http
  /// The tasks of one type, other than `http` and `flow`, that have no key. A key ties its tasks to one node.
  case type(String)
  /// Like `type`, but limited to one batch, whose uploaded program the node cannot load.
  case program(BatchID, type: String)

  /// Creates the widest scope that covers tasks with this type and target. Returns nil for a flow, and for a non-HTTP
  /// task with a key. Such a task must stay on its node, because a worker process may keep state for the key, and the
  /// key's lease (the right to start its rate-limited tasks) must not move between nodes.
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
