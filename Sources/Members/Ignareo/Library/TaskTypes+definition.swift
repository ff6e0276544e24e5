internal import JSON

extension TaskTypes {
  /// Registers the function that implements a task definition.
  ///
  /// The function is called once for each attempt, on one of the node's event loops, so it must never block. If it
  /// throws a `TaskFailure`, the attempt fails with that failure's code. Any other error is reported with the code
  /// `internal`. When the task is cancelled or times out, its sleeps and HTTP requests throw `CancellationError`.
  ///
  /// ```swift
  /// let status = TaskDefinition<String, Int>("status", repeatable: true, summary: "checks a page")
  ///
  /// var tasks = TaskTypes.builtIn
  /// tasks.register(status) { url, context in try await context.session().head(url).status }
  /// ```
  ///
  /// - Parameters:
  ///   - definition: The name, properties and types of the task type.
  ///   - run: The function, which receives the decoded arguments and the task's context. If the arguments cannot be
  ///     decoded, the task fails with `badArguments` and the function is not called.
  /// - Precondition: The definition's name is valid and not yet registered.
  public mutating func register<Arguments, Value>(
    _ definition: TaskDefinition<Arguments, Value>,
    run: @escaping @Sendable (Arguments, TaskContext) async throws -> Value
  ) {
    add(
      TaskType(
        name: definition.name, summary: definition.summary, timeout: definition.timeout,
        isRepeatable: definition.isRepeatable, schema: definition.arguments.schema()
      ) { json throws(TaskFailure) in
        let arguments = try definition.arguments.decode(json)
        return .calling(isRepeatable: definition.isRepeatable) { context in
          try definition.value.encode(try await run(arguments, context))
        }
      })
  }
}
