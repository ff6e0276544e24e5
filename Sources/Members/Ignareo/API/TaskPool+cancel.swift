internal import Clockwork
internal import Loop
internal import Net

extension TaskPool {
  /// Cancels a task at a client's request. A client with the role `submit` may cancel only the tasks that it submitted.
  ///
  /// - Parameter caller: the authenticated client, or nil if the node does not require authentication.
  func cancel(_ record: TaskRecord, for caller: Caller?, at peer: SocketAddress) throws(Problem) {
    if let caller, caller.role < .operate {
      guard case .node(let submitter) = record.owner, submitter == caller.name else { throw .notOwner(record) }
    }
    if !record.hasEnded { log.audit(.cancelTask, record.id.text, by: caller, at: peer) }
    cancel(record)
  }
}

extension Problem {
  fileprivate static func notOwner(_ record: TaskRecord) -> Problem {
    let detail =
      switch record.owner {
      case .node: "Only the token that submitted it can cancel it, or a token with the role 'operate'."
      case .shard: "It is part of a batch; cancel it at the coordinator, or use a token with the role 'operate'."
      }
    return Problem(status: 403, code: "forbidden", title: "The task was not submitted with this token", detail: detail)
  }
}
