internal import Messages

/// Failures for tasks that exceed a size limit.
extension TaskFailure {
  /// The failure of an attempt that adds too many tasks, or too many bytes of tasks, to its batch.
  static let tooManyAdditions = TaskFailure(
    .tooLarge,
    "one task can add at most \(TaskAdditions.maxCount) tasks, of \(TaskAdditions.maxBytes >> 20) MiB in total; "
      + "add tasks that each add a part")

  /// Returns the failure for JSON that is nested so deeply that a parser would reject the result that contains it. The
  /// failure is not retryable, because another attempt would fail in the same way.
  ///
  /// - Parameter subject: a description of the JSON for the message, such as "the task's value".
  static func tooDeep(_ subject: String) -> TaskFailure {
    TaskFailure(
      .internal,
      "\(subject) nests arrays and objects deeper than the limit of \(Limits.maxValueDepth) levels for a task's value",
      isRetryable: false)
  }

  static func tooLarge(valueBytes: Int) -> TaskFailure {
    TaskFailure(
      .tooLarge,
      "the task's value has \(valueBytes) bytes as JSON, and the limit is \(Limits.maxValueBytes); "
        + "pass large data by reference, such as a URL")
  }
}
