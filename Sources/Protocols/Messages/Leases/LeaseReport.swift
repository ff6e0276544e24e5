/// The number of concurrency slots in use for one rate limit key, counted separately for tasks and requests.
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
/// Only the node that holds a key's lease may start tasks under its rate limit. When the lease moves to another node, a
/// list of these records (the "debt") moves with it, so that the new holder waits for the rest of the interval.
package struct PaceMark: Equatable, Sendable {
  /// The step that is rate limited. At admission, a task or request gets its concurrency slot. At its start, the task
  /// begins to run or the request is sent.
  package enum Point: Int, CaseIterable, Sendable {
    case taskAdmission, taskStart, requestAdmission, requestStart
  }

  package var point: Point
  /// The rate of the limit, per second; nil if the record applies to all rates of the key.
  package var rate: Double?
  /// The time since the limit last let a task or request through. It is relative because members share no clock; time
  /// in transit only makes the next holder wait longer.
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
/// `interval` is the time between starts at the key's slowest rate on the node.
package enum LeaseReport: Equatable, Sendable {
  /// The node requests the lease.
  case want(TaskKey, interval: Duration)
  /// The node gives up the lease. It starts nothing more, but its running tasks and requests still use these slots.
  case release(TaskKey, SlotUsage, debt: [PaceMark])
  /// The node does not hold the lease, but still uses these slots.
  case usage(TaskKey, SlotUsage)
  /// The node holds the lease from an earlier session with the coordinator.
  case hold(TaskKey, interval: Duration)
  /// Marks the end of a session's initial reports, which list every lease that the node holds or wants and every slot
  /// that it uses.
  case synced
}

/// A command from the coordinator to a node about a lease.
package enum LeaseOrder: Equatable, Sendable {
  /// Grants the lease. The node must account for the slots in use on other nodes and for the debt of earlier holders.
  case grant(TaskKey, elsewhere: SlotUsage, debt: [PaceMark])
  /// Asks the node to release the lease, because another node is waiting for it.
  case recall(TaskKey)
  /// Updates the number of slots in use on other nodes.
  case elsewhere(TaskKey, SlotUsage)
}
