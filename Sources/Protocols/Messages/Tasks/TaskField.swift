package import JSON

/// The members that a task object may have.
package enum TaskField: String, CaseIterable, Sendable {
  case task, args, id, key, limit
  case timeout = "timeout_s"
  case deadline = "deadline_s"
  case delay = "delay_s"
  case tags = "where"
  case attempts, repeatable, priority
  case startAt = "start_at"
  case meta, once

  /// Allocates no string, since it runs for every member of every task.
  package init?(_ key: JSONKey) {
    switch key {
    case "task": self = .task
    case "args": self = .args
    case "id": self = .id
    case "key": self = .key
    case "limit": self = .limit
    case "timeout_s": self = .timeout
    case "deadline_s": self = .deadline
    case "delay_s": self = .delay
    case "where": self = .tags
    case "attempts": self = .attempts
    case "repeatable": self = .repeatable
    case "priority": self = .priority
    case "start_at": self = .startAt
    case "meta": self = .meta
    case "once": self = .once
    default: return nil
    }
  }

  /// Whether a coordinator acts on it, and removes it from the task that it sends to a node.
  package var isForCoordinator: Bool {
    switch self {
    case .deadline, .delay, .tags, .meta, .once: true
    default: false
    }
  }
}
