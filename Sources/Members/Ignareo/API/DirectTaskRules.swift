internal import JSON
internal import Messages

/// Validates the tasks that clients register with a node directly. It refuses the fields that only a coordinator
/// applies, so that none is ignored. It can be used on any thread, because validating a megabyte of arguments is slow.
struct DirectTaskRules: Sendable {
  let types: TaskTypes
  /// The node's `--tag`s.
  let tags: [String: String]

  func check(_ task: JSONValue) -> Result<CheckedTask, TaskFailure> {
    var fields = TaskFields(for: .node)
    if task.kind == .object { task.forEachMember { fields.parseMember($0, $1) } }
    return Result { () throws(TaskFailure) in try check(task, parsedAs: fields) }
  }

  func check(_ task: JSONValue, parsedAs fields: TaskFields) throws(TaskFailure) -> CheckedTask {
    guard task.bytes.count <= Limits.maxTaskBytes else { throw CheckedTask.tooLarge }
    guard task.kind == .object else { throw CheckedTask.notAnObject }
    if fields.limit != nil { throw Self.needsCoordinator("limit", "a node alone enforces no limit") }
    if fields.once != nil { throw Self.needsCoordinator("once", "a node alone does not deduplicate tasks") }
    if let tag = fields.tags?.first(where: { tags[$0.name] != $0.value }) {
      throw Self.needsCoordinator("where", "this node lacks the tag \(tag.name.prefix(60))=\(tag.value.prefix(60))")
    }
    return try CheckedTask(fields, bytes: task.bytes.count, types: types)
  }

  private static func needsCoordinator(_ field: String, _ reason: String) -> TaskFailure {
    TaskFailure(
      .badArguments, "\(reason); submit this task to a coordinator (POST /batches), which applies `\(field)`",
      pointer: "/\(field)")
  }
}
