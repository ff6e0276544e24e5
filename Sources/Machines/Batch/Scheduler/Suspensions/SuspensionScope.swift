import Messages

/// The tasks that a suspension keeps off a node.
enum SuspensionScope: Hashable, Sendable {
  /// All `http` tasks.
  case http
  /// The tasks of a type other than `http` and `flow` that have no key.
  case type(String)
  /// The same within one batch, whose shipped program the node cannot load.
  case program(BatchID, type: String)

  /// The widest scope of such tasks. It is nil for a flow, and for a task that its key ties to a node: a worker may
  /// keep state for the key, and its lease must not rotate.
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

  /// The batch of a `program`.
  var batch: BatchID? { if case .program(let batch, _) = self { batch } else { nil } }

  /// The part of a `type` that belongs to the batch.
  func program(of batch: BatchID) -> SuspensionScope? {
    if case .type(let name) = self { .program(batch, type: name) } else { nil }
  }
}
