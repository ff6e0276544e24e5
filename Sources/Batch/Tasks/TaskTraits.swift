package import Messages

/// What tasks may have in common beside their arguments. Tasks of one batch that have all of it in common are alike to
/// the scheduler.
package struct TaskTraits: Hashable, Sendable {
  /// Where it may run.
  package var wish: NodeWish
  package var priority: Int8
  package var key: TaskKey?
  package var limit: TaskLimit?
  /// The host and port that an `http` task turns to, as a number; 0 for what has none.
  package var host: UInt32
  /// Not begun before so many milliseconds after its acceptance.
  package var delay: UInt32
  /// It ends so many milliseconds after its acceptance; 0 for no such end.
  package var deadline: UInt32

  package init(
    _ wish: NodeWish, priority: Int = 0, key: TaskKey? = nil, limit: TaskLimit? = nil, host: UInt32 = 0,
    delay: UInt32 = 0, deadline: UInt32 = 0
  ) {
    self.wish = wish
    self.priority = Int8(min(100, max(-100, priority)))
    (self.key, self.limit, self.host, self.delay, self.deadline) = (key, limit, host, delay, deadline)
  }
}

/// Which nodes may run a task: those that have its type, and all of these tags.
package struct NodeWish: Hashable, Sendable {
  package var type: String
  /// Ascending by name.
  package var tags: [NodeTag]

  package init(type: String, tags: [NodeTag] = []) { (self.type, self.tags) = (type, tags) }

  func isMet(by node: NodeReport) -> Bool {
    node.taskTypes.contains(type) && tags.allSatisfy { node.tags[$0.name] == $0.value }
  }
}

package struct NodeTag: Hashable, Sendable {
  package var name: String
  package var value: String

  package init(name: String, value: String) { (self.name, self.value) = (name, value) }
}
