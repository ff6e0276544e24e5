package import JSON

/// The members that a task's JSON object may have.
package enum TaskField: String, CaseIterable, Sendable {
  case task, args, id, key, limit
  case timeout = "timeout_s"
  case deadline = "deadline_s"
  case delay = "delay_s"
  /// The tags that a node must have to run the task.
  case tags = "where"
  case attempts, repeatable, priority
  case startAt = "start_at"
  /// `meta` is copied to the task's result, and `once` is a deduplication key.
  case meta, once

  /// Looks up a field without allocating a string, since this runs for every member of every task. It uses `switch
  /// true` because `switch key` would copy the key for each case.
  package init?(_ key: borrowing JSONKey) {
    switch true {
    case key == "task": self = .task
    case key == "args": self = .args
    case key == "id": self = .id
    case key == "key": self = .key
    case key == "limit": self = .limit
    case key == "timeout_s": self = .timeout
    case key == "deadline_s": self = .deadline
    case key == "delay_s": self = .delay
    case key == "where": self = .tags
    case key == "attempts": self = .attempts
    case key == "repeatable": self = .repeatable
    case key == "priority": self = .priority
    case key == "start_at": self = .startAt
    case key == "meta": self = .meta
    case key == "once": self = .once
    default: return nil
    }
  }

  /// Whether only the coordinator uses the field. The coordinator removes such fields before it sends the task to a
  /// node.
  package var isForCoordinator: Bool {
    switch self {
    case .deadline, .delay, .tags, .meta, .once: true
    default: false
    }
  }
}
