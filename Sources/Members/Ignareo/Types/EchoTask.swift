internal import JSON

/// The built-in `echo` task type, which returns its arguments.
enum EchoTask {
  static let type = TaskType(
    name: "echo", summary: "returns its arguments", schema: JSONValue(trusted: Array("{}".utf8)[...])
  ) { arguments throws(TaskFailure) in
    PreparedTask(isRepeatable: true) { _ in arguments }
  }
}
