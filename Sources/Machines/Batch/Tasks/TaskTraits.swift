package import Clockwork
package import Messages

/// The properties of a task that affect scheduling, which excludes its arguments. The scheduler treats tasks of one
/// batch alike if their traits are equal.
package struct TaskTraits: Hashable, Sendable {
  /// Which nodes may run the task.
  package var constraint: NodeConstraint
  package var priority: Int8
  /// Tasks with the same key share a rate limit and a preferred node.
  package var key: TaskKey?
  package var limit: TaskLimit?
  package var host: HostAddress?
  /// The task does not start until this many milliseconds after it was accepted.
  package var delay: UInt32
  /// The task expires this many milliseconds after it was accepted. 0 means no deadline.
  package var deadline: UInt32
  /// The wall-clock time at which the task should start (its `start_at` field).
  package var startAt: Timestamp?

  package init(
    _ constraint: NodeConstraint, priority: Int = 0, key: TaskKey? = nil, limit: TaskLimit? = nil,
    host: HostAddress? = nil,
    delay: UInt32 = 0, deadline: UInt32 = 0, startAt: Timestamp? = nil
  ) {
    self.constraint = constraint
    self.startAt = startAt
    self.priority = Int8(min(100, max(-100, priority)))
    self.key = key
    self.limit = limit
    self.host = host
    self.delay = delay
    self.deadline = deadline
  }

  package var target: TaskTarget { TaskTarget(key: key, host: host?.key) }
}

/// Defines which nodes may run a task. A node must support the task type and have all the tags.
package struct NodeConstraint: Hashable, Sendable {
  package var type: String
  /// Sorted by name, ascending.
  package var tags: [NodeTag]

  package init(type: String, tags: [NodeTag] = []) {
    self.type = type
    self.tags = tags
  }

  func isMet(by node: NodeReport) -> Bool {
    node.taskTypes.contains(type) && tags.allSatisfy { node.tags[$0.name] == $0.value }
  }
}
