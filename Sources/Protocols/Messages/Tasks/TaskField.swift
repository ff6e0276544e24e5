package import JSON

/// The members that a submitted task's JSON object may have, as in `{"task":"http","args":{"url":"http://a/"}}`.
/// `TaskFields` parses their values.
package enum TaskField: String, CaseIterable, Sendable {
  /// - `task`: The name of the task type, such as `http`.
  /// - `args`: The arguments for that task type.
  /// - `id`: The submitter's name for the task, which is copied to its result.
  /// - `key`: A string, such as a host, that groups tasks. Tasks with the same key prefer the same node.
  /// - `limit`: The rate and concurrency limit that the tasks with this `key` share.
  case task, args, id, key, limit
  /// The timeout of one attempt.
  case timeout = "timeout_s"
  /// The time allowed for all waits and attempts, measured from when the task was accepted.
  case deadline = "deadline_s"
  /// The minimum time from when the task was accepted to its start.
  case delay = "delay_s"
  /// The tags that a node must have to run the task.
  case tags = "where"
  /// - `attempts`: The maximum number of attempts, including the first.
  /// - `repeatable`: Whether the task is idempotent, and so may run again if it is unknown whether it took effect.
  /// - `priority`: The scheduling priority; higher goes first.
  case attempts, repeatable, priority
  /// The earliest start time, in RFC 3339 format.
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
