internal import Messages

extension TaskFailure {
  static let tooManyAdditions = TaskFailure(
    .tooLarge,
    "one task can add at most \(TaskAdditions.maxCount) tasks, of \(TaskAdditions.maxBytes >> 20) MiB in total; "
      + "add tasks that each add a part")

  /// A value that nobody could read once it is inside a result line. The same attempt would fail in the same way.
  static func tooDeep(_ subject: String) -> TaskFailure {
    TaskFailure(
      .internal,
      "\(subject) nests arrays and objects deeper than the limit of \(Limits.valueDepth) levels for a task's value",
      isRetryable: false)
  }

  static func tooLarge(valueBytes: Int) -> TaskFailure {
    TaskFailure(
      .tooLarge,
      "the task's value has \(valueBytes) bytes as JSON, and the limit is \(Limits.valueBytes); "
        + "pass large data by reference, such as a URL")
  }
}
