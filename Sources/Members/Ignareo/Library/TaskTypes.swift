internal import JSON
internal import Loop

/// A registry of the task types that a node can run, keyed by name.
///
/// Start with `builtIn`, register your own types, and pass the result to `Node.main(_:arguments:started:)`. This is a
/// value type, so later changes do not affect a running node.
///
/// ```swift
/// let greet = TaskDefinition<String, String>("greet", repeatable: true, summary: "greets by name")
///
/// var tasks = TaskTypes.builtIn
/// tasks.register(greet) { name, context in "Hello, \(name)!" }
/// try await Node.main(tasks)
/// ```
public struct TaskTypes: Sendable {
  private var types: [String: TaskType] = [:]
  /// The task types that run in external worker processes, which the node starts.
  private(set) var workers: [WorkerSpecification] = []
  /// The runtime for tasks that are Python functions. Nil unless the node's flags enable it.
  private(set) var python: PythonRuntime?

  /// Creates an empty registry, without even the built-in types.
  public init() {}

  /// A registry with the built-in task types: `echo`, `sleep`, `fail`, `http` and `flow`.
  public static var builtIn: TaskTypes {
    var types = TaskTypes()
    for type in [EchoTask.type, SleepTask.type, FailTask.type, HTTPTask.type, FlowTask.type] { types.add(type) }
    return types
  }

  /// Registers a task type that a Swift function implements, without a `TaskDefinition`.
  ///
  /// The function is called once for each attempt, on one of the node's event loops, so it must never block. Its return
  /// value is encoded as JSON and becomes the task's result. If it throws a `TaskFailure`, the attempt fails with that
  /// failure's code. Any other error is reported with the code `internal`. When the task is cancelled or times out, its
  /// sleeps and HTTP requests throw `CancellationError`.
  ///
  /// ```swift
  /// struct Page: Decodable, Sendable { let url: String }
  ///
  /// var tasks = TaskTypes.builtIn
  /// tasks.register("status", repeatable: true, summary: "checks a page", timeout: .seconds(10)) {
  ///   (page: Page, context) in
  ///   try await context.session().head(page.url).status
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - name: The name by which tasks refer to the type: 1 to 64 ASCII alphanumeric characters, `-`, `_` or `.`.
  ///   - repeatable: Whether a task may run again when it is unknown whether an attempt took effect, such as after the
  ///     loss of a node. A submitted task can override this. If `false`, an attempt counts as having had an effect as
  ///     soon as the function starts, so it is never retried. `TaskContext.retry` repeats the steps that are safe.
  ///   - summary: A one-line description of the type, which `GET /task-types` returns.
  ///   - timeout: The timeout of one attempt, for tasks that do not set their own. Defaults to 60 seconds.
  ///   - run: The function, which receives the decoded arguments and the task's context. If the arguments cannot be
  ///     decoded, the task fails with `badArguments` and the function is not called.
  /// - Precondition: `name` is valid and not yet registered.
  public mutating func register<Arguments: Decodable & Sendable, Value: Encodable & Sendable>(
    _ name: String, repeatable: Bool, summary: String, timeout: Duration = .seconds(60),
    run: @escaping @Sendable (Arguments, TaskContext) async throws -> Value
  ) {
    add(
      TaskType(
        name: name, summary: summary, timeout: timeout, isRepeatable: repeatable,
        schema: ArgumentSchema.of(Arguments.self)
      ) { value throws(TaskFailure) in
        let arguments = try CodableArguments.decode(Arguments.self, from: value)
        return .calling(isRepeatable: repeatable) { context in
          try CodableArguments.encode(try await run(arguments, context))
        }
      })
  }

  mutating func add(_ type: TaskType) {
    precondition(Self.isValidName(type.name), "'\(type.name)' cannot name a task type: \(Self.nameRule)")
    precondition(types[type.name] == nil, "the task type '\(type.name)' is registered twice")
    types[type.name] = type
  }

  mutating func add(_ worker: WorkerSpecification) {
    add(WorkerTask.type(worker))
    workers.append(worker)
  }

  /// Adds the worker and Python task types that the node's command-line flags configure.
  mutating func addTypes(of configuration: NodeConfiguration) throws(LoopError) {
    for worker in configuration.workers { add(worker) }
    guard let settings = configuration.python else { return }
    let runtime = PythonRuntime(settings: settings, store: try CodeStore())
    add(runtime.taskType)
    python = runtime
  }

  subscript(name: String) -> TaskType? { types[name] }

  /// The names of all types, in alphabetical order.
  package var names: [String] { types.keys.sorted() }
  /// The sorted names of the types whose tasks are all repeatable (safe to run again when it is unknown whether an
  /// attempt took effect).
  package var repeatableNames: [String] { types.values.filter(\.isRepeatable).map(\.name).sorted() }
  /// All types, sorted by name.
  package var sortedTypes: [TaskType] { names.compactMap { types[$0] } }

  /// Returns the failure for an unregistered type name. The message lists the available names, because the usual cause
  /// is a typo or a node on which the type was not registered.
  func unknownTypeFailure(_ name: String) -> TaskFailure {
    TaskFailure(
      .unknownTask, "unknown task type '\(name)'; available: \(names.joined(separator: ", "))", pointer: "/task")
  }

  static let nameRule = "1 to 64 letters, digits, '-', '_' and '.'"

  static func isValidName(_ text: String) -> Bool {
    (1...64).contains(text.utf8.count) && text.utf8.allSatisfy(isNameByte)
  }

  private static func isNameByte(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"), UInt8(ascii: "."):
      true
    default: false
    }
  }
}
