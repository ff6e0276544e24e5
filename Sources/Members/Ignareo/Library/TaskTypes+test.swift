internal import Clockwork
internal import JSON
internal import Messages

extension TaskTypes {
  /// The result of a successful attempt that `test` has run.
  public struct TestResult<Value: Sendable>: Sendable {
    /// The task's value, after it was encoded as JSON and decoded again.
    public let value: Value
    /// The tasks that the attempt added to its batch, in order. None of them has run. Of several tasks with the same
    /// `once` key, only the first is listed.
    public let added: [NewTask]
  }

  /// Runs one attempt of a registered task type without a node, for a unit test.
  ///
  /// The attempt runs as it does on a node: its arguments and value pass through JSON, the definition's timeout
  /// applies, and it can add tasks and spawn the other registered types, except for workers. Its HTTP requests are
  /// really sent.
  ///
  /// ```swift
  /// let count = TaskDefinition<Int, Int>("count", repeatable: true, summary: "counts down")
  /// var tasks = TaskTypes.builtIn
  /// tasks.register(count) { number, context in
  ///   if number > 0 { try context.add(count, number - 1) }
  ///   return number
  /// }
  /// let result = try await tasks.test(count, 3)
  /// assert(result.value == 3 && result.added.map(\.arguments.int) == [2])
  /// ```
  ///
  /// - Throws: The `TaskFailure` that a node would report for the attempt, or `CancellationError` if the calling task
  ///   is cancelled.
  public func test<Arguments, Value>(
    _ definition: TaskDefinition<Arguments, Value>, _ arguments: Arguments
  ) async throws -> TestResult<Value> {
    var submitted = try NewTask(definition, arguments)
    submitted.timeout = definition.timeout
    let task = try CheckedTask(submitted.json, types: self)
    let (outcome, additions) = try await StandaloneRunner.run(types: self) { await $0.runSingleAttempt(of: task) }
    switch outcome {
    case .ok(let json):
      let added = (additions?.children ?? []).map { NewTask(json: $0.json, defaultType: definition.name) }
      return TestResult(value: try definition.decodeValue(json), added: added)
    case .error(let failure): throw failure
    case .cancelled: throw CancellationError()
    }
  }

  /// Runs one attempt of a registered task type that takes no arguments, like `test(_:_:)`.
  public func test<Value>(_ definition: TaskDefinition<Void, Value>) async throws -> TestResult<Value> {
    try await test(definition, ())
  }
}
