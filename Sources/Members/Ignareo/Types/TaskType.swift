internal import Clockwork
internal import Fetch
package import JSON
internal import Messages

/// A named function from JSON arguments to a JSON result that a node can run. Built-in types, user-defined Swift types
/// and external worker processes are all represented this way.
package final class TaskType: Sendable {
  package let name: String
  package let summary: String
  /// The timeout of one attempt, unless the task sets its own.
  package let timeout: Duration
  /// Whether every task of this type is safe to run again when it is unknown whether an attempt took effect. If false,
  /// `PreparedTask.isRepeatable` decides for each task.
  package let isRepeatable: Bool
  /// The arguments as JSON Schema (2020-12), for `GET /task-types`.
  package let schema: JSONValue
  /// Validates and parses the arguments before a task is accepted. Throws `badArguments` with the JSON Pointer of the
  /// invalid argument.
  package let prepare: @Sendable (JSONValue) throws(TaskFailure) -> PreparedTask
  /// Set only for built-in types. Like `prepare`, but uses the batch's `FetchCompiler`, so that arguments shared by
  /// several tasks are compiled once.
  private let compile: (@Sendable (JSONValue, FetchCompiler) throws(ArgumentError) -> PreparedTask)?

  package init(
    name: String, summary: String, timeout: Duration = TaskLimits.defaultTimeout, isRepeatable: Bool = false,
    schema: JSONValue,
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

  /// Creates a built-in type, whose arguments are parsed with a `FetchCompiler` (see `compile`).
  init(
    name: String, summary: String, timeout: Duration = TaskLimits.defaultTimeout, schema: JSONValue,
    compile: @escaping @Sendable (JSONValue, FetchCompiler) throws(ArgumentError) -> PreparedTask
  ) {
    self.name = name
    self.summary = summary
    self.timeout = timeout
    self.schema = schema
    isRepeatable = false
    self.compile = compile
    prepare = { arguments throws(TaskFailure) in
      do throws(ArgumentError) { return try compile(arguments, FetchCompiler(urls: .client)) } catch {
        throw TaskFailure(error)
      }
    }
  }

  /// Validates and parses the arguments, with the batch's `compiler` if there is one and the type is built in.
  func prepared(_ arguments: JSONValue, with compiler: FetchCompiler?) throws(TaskFailure) -> PreparedTask {
    guard let compile, let compiler else { return try prepare(arguments) }
    do { return try compile(arguments, compiler) } catch { throw TaskFailure(error) }
  }
}

/// A task whose arguments have been validated and parsed. It can be run once for each attempt.
package struct PreparedTask: Sendable {
  /// Whether the task is safe to run again when it is unknown whether an attempt took effect.
  package let isRepeatable: Bool
  /// Whether an attempt must first acquire a connection to its host, or a worker process. The attempt counts as
  /// waiting, and its timeout does not start, until it calls `TaskRun.Shared.begin`.
  package let waitsForSlot: Bool
  /// The `host:port` of the task's first request, if known from the arguments.
  package let authority: String?
  /// Whether `run` guarantees that its result is nested no deeper than `Limits.maxValueDepth`, so that the node need
  /// not check.
  package let boundsDepth: Bool
  /// Replaces the type's default timeout.
  var timeout: Duration?
  /// Whether `run` itself delays its first request until the task's scheduled start time, and so can be called shortly
  /// before that time.
  var observesStartTime = false
  /// Whether `run` reports each of its writes as a `FlowWrite`, so that it can start again until the first one.
  var isFlow = false
  /// The memory that the parsed arguments use in addition to their JSON text.
  var parsedBytes = 0
  /// For a page of a crawl, the deduplication key (`once`) that a link to this page would get. The key keeps the crawl
  /// from fetching the page again.
  var onceKey: OnceKey?
  /// Runs one attempt on the context's event loop, and returns the result.
  package private(set) var run: @Sendable (TaskContext) async throws -> JSONValue

  package init(
    isRepeatable: Bool, boundsDepth: Bool = false, waitsForSlot: Bool = false, authority: String? = nil,
    run: @escaping @Sendable (TaskContext) async throws -> JSONValue
  ) {
    self.boundsDepth = boundsDepth
    self.isRepeatable = isRepeatable
    self.waitsForSlot = waitsForSlot
    self.authority = authority
    self.run = run
  }

  /// A task that calls a user's function. The function may act through another library, where the node cannot see it.
  /// So unless the task is repeatable, its attempt counts as having had an effect as soon as the function starts.
  static func calling(isRepeatable: Bool, _ function: @escaping @Sendable (TaskContext) async throws -> JSONValue)
    -> PreparedTask
  {
    PreparedTask(isRepeatable: isRepeatable) { context in
      let isOverridden = context.run.isAttempt && context.run.shared.declaredRepeatable == false
      guard !isRepeatable || isOverridden else { return try await function(context) }
      context.noteEffect()
      do { return try await function(context) } catch var failure as TaskFailure {
        // A parent task sees this failure, and must not retry it either.
        failure.mayHaveTakenEffect = true
        throw failure
      }
    }
  }

  /// Makes each attempt redact the given secrets from its result and its log lines.
  ///
  /// - Parameter isInURL: whether the request's URL contains a secret, so that redacting the result's `url` needs no
  ///   warning.
  mutating func mask(_ mask: SecretMask, isInURL: Bool) {
    run = { [run] context in
      context.run.shared.addMask(mask)
      context.run.shared.hasSecretInURL = isInURL
      return try await run(context)
    }
  }

  /// Delays each attempt until `time`.
  mutating func start(at time: Timestamp) {
    run = { [run, observesStartTime] context in
      try await context.sleepUntilShortlyBefore(time)
      // Record the start time in the attempt's report. Until that time, the attempt only prepares.
      context.run.shared.remarks.notBefore = context.run.shared.startTime ?? .zero
      if !observesStartTime { try await context.waitForStartTime() }
      return try await run(context)
    }
  }
}
