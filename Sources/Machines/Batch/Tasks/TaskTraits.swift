package import Clockwork
package import Messages

/// What tasks may have in common beside their arguments. Tasks of one batch that have all of it in common are alike to
/// the scheduler.
package struct TaskTraits: Hashable, Sendable {
  /// Where it may run.
  package var constraint: NodeConstraint
  package var priority: Int8
  package var key: TaskKey?
  package var limit: TaskLimit?
  package var host: HostAddress?
  /// Not begun before so many milliseconds after its acceptance.
  package var delay: UInt32
  /// It ends so many milliseconds after its acceptance; 0 for no such end.
  package var deadline: UInt32
  package var startAt: Timestamp?

  package init(
    _ constraint: NodeConstraint, priority: Int = 0, key: TaskKey? = nil, limit: TaskLimit? = nil,
    host: HostAddress? = nil,
    delay: UInt32 = 0, deadline: UInt32 = 0, startAt: Timestamp? = nil
  ) {
    (self.constraint, self.startAt) = (constraint, startAt)
    self.priority = Int8(min(100, max(-100, priority)))
    (self.key, self.limit, self.host, self.delay, self.deadline) = (key, limit, host, delay, deadline)
  }

  package var target: TaskTarget { TaskTarget(key: key, host: host?.key) }
}

/// Which nodes may run a task: those that have its type, and all of these tags.
package struct NodeConstraint: Hashable, Sendable {
  package var type: String
  /// Ascending by name.
  package var tags: [NodeTag]

  package init(type: String, tags: [NodeTag] = []) { (self.type, self.tags) = (type, tags) }

  func isMet(by node: NodeReport) -> Bool {
    node.taskTypes.contains(type) && tags.allSatisfy { node.tags[$0.name] == $0.value }
  }
}
