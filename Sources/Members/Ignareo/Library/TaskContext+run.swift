extension TaskContext {
  /// Runs an operation as a task on a dedicated event loop, without a node or a cluster.
  ///
  /// Use this method to get sessions, child tasks, timeouts and retries in an ordinary program. You can call it from
  /// any asynchronous context.
  ///
  /// ```swift
  /// let urls = ["https://example.com/", "https://example.org/"]
  /// let pages = try await TaskContext.run { context in
  ///   let session = context.session()
  ///   let handles = urls.map { url in context.spawn { _ in try await session.get(url).text } }
  ///   return try await context.join(handles)
  /// }
  /// print(pages.count)
  /// ```
  ///
  /// When the operation returns or throws, its remaining child tasks are cancelled and its connections are closed. A
  /// session that outlives the operation still works, but keeps no idle connections. Cancelling the calling task
  /// cancels the operation.
  ///
  /// Event loops are reused by later calls and never shut down, so the process keeps as many loop threads as the peak
  /// number of concurrent calls. This method also raises the process's limit on open files.
  ///
  /// - Parameters:
  ///   - types: The task types that the operation can spawn by name. Defaults to the built-in types.
  ///   - connectionsPerHost: The maximum number of concurrent requests to one host and port. Further requests are
  ///     queued. Defaults to 256.
  ///   - operation: The body of the task. It runs on the event loop, so it must not block.
  /// - Returns: The value that `operation` returns.
  /// - Throws: The error that `operation` throws, or a `TaskFailure` with the code `internal` if no event loop can be
  ///   started because the process is out of threads or file descriptors.
  public static func run<Value: Sendable>(
    types: TaskTypes = .builtIn, connectionsPerHost: Int = 256,
    _ operation: @escaping @Sendable (TaskContext) async throws -> Value
  ) async throws -> Value {
    try await StandaloneRunner.run(types: types, connectionsPerHost: connectionsPerHost) { runner in
      try await RootRun(.init(runner: runner, attempt: 1)).runChild(operation)
    }
  }
}

/// The parent of the task that `TaskContext.run` starts. It is the root of the task tree, and runs no code itself.
///
/// Guarded by: the thread of its event loop.
private final class RootRun: TaskRun, @unchecked Sendable {
  /// Runs `operation` as the only child, and waits for it and its cleanup. Cancelling the caller cancels the child.
  func runChild<Value: Sendable>(_ operation: @escaping SpawnedTask<Value>.Operation) async throws -> Value {
    let child = SpawnedTask(of: self, operation)
    adopt(child)
    return try await child.waitPropagatingCancellation()
  }
}
