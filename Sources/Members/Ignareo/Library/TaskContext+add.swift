internal import Messages

// MARK: Adding tasks to the batch

extension TaskContext {
  /// Adds a task to the current task's batch. Any node may run the new task, which has its own attempts and result.
  ///
  /// The coordinator commits added tasks together with the current task's result, so an attempt that fails or is lost
  /// adds none. Tasks that a child task adds count as added by the attempt that spawned the child.
  ///
  /// ```swift
  /// var task = try NewTask("http", ["url": url])
  /// task.attempts = 3
  /// task.delay = .seconds(60)
  /// try context.add(task, once: url)
  /// ```
  ///
  /// - Parameters:
  ///   - task: The task to add.
  ///   - once: A deduplication key, such as a URL. The batch accepts only the first task with each key, and ignores the
  ///     others. In a queue, each submitted task has its own keys. Defaults to `nil`, which disables deduplication.
  /// - Throws: A `TaskFailure`. Its code is `badArguments` if the current task is not part of a batch, because no
  ///   coordinator sent it. Its code is `tooLarge` if the new task exceeds 1 MiB or is nested too deeply, or if the
  ///   attempt would add more than 100,000 tasks or 32 MiB in total. Its code is `internal` if the attempt has ended.
  public func add(_ task: NewTask, once: String? = nil) throws {
    try additions().add(ChildTask(.task(task.json), once: once.map { OnceKey($0.utf8) }))
  }

  /// Adds a task of a defined type to the current task's batch. The type does not have to be registered on this node.
  ///
  /// This is a shorthand for `add(_:once:)` with a `NewTask` that has no optional properties set.
  ///
  /// ```swift
  /// let visit = TaskDefinition<String, Void>("visit", repeatable: true, summary: "visits a page")
  /// try context.add(visit, url, once: url)
  /// ```
  ///
  /// - Throws: The same errors as `add(_:once:)`, or a `TaskFailure` with the code `internal` if JSON cannot represent
  ///   the arguments.
  public func add<Arguments, Value>(
    _ definition: TaskDefinition<Arguments, Value>, _ arguments: Arguments, once: String? = nil
  ) throws {
    try add(try NewTask(definition, arguments), once: once)
  }

  /// Adds a task of a defined type that takes no arguments to the current task's batch.
  ///
  /// - Throws: The same errors as the overload for a `NewTask`.
  public func add<Value>(_ definition: TaskDefinition<Void, Value>, once: String? = nil) throws {
    try add(NewTask(definition), once: once)
  }

  /// Adds a task with the given type and arguments to the current task's batch.
  ///
  /// This is a shorthand for `add(_:once:)` with a `NewTask` that has no optional properties set.
  ///
  /// ```swift
  /// let page = try await session.get(url).checked().json()
  /// if let next = page["next"]?.string {
  ///   try context.add("http", ["url": next], once: next)
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - type: The name of the task type. The type does not have to be registered on this node.
  ///   - arguments: The task's arguments, which are encoded as JSON.
  ///   - once: A deduplication key. The batch accepts only the first task with each key. Defaults to `nil`.
  /// - Throws: The same errors as `add(_:once:)`, or a `TaskFailure` with the code `internal` if JSON cannot represent
  ///   the arguments.
  public func add(_ type: String, _ arguments: some Encodable, once: String? = nil) throws {
    try add(try NewTask(type, arguments), once: once)
  }
}
