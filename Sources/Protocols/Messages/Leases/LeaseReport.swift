/// The number of concurrency slots in use for one rate limit key, such as a host, counted separately for tasks and
/// requests. A key with a concurrency limit of N has N slots, and each task or request in flight occupies one.
package struct SlotUsage: Equatable, Sendable {
  package var tasks: Int
  package var requests: Int

  package init(tasks: Int = 0, requests: Int = 0) {
    self.tasks = tasks
    self.requests = requests
  }

  package var isZero: Bool { tasks == 0 && requests == 0 }
}

/// A record of when a rate limit last let a task or request through.
///
/// Only the node that holds a key's lease may start tasks under the key's rate limit. When the lease moves to another
/// node, a list of these records (the "debt") moves with it. The new holder uses them to keep the required interval
/// between the previous holder's last start and its own first start.
package struct PaceMark: Equatable, Sendable {
  /// The step that is rate limited. At admission, a task or request gets its concurrency slot. At its start, the task
  /// begins to run or the request is sent.
  package enum Point: Int, CaseIterable, Sendable {
    case taskAdmission, taskStart, requestAdmission, requestStart
  }

  package var point: Point
  /// The rate of the limit, per second. Tasks with the same key can have limits with different rates; nil means that
  /// the record applies to all of them.
  package var rate: Double?
  /// The time since the limit last let a task or request through. It is a duration because nodes share no clock. The
  /// time that the message spends in transit is not added, which is safe: the next holder only waits longer.
  package var age: Duration

  package init(point: Point, rate: Double?, age: Duration) {
    self.point = point
    self.rate = rate
    self.age = age
  }
}

/// A message from a node to the coordinator about a lease. A lease gives one node at a time the right to start tasks
/// under the cluster-wide rate limit of a key, such as a host.
///
/// `interval` is the time between two starts at the lowest rate among the node's limits for the key.
package enum LeaseReport: Equatable, Sendable {
  /// The node requests the lease.
  case want(TaskKey, interval: Duration)
  /// The node gives up the lease and starts nothing more for the key. The `SlotUsage` counts its tasks and requests
  /// that are still running.
  case release(TaskKey, SlotUsage, debt: [PaceMark])
  /// The node does not hold the lease, but still has running tasks or requests, which the `SlotUsage` counts.
  case usage(TaskKey, SlotUsage)
  /// The node holds the lease from an earlier session (a series of `LeaseMessage` exchanges) with the coordinator.
  case hold(TaskKey, interval: Duration)
  /// Marks the end of a session's initial reports, which list every lease that the node holds or wants and every slot
  /// that it uses.
  case synced
}

/// A command from the coordinator to a node about a lease.
package enum LeaseOrder: Equatable, Sendable {
  /// Grants the lease. The node must count the slots in use on other nodes (`elsewhere`) toward the concurrency limit,
  /// and must pace its first starts according to `debt`; see `PaceMark`.
  case grant(TaskKey, elsewhere: SlotUsage, debt: [PaceMark])
  /// Asks the node to release the lease, because another node is waiting for it.
  case recall(TaskKey)
  /// Updates the number of slots in use on other nodes.
  case elsewhere(TaskKey, SlotUsage)
}
