/// Concurrency slots of one key that are in use.
package struct SlotUsage: Equatable, Sendable {
  package var tasks: Int
  package var requests: Int

  package init(tasks: Int = 0, requests: Int = 0) { (self.tasks, self.requests) = (tasks, requests) }

  package var isZero: Bool { tasks == 0 && requests == 0 }
}

/// When a rate limit was last charged. A list of these is the debt that passes from one lease holder to the next.
package struct PaceMark: Equatable, Sendable {
  package enum Point: Int, CaseIterable, Sendable {
    case taskAdmission, taskStart, requestAdmission, requestStart
  }

  package var point: Point
  /// Per second; nil for all rates of the key together.
  package var rate: Double?
  /// Relative, because members share no clock. Time in transit only makes the next holder wait longer.
  package var age: Duration

  package init(point: Point, rate: Double?, age: Duration) { (self.point, self.rate, self.age) = (point, rate, age) }
}

/// What a node reports about leases. `interval` is that of the key's slowest rate on the node.
package enum LeaseReport: Equatable, Sendable {
  case want(TaskKey, interval: Duration)
  /// The node starts nothing more, but still uses these slots.
  case release(TaskKey, SlotUsage, debt: [PaceMark])
  /// Slots in use on a node that does not hold the lease.
  case usage(TaskKey, SlotUsage)
  /// A lease from an earlier session.
  case hold(TaskKey, interval: Duration)
  /// Ends the reports that open a session, which list everything the node holds, wants and uses.
  case synced
}

/// What a coordinator decides about a lease.
package enum LeaseOrder: Equatable, Sendable {
  case grant(TaskKey, elsewhere: SlotUsage, debt: [PaceMark])
  /// Another node is waiting for the lease.
  case recall(TaskKey)
  /// The slots in use on other nodes have changed.
  case elsewhere(TaskKey, SlotUsage)
}
