internal import Messages

/// The gate that a shard's tasks pass, and the changes to their batch that replace what their lines say.
final class ShardPolicy: Sendable {
  let gate: SharedGate
  /// False for an older coordinator, which paces tasks itself and grants no leases.
  let enforcesLimits: Bool
  private let priority: Int8?
  private let customLimits: [TaskKey: TaskLimit]
  private let hostLimits: [TaskKey: TaskLimit]
  private let commonLimit: TaskLimit?

  init(gate: SharedGate, enforcesLimits: Bool, override: BatchOverride? = nil) {
    (self.gate, self.enforcesLimits, priority) = (gate, enforcesLimits, override?.priority)
    var (custom, hosts) = ([TaskKey: TaskLimit](), [TaskKey: TaskLimit]())
    commonLimit = override?.limits[BatchOverride.wildcardKey]
    for (name, limit) in override?.limits ?? [:] where name != BatchOverride.wildcardKey {
      custom[TaskKey(name.utf8)] = limit
      if let host = TaskKey(writtenHost: name) { hosts[host] = limit }
    }
    (customLimits, hostLimits) = (custom, hosts)
  }

  func priority(of task: TaskPolicy) -> Int { Int(priority ?? task.priority) }

  /// Whether no request of the task can be limited or paused.
  func ignores(_ task: TaskPolicy) -> Bool { !task.isKeyed && hostLimits.isEmpty && commonLimit == nil }

  /// The limit on the task's start; empty if there is none.
  func limit(of task: TaskPolicy) -> TaskLimit {
    guard enforcesLimits, let key = task.key else { return TaskLimit() }
    return (task.hasCustomKey ? customLimits[key] : hostLimits[key]) ?? commonLimit ?? task.limit
  }

  /// The limit on a request. A custom key counts only tasks, but an adaptive one has to observe their requests.
  func limit(of task: TaskPolicy, at host: TaskKey) -> TaskLimit {
    guard enforcesLimits else { return TaskLimit() }
    guard task.hasCustomKey else { return hostLimits[host] ?? commonLimit ?? task.limit }
    let own = limit(of: task)
    return own.isAuto ? TaskLimit(isAuto: true, outageTimeout: own.outageTimeout) : TaskLimit()
  }

  /// The limit on a request that a worker sends itself. A change of the batch replaces the worker's own limit.
  func limit(of task: TaskPolicy, at host: TaskKey, within own: TaskLimit) -> TaskLimit {
    if task.hasCustomKey { return hostLimits[host] ?? own }
    return hostLimits[host] ?? commonLimit ?? own.intersection(task.limit)
  }
}
