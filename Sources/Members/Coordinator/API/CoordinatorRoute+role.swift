import Net

extension CoordinatorRoute.Template {
  /// What a request takes at a locked coordinator; nil: nothing. Who may submit may change what he has submitted.
  ///
  /// - Parameter isSafe: it changes nothing.
  func role(isSafe: Bool) -> AccessRole? {
    switch self {
    case .alive, .ready, .login: nil
    case .dashboard, .asset, .clusterEvents, .hosts, .activity, .report, .results, .summary, .errors, .events, .pools,
      .nodes, .node, .taskTypes, .status, .metrics, .openAPI, .retries, .retryable, .queues, .queueResults,
      .queueRetryable, .problems:
      .read
    case .batches, .batch, .task, .tasks, .close, .code, .retry, .poolItems, .poolClose, .queue, .queueTasks, .queueAck,
      .queueErrors, .queueRetry:
      isSafe ? .read : .submit
    // Pools are nobody's own: who deletes one takes it from all.
    case .pool, .nodeDrain, .keys, .takeover: isSafe ? .read : .operate
    // It has the credentials of every task.
    case .backup: .operate
    }
  }
}
