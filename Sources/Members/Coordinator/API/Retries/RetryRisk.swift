import Batch
import JSON
import Messages
import Net

/// Counts the tasks that a retry selects, and those among them that it might send a second time. A retry with
/// `?safe=true` is refused unless there are none of those.
struct RetryRisk {
  private(set) var tasks = 0
  private(set) var mayHaveExecuted = 0
  /// The dead letters (failed tasks of a queue) that may have been retried without a record.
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

/// What a failed task's result says about its side effects.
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
    guard self == .dependsOnTask else { return self == .mayHaveExecuted }
    guard let task = task() else { return false }
    let type = task["task"]?.string ?? ""
    return !(task["repeatable"]?.bool ?? TaskSpec.isRepeatable(type: type, args: task["args"]) ?? false)
  }
}

extension DeadLetter {
  var mayHaveExecuted: Bool { EffectEvidence(result, status).isUnsafe(toRetry: task) }
}
