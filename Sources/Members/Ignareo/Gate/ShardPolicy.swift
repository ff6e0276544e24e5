internal import Messages

/// Determines the effective limits and priority of a shard's tasks, and holds the gate (the node's rate and concurrency
/// limiter) that enforces them.
///
/// A `BatchOverride`, which a user sets after submitting the batch, replaces the values in the tasks. Limits apply per
/// key, which is either a host or a custom string.
final class ShardPolicy: Sendable {
  let gate: SharedGate
  private let priority: Int8?
  private let customLimits: [TaskKey: TaskLimit]
  private let hostLimits: [TaskKey: TaskLimit]
  /// The override's limit for all keys that it does not name.
  private let wildcardLimit: TaskLimit?

  init(gate: SharedGate, override: BatchOverride? = nil) {
    self.gate = gate
    priority = override?.priority
    var custom = [TaskKey: TaskLimit]()
    var hosts = [TaskKey: TaskLimit]()
    wildcardLimit = override?.limits[BatchOverride.wildcardKey]
    for (name, limit) in override?.limits ?? [:] where name != BatchOverride.wildcardKey {
      custom[TaskKey(name.utf8)] = limit
      if let host = TaskKey(writtenHost: name) { hosts[host] = limit }
    }
    customLimits = custom
    hostLimits = hosts
  }

  func priority(of task: TaskPolicy) -> Int { Int(priority ?? task.priority) }

  /// Whether the task's requests can bypass the gate, because no limit or pause can apply to them.
  func ignores(_ task: TaskPolicy) -> Bool { !task.isKeyed && hostLimits.isEmpty && wildcardLimit == nil }

  /// The limit on starting the task. It is empty if the task is unlimited.
  func limit(of task: TaskPolicy) -> TaskLimit {
    guard let key = task.key else { return TaskLimit() }
    return (task.hasCustomKey ? customLimits[key] : hostLimits[key]) ?? wildcardLimit ?? task.limit
  }

  /// The limit on one request of the task. A limit on a custom key counts only tasks, but if that limit is adaptive
  /// (`isAuto`), it must still observe the responses to their requests.
  func limit(of task: TaskPolicy, at host: TaskKey) -> TaskLimit {
    guard task.hasCustomKey else { return hostLimits[host] ?? wildcardLimit ?? task.limit }
    let taskLimit = limit(of: task)
    return taskLimit.isAuto ? TaskLimit(isAuto: true, outageTimeout: taskLimit.outageTimeout) : TaskLimit()
  }

  /// The limit on a request that a worker process sends itself. A batch override replaces `workerLimit`, the limit that
  /// the worker asked for.
  func limit(of task: TaskPolicy, at host: TaskKey, within workerLimit: TaskLimit) -> TaskLimit {
    if task.hasCustomKey { return hostLimits[host] ?? workerLimit }
    return hostLimits[host] ?? wildcardLimit ?? workerLimit.intersection(task.limit)
  }
}
