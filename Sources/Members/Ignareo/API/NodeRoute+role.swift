internal import Net

extension NodeRoute.Template {
  /// Returns the role that a client needs for this route on a secured node, or nil if the route needs no
  /// authentication.
  ///
  /// - Parameter isSafe: whether the request's HTTP method is safe (read-only).
  func role(isSafe: Bool) -> AccessRole? {
    switch self {
    case .alive, .ready, .login: nil
    case .taskTypes, .nodes, .node, .status, .metrics, .openAPI: .read
    case .tasks, .task: isSafe ? .read : .submit
    // Clients submit tasks over the WebSocket, although it is opened with a GET.
    case .socket: .submit
    // These routes form the protocol between coordinators and nodes.
    case .shards, .shard, .leases, .claims, .code: .operate
    case .nodeDrain, .drain, .keys: isSafe ? .read : .operate
    }
  }
}
