internal import Net

extension NodeRoute.Template {
  /// What a request takes at a locked node; nil: nothing.
  ///
  /// - Parameter isSafe: it changes nothing.
  func role(isSafe: Bool) -> AccessRole? {
    switch self {
    case .alive, .ready, .login: nil
    case .taskTypes, .nodes, .node, .status, .metrics, .openAPI: .read
    case .tasks, .task: isSafe ? .read : .submit
    // Tasks come in by it, though opening it is a GET.
    case .socket: .submit
    // The coordinators' own words.
    case .shards, .shard, .leases, .claims, .code: .operate
    case .nodeDrain, .drain, .keys: isSafe ? .read : .operate
    }
  }
}
