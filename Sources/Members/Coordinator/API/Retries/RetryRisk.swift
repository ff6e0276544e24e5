import Batch
import JSON
import Messages
import Net

/// Counts the tasks that a retry selects, and those among them that it might send a second time. A retry with
/// `?safe=true` is refused unless there are none of those.
struct RetryRisk {
  private(set) var tasks = 0
  private(set) var mayHaveExecuted = 0
  /// The tasks that may have been retried without a record; see `RetryDoubt`.
  private(set) var inDoubt = 0

  var isSafe: Bool { mayHaveExecuted == 0 && inDoubt == 0 }

  mutating func add(_ count: Int, mayHaveExecuted: Int, isInDoubt: Bool) {
    tasks += count
    self.mayHaveExecuted += mayHaveExecuted
    if isInDoubt { inDoubt += count }
  }

  static let refusal = Problem(
    status: 409, code: "unsafe_retry", title: "The retry could send a task twice",
    detail: "A selected task may have taken effect, or may have been retried already. Select others with ?status=, "
      + "?code= and ?host=, or check the target and then omit ?safe=true, which may repeat the effect.")

  func write(into object: inout JSONWriter) {
    object.member("tasks", tasks)
    object.member("may_have_executed", mayHaveExecuted)
    object.member("in_doubt", inDoubt)
  }
}

/// The evidence of side effects in a failed task's result.
enum EffectEvidence: Sendable {
  /// The task had no effect, or is repeatable (safe to run twice).
  case harmless
  case mayHaveExecuted
  /// Only the task itself shows whether it is repeatable.
  case dependsOnTask

  init(_ result: JSONValue, _ status: TaskState) {
    if status == .unknown || result["error"]?["may_have_executed"]?.bool == true {
      self = .mayHaveExecuted
    } else {
      self = ResendSafety.isSafe(result, isRepeatable: nil) ? .harmless : .dependsOnTask
    }
  }

  // `dropLast` removes the line's newline.
  init(_ line: ResultLine) { self.init(JSONValue(trusted: line.bytes.dropLast()), line.status) }

  /// Whether a retry could repeat an effect.
  ///
  /// - Parameter task: nil if the task is lost, so that no retry can send it.
  func isUnsafe(toRetry task: @autoclosure () -> JSONValue?) -> Bool {
    self == .mayHaveExecuted || self == .dependsOnTask && task().map(isRepeatable) == false
  }
}

/// Which failed tasks of a batch may have been retried without a record, because the journal is a copy or has lost
/// records.
enum RetryDoubt: Sendable {
  case noTasks
  /// A second retry of a repeatable task would only make another batch.
  case nonRepeatableTasks
  /// The dead letters of a queue, whose consumer would get a second result.
  case allTasks

  func covers(_ task: @autoclosure () -> JSONValue?) -> Bool {
    self == .allTasks || self == .nonRepeatableTasks && task().map(isRepeatable) == false
  }
}

/// A type that only the nodes know counts as not repeatable.
private func isRepeatable(_ task: JSONValue) -> Bool {
  task["repeatable"]?.bool ?? TaskSpec.isRepeatable(type: task["task"]?.string ?? "", args: task["args"]) ?? false
}

extension DeadLetter {
  var mayHaveExecuted: Bool { EffectEvidence(result, status).isUnsafe(toRetry: task) }
}
