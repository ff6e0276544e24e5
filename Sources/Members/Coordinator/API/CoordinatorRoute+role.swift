import Net

/// Access control for the API's routes.
extension CoordinatorRoute.Template {
  /// The role that a request needs on a secured coordinator, or nil if it needs no credentials. `CoordinatorAPI` also
  /// checks that a caller with the `submit` role changes only what it submitted.
  ///
  /// - Parameter isSafe: whether the request's method is read-only, such as `GET`.
  func role(isSafe: Bool) -> AccessRole? {
    switch self {
    case .alive, .ready, .login: nil
    case .dashboard, .asset, .clusterEvents, .hosts, .activity, .report, .results, .summary, .errors, .events, .pools,
      .nodes, .node, .taskTypes, .status, .metrics, .openAPI, .retries, .retryable, .queues, .queueResults,
      .queueRetryable, .problems, .schedules:
      .read
    case .batches, .batch, .task, .tasks, .close, .code, .retry, .poolItems, .poolClose, .queue, .queueTasks, .queueAck,
      .queueCursors, .queueErrors, .queueRetry, .schedule:
      isSafe ? .read : .submit
    // A pool (a shared collection of input items) has no owner, so deleting one affects all users.
    case .pool, .nodeDrain, .keys, .takeover: isSafe ? .read : .operate
    // A backup contains the credentials of every task.
    case .backup: .operate
    }
  }
}
