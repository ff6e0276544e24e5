internal import Clockwork
internal import Fetch
package import JSON
internal import Messages

/// A named function that a node can run, over raw JSON: what a built-in, a user's own type and a pool of worker
/// processes have in common.
package final class TaskType: Sendable {
  package let name: String
  package let summary: String
  /// A limit on one attempt where the task names none.
  package let timeout: Duration
  /// Whether all its tasks may run again when nobody knows whether they took effect; else that is known of each task
  /// alone, or of none.
  package let isRepeatable: Bool
  /// The arguments as JSON Schema (2020-12), for `GET /task-types`.
  package let schema: JSONValue
  /// Checks the arguments before anything is registered. Throws `badArguments` with the pointer of the one at fault.
  package let prepare: @Sendable (JSONValue) throws(TaskFailure) -> PreparedTask
  /// For a built-in type: like `prepare`, with the compiler of the task's batch.
  private let compile: (@Sendable (JSONValue, FetchCompiler) throws(ArgumentError) -> PreparedTask)?

  package init(
    name: String, summary: String, timeout: Duration = .seconds(60), isRepeatable: Bool = false, schema: JSONValue,
    prepare: @escaping @Sendable (JSONValue) throws(TaskFailure) -> PreparedTask
  ) {
    self.name = name
    self.summary = summary
    self.timeout = timeout
    self.isRepeatable = isRepeatable
    self.schema = schema
    self.prepare = prepare
    compile = nil
  }

  init(
    name: String, summary: String, timeout: Duration = .seconds(60), schema: JSONValue,
    compile: @escaping @Sendable (JSONValue, FetchCompiler) throws(ArgumentError) -> PreparedTask
  ) {
    (self.name, self.summary, self.timeout, self.schema, isRepeatable) = (name, summary, timeout, schema, false)
    self.compile = compile
    prepare = { arguments throws(TaskFailure) in
      do throws(ArgumentError) { return try compile(arguments, FetchCompiler(urls: .client)) } catch {
        throw TaskFailure(error)
      }
    }
  }

  func prepared(_ arguments: JSONValue, with compiler: FetchCompiler?) throws(TaskFailure) -> PreparedTask {
    guard let compile, let compiler else { return try prepare(arguments) }
    do { return try compile(arguments, compiler) } catch { throw TaskFailure(error) }
  }
}

/// A task whose arguments were checked and read, ready to run as often as its attempts allow.
package struct PreparedTask: Sendable {
  /// Whether it may run again when nobody knows whether it took effect.
  package let isRepeatable: Bool
  /// Whether an attempt begins with a connection to its host, or a process of its worker: until it says that it has
  /// that (`TaskRun.Shared.begin`), it waits, and no time limit counts.
  package let waitsForPlace: Bool
  /// The `host:port` of its first request, if preparing it has revealed that.
  package let authority: String?
  /// Whether `run` keeps its value within `Limits.valueDepth`, so that the node need not scan it.
  package let boundsDepth: Bool
  /// Replaces the type's default timeout.
  var timeout: Duration?
  /// Whether it holds its first request back until the context's start time, and so may run ahead of that.
  var observesStartTime = false
  /// The memory that its parsed arguments use in addition to their JSON text.
  var parsedBytes = 0
  /// For a page of a crawl, the `once` key that links to that page have.
  var onceKey: OnceKey?
  /// One attempt, on the loop of its context. Its value is one JSON value.
  package private(set) var run: @Sendable (TaskContext) async throws -> JSONValue

  package init(
    isRepeatable: Bool, boundsDepth: Bool = false, waitsForPlace: Bool = false, authority: String? = nil,
    run: @escaping @Sendable (TaskContext) async throws -> JSONValue
  ) {
    self.boundsDepth = boundsDepth
    (self.isRepeatable, self.waitsForPlace, self.authority) = (isRepeatable, waitsForPlace, authority)
    self.run = run
  }

  mutating func mask(_ mask: SecretMask, isInURL: Bool) {
    run = { [run] context in
      context.run.shared.masks.append(mask)
      context.run.shared.hasSecretInURL = isInURL
      return try await run(context)
    }
  }

  mutating func start(at time: Timestamp) {
    run = { [run, observesStartTime] context in
      try await context.approach(time)
      context.run.shared.remarks.notBefore = context.run.shared.startTime ?? .zero
      if !observesStartTime { try await context.waitForStartTime() }
      return try await run(context)
    }
  }
}
