internal import Messages

// MARK: Adding tasks to the batch

extension TaskContext {
  /// Adds a task to this task's batch, where any node may run it and it gets a result of its own.
  ///
  /// The coordinator commits the added tasks together with this task's result, so an attempt that fails or is lost
  /// adds none. A task started with `spawn` adds on behalf of the attempt that it is part of.
  ///
  /// - Parameter once: the batch takes only the first task with this text, such as a URL.
  /// - Throws: `TaskFailure.Code.badArguments` if this task was not sent by a coordinator; `tooLarge` for a task above
  ///   1 MiB, and beyond 100,000 tasks or 32 MiB in one attempt.
  public func add(_ task: NewTask, once: String? = nil) throws {
    try additions().add(ChildTask(.task(task.json), once: once.map { OnceKey($0.utf8) }))
  }

  /// The same for a task that sets no fields of its own.
  ///
  ///     for link in links { try context.add("page", Page(url: link), once: link) }
  public func add(_ type: String, _ arguments: some Encodable, once: String? = nil) throws {
    try add(try NewTask(type, arguments), once: once)
  }
}
