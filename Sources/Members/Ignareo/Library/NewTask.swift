internal import Clockwork
internal import JSON
internal import Messages

/// The description of a task to submit with `Cluster.submit`, or to add to the current batch with
/// `TaskContext.add(_:once:)`. Its properties correspond to the JSON fields of a submitted task.
///
/// If `attempts`, `priority` or `nodeTags` is `nil`, an added task inherits that setting from the task that adds it. It
/// also inherits the rate limit, and inherits the timeout if both tasks have the same type.
public struct NewTask: Sendable {
  /// The name of the task type. The type does not have to be registered on this node.
  public var type: String
  /// The arguments that are passed to the task.
  public var arguments: AnyJSON
  /// A name for the task, which is copied into the task's result. It does not have to be unique.
  public var id: String?
  /// Arbitrary JSON that is copied into the task's result.
  public var meta: AnyJSON?
  /// A routing key. Tasks with the same key run on the same node.
  public var key: String?
  /// The tags that a node must have to run the task, such as `["zone": "eu"]`. At most 16 tags are allowed. This is the
  /// `where` field of a submitted task.
  public var nodeTags: [String: String]?
  /// The maximum number of attempts, including the first, from 1 to 1,000.
  public var attempts: Int?
  /// Whether the task may run again when it is unknown whether an attempt took effect. If `nil`, the task type decides.
  public var isRepeatable: Bool?
  /// The priority, from -100 to 100. Within a batch, tasks with a higher priority run first.
  public var priority: Int?
  /// The timeout of each attempt.
  public var timeout: Duration?
  /// The minimum time from when the task is added to the batch until it starts. If `nil`, there is no delay.
  public var delay: Duration?

  /// Creates a task description in which all optional properties are `nil`.
  ///
  /// - Parameters:
  ///   - type: The name of the task type.
  ///   - arguments: The task's arguments, which are encoded as JSON.
  /// - Throws: A `TaskFailure` with the code `internal` if JSON cannot represent the arguments.
  public init(_ type: String, _ arguments: some Encodable) throws {
    self.type = type
    self.arguments = AnyJSON(try CodableArguments.encode(arguments))
  }

  /// Creates the description of a task of a defined type, in which all optional properties are `nil`.
  ///
  /// - Throws: A `TaskFailure` with the code `internal` if JSON cannot represent the arguments.
  public init<Arguments, Value>(_ definition: TaskDefinition<Arguments, Value>, _ arguments: Arguments) throws {
    type = definition.name
    // Typed arguments may hold anybody's text, which must not request a secret.
    self.arguments = AnyJSON(SecretPlaceholder.escaped(try definition.arguments.encode(arguments)))
  }

  /// Creates the description of a task of a type that takes no arguments, in which all optional properties are `nil`.
  public init<Value>(_ definition: TaskDefinition<Void, Value>) {
    type = definition.name
    arguments = AnyJSON(.null)
  }

  /// Reads an added task. It is the inverse of `json`.
  ///
  /// - Parameter defaultType: the type of the adding task, which a task without a type inherits.
  init(json task: JSONValue, defaultType: String) {
    type = task["task"]?.string ?? defaultType
    arguments = AnyJSON(task["args"] ?? .null)
    id = task["id"]?.string
    meta = task["meta"].map(AnyJSON.init)
    key = task["key"]?.string
    nodeTags = try? task["where"]?.decode([String: String].self)
    attempts = task["attempts"]?.int
    isRepeatable = task["repeatable"]?.bool
    priority = task["priority"]?.int
    timeout = task["timeout_s"]?.double.map(Duration.init(secondsClamped:))
    delay = task["delay_s"]?.double.map(Duration.init(secondsClamped:))
  }

  /// The task in the JSON format in which clients submit tasks.
  var json: JSONValue {
    .object { task in
      task.member("task", type)
      task.member("args", arguments.value)
      task.member("id", ifPresent: id)
      task.member("meta", ifPresent: meta?.value)
      task.member("key", ifPresent: key)
      if let nodeTags {
        task.object("where") { tags in for (name, value) in nodeTags.sorted(by: <) { tags.member(name, value) } }
      }
      task.member("attempts", ifPresent: attempts)
      if let isRepeatable { task.member("repeatable", isRepeatable) }
      task.member("priority", ifPresent: priority)
      task.member("timeout_s", ifPresent: timeout?.inSeconds)
      task.member("delay_s", ifPresent: delay?.inSeconds)
    }
  }
}
