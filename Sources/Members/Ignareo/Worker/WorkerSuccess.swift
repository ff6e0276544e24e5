internal import JSON
internal import Messages

/// A worker process's response to a task that succeeded: the result value, and the child tasks that the response's
/// `add` member adds to the batch.
struct WorkerSuccess: Sendable {
  var value: JSONValue
  private(set) var children: [ChildTask] = []

  init(value: JSONValue, add: JSONValue?) throws(TaskFailure) {
    self.value = value
    guard let add else { return }
    guard add.kind == .array else { throw Self.invalid("add must be a list of tasks") }
    var children: [ChildTask] = []
    try add.forEachElement { task throws(TaskFailure) in
      guard children.count < TaskAdditions.maxCount else { throw TaskFailure.tooManyAdditions }
      children.append(try Self.child(task, at: children.count))
    }
    self.children = children
  }

  private static func child(_ task: JSONValue, at index: Int) throws(TaskFailure) -> ChildTask {
    guard task.kind == .object else { throw invalid("add/\(index) must be a task object") }
    // `once` is an optional deduplication key, and is not part of the task itself.
    var once = JSONValue.null
    let fields = JSONValue.object { fields in
      task.forEachMember { key, value in if key == "once" { once = value } else { fields.member(key.string, value) } }
    }
    guard once.isNull || once.kind == .string else { throw invalid("add/\(index)/once must be a string") }
    return ChildTask(.task(fields), once: once.string.map { OnceKey($0.utf8) })
  }

  private static func invalid(_ problem: String) -> TaskFailure {
    TaskFailure(.internal, "the worker's response is not valid: \(problem)", isRetryable: false)
  }
}
