internal import JSON
internal import Loop

// MARK: Child tasks

extension TaskContext {
  /// Starts a child task on this task's event loop, and returns its handle immediately.
  ///
  /// The child runs concurrently with the current task, as part of the same attempt and under the same deadline. When
  /// the current task returns or throws, its remaining children are cancelled and awaited. A child's error does not
  /// fail the current task unless you await the handle and rethrow the error. A child does not inherit task-local
  /// values.
  ///
  /// A child that is spawned after the current task has ended starts out cancelled.
  ///
  /// ```swift
  /// let page = context.spawn { _ in try await session.get(url).checked().text }
  /// let ping = context.spawn { context in
  ///   try await context.sleep(.seconds(1))
  ///   return try await session.head(url).status
  /// }
  /// let (text, status) = try await (page.value, ping.value)
  /// context.log("\(text.count) characters, status \(status)")
  /// ```
  ///
  /// - Parameter operation: The body of the child task, which receives its own context. It must not block.
  /// - Returns: A handle for awaiting or cancelling the child.
  @discardableResult
  public func spawn<Value: Sendable>(
    _ operation: @escaping @Sendable (TaskContext) async throws -> Value
  ) -> TaskHandle<Value> {
    let child = run.childDeadlines == nil ? SpawnedTask(of: run, operation) : TaskWithDeadlines(of: run, operation)
    run.adopt(child)
    return TaskHandle(child)
  }

  /// Starts a child task of a defined type on this task's event loop, and returns its handle immediately.
  ///
  /// The child follows the same rules as one that `spawn(_:)` starts, and the definition's timeout applies to it too.
  /// As for an attempt, that timeout stops while a request of the attempt waits for a rate limit or a connection.
  ///
  /// ```swift
  /// let length = TaskDefinition<String, Int>("length", repeatable: true, summary: "measures a page")
  /// let bytes = try await context.spawn(length, url).value
  /// context.log("\(bytes) bytes")
  /// ```
  ///
  /// - Returns: A handle for awaiting or cancelling the child. Its `value` throws the child's error, or a `TaskFailure`
  ///   with the code `unknownTask` if no type with the definition's name is registered on this node.
  @discardableResult
  public func spawn<Arguments, Value>(
    _ definition: TaskDefinition<Arguments, Value>, _ arguments: Arguments
  ) -> TaskHandle<Value> {
    spawn { context in
      let child = LimitedTask(of: context.run, timeLimit: definition.timeout, excludesWaits: true) { context in
        // The function may act through a library that ignores cancellation, even after the attempt has ended.
        try Task.checkCancellation()
        return try await context.perform(definition.name, try definition.arguments.encode(arguments))
      }
      context.run.adopt(child)
      return try definition.decodeValue(try await child.waitWithTimeout())
    }
  }

  /// Starts a child task of a defined type that takes no arguments, and returns its handle immediately.
  @discardableResult
  public func spawn<Value>(_ definition: TaskDefinition<Void, Value>) -> TaskHandle<Value> { spawn(definition, ()) }

  /// Starts a child task of a registered type on this task's event loop, and returns its handle immediately.
  ///
  /// The child follows the same rules as one that `spawn(_:)` starts, so the type's timeout does not apply. To let
  /// any node run the task instead, use `add(_:_:once:)`.
  ///
  /// ```swift
  /// let result = try await context.spawn("http", ["url": url]).value
  /// context.log(result.text)
  /// ```
  ///
  /// - Parameters:
  ///   - type: The name of a task type that is registered on this node.
  ///   - arguments: The task's arguments, which are encoded as JSON.
  /// - Returns: A handle for awaiting or cancelling the child. Its `value` throws the child's error, or a `TaskFailure`
  ///   with the code `unknownTask` or `badArguments` if the type or the arguments are invalid.
  @discardableResult
  public func spawn(_ type: String, _ arguments: some Encodable & Sendable) -> TaskHandle<AnyJSON> {
    spawn { context in AnyJSON(try await context.perform(type, try CodableArguments.encode(arguments))) }
  }

  /// Runs the function of a registered type. If the task is not repeatable and may have had a side effect, this method
  /// marks the whole attempt as possibly having taken effect.
  private func perform(_ typeName: String, _ arguments: JSONValue) async throws -> JSONValue {
    guard let type = runner.types[typeName] else { throw runner.types.unknownTypeFailure(typeName) }
    let prepared = try type.prepare(arguments)
    if prepared.isRepeatable { return try await prepared.run(self) }
    run.shared.noteEffect()
    do { return try await prepared.run(self) } catch {
      if let failure = error as? TaskFailure, !failure.mayHaveTakenEffect { run.shared.retractEffect() }
      throw error
    }
  }
}
