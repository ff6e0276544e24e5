internal import Clockwork
internal import Fetch
package import JSON
internal import Loop
internal import Messages

/// A submitted task that has been validated and is ready to be registered with the node's `TaskPool`.
///
/// This is a class because it is passed along several times, and because the pool's record of a task, which is retained
/// after the task ends, must stay small.
package final class CheckedTask: Sendable {
  package let type: TaskType
  /// The task's parsed arguments, together with the code that runs them.
  package let prepared: PreparedTask
  /// The task's `id`, which the submitter chose.
  package let name: String?
  /// The submitter's metadata, which is echoed in the result.
  let meta: JSONValue?
  /// The rate-limit key, as submitted.
  package let key: String?
  /// The task's priority, and the rate and concurrency limits that it shares with other tasks of the same key or host.
  let policy: TaskPolicy
  /// The time limit of each attempt.
  package let timeout: Duration
  /// The time limit of the whole task, including all attempts, measured from its registration.
  package let deadline: Duration?
  /// How long after its registration the task may begin.
  package let delay: Duration
  /// The maximum number of attempts.
  package let attempts: Int
  /// Whether the task may be retried even if a failed attempt may have taken effect.
  package let isRepeatable: Bool
  /// The task's repeatability (idempotency) as its submitter declared it, or nil if the task type decides.
  package let declaredRepeatable: Bool?
  /// The size of the task's JSON text and parsed arguments, which counts toward the node's memory limit.
  package let bytes: Int

  /// Whether a worker process runs the task. Only such a task or an HTTP request waits for a slot.
  var runsInWorker: Bool { prepared.waitsForSlot && FetchKind(type: type.name) == nil }

  /// Parses and validates a task's JSON object.
  ///
  /// - Throws: `badArguments`, `unknownTask` or `tooLarge`, with a JSON pointer to the invalid value.
  package convenience init(_ value: JSONValue, types: TaskTypes) throws(TaskFailure) {
    guard value.bytes.count <= Limits.maxTaskBytes else { throw Self.tooLarge }
    guard value.kind == .object else { throw Self.notAnObject }
    var fields = TaskFields(for: .node)
    value.forEachMember { fields.parseMember($0, $1) }
    try self.init(fields, bytes: value.bytes.count, types: types)
  }

  /// Validates a task whose JSON object has already been split into fields.
  ///
  /// - Parameter bytes: the size of the JSON text from which the fields were read.
  /// - Parameter secrets: the values for the `{{$secret.NAME}}` placeholders in the arguments.
  /// - Parameter compiler: compiles the arguments of HTTP tasks, and reuses the parts that tasks have in common.
  init(_ fields: TaskFields, bytes: Int, types: TaskTypes, secrets: ShardSecrets? = nil, compiler: FetchCompiler? = nil)
    throws(TaskFailure)
  {
    if let error = fields.error {
      throw TaskFailure(.badArguments, error.detail, pointer: error.pointer.description)
    }
    guard let typeName = fields.task else {
      throw TaskFailure(.badArguments, "the field task (the task type) is missing", pointer: "/task")
    }
    guard let type = types[typeName] else { throw types.unknownTypeFailure(typeName) }
    if fields.limit != nil, fields.key == nil {
      throw TaskFailure(.badArguments, "/limit needs a key to count by", pointer: "/limit")
    }
    var prepared: PreparedTask
    if let arguments = fields.args, Secrets.areUsed(in: arguments.bytes) {
      guard let secrets else { throw Self.noSecrets }
      // The arguments of a flow (a multi-step task) are a template with placeholders of its own.
      prepared = try secrets.prepare(arguments, isTemplate: typeName == FlowTask.type.name) {
        filledArguments throws(TaskFailure) in try Self.prepare(type, filledArguments, compiler)
      }
    } else {
      prepared = try Self.prepare(type, fields.args, compiler)
    }
    if let time = fields.startAt { prepared.start(at: time) }
    self.prepared = prepared
    self.type = type
    name = fields.id?.string
    key = fields.key
    meta = fields.meta?.detached
    var host = prepared.authority.map { TaskKey(authority: $0) }
    // The key `@host` means "limit by the task's host". If preparation found no host, read it from the arguments.
    if host == nil, fields.key == "@host" || typeName == FlowTask.type.name {
      host = FetchKind.host(type: typeName, args: fields.args).map { TaskKey(writtenHost: $0) ?? TaskKey($0.utf8) }
    }
    policy = TaskPolicy(key: fields.key, host: host, limit: fields.limit, priority: Int8(fields.priority ?? 0))
    timeout = fields.timeoutSeconds.map(Duration.init(secondsClamped:)) ?? prepared.timeout ?? type.timeout
    // A task with a `start_at` time begins slightly early, so that it can open its connection in advance.
    let untilStart = fields.startAt.map { WallClock.now.duration(to: $0) - StartTime.leadTime }
    deadline = fields.deadlineSeconds.map(Duration.init(secondsClamped:))
    delay = max(fields.delaySeconds.map(Duration.init(secondsClamped:)) ?? .zero, untilStart ?? .zero)
    attempts = fields.attempts ?? 1
    isRepeatable = fields.isRepeatable ?? prepared.isRepeatable
    declaredRepeatable = fields.isRepeatable
    self.bytes = bytes + prepared.parsedBytes
  }

  /// Creates a copy of `model` with different arguments and a different ID.
  init(like model: CheckedTask, _ prepared: consuming PreparedTask, name: String?, bytes: Int) {
    let host = prepared.authority.map { TaskKey(authority: $0) }
    policy = TaskPolicy(key: model.key, host: host, limit: model.policy.limit, priority: model.policy.priority)
    self.name = name
    self.bytes = bytes + prepared.parsedBytes
    type = model.type
    meta = model.meta
    key = model.key
    attempts = model.attempts
    timeout = model.timeout
    deadline = model.deadline
    delay = model.delay
    isRepeatable = model.isRepeatable
    declaredRepeatable = model.declaredRepeatable
    self.prepared = prepared
  }

  private static let noSecrets = TaskFailure(
    .badArguments, "{{$secret.NAME}} needs a batch with secrets, from a coordinator that supports them",
    pointer: "/args")

  static let notAnObject = TaskFailure(.badArguments, "a task must be an object", pointer: "")

  package static let tooLarge = TaskFailure(
    .tooLarge,
    "the task exceeds the limit of \(Limits.maxTaskBytes) bytes (1 MiB); "
      + "pass large data by reference, such as a URL", mayHaveTakenEffect: false, pointer: "")

  /// Prepares the task from a copy of its arguments, because the arguments outlive the JSON text that contains them.
  /// The JSON pointer of an error is prefixed with `/args`, so that it is relative to the task.
  private static func prepare(_ type: TaskType, _ arguments: JSONValue?, _ compiler: FetchCompiler?) throws(TaskFailure)
    -> PreparedTask
  {
    do {
      return try type.prepared(arguments?.detached ?? JSONValue(trusted: Array("{}".utf8)[...]), with: compiler)
    } catch {
      var failure = error
      failure.pointer = "/args" + (error.pointer ?? "")
      if let pointer = error.pointer, !pointer.isEmpty, error.message.hasPrefix(pointer) {
        failure.message = "/args" + error.message
      }
      throw failure
    }
  }
}
