internal import Messages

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

  /// Runs an operation like `run(types:connectionsPerHost:_:)`, and limits its requests to each host.
  ///
  /// The limit applies to all sessions of the operation and its child tasks, and to each redirect. Time that a request
  /// waits for the limit does not count toward the request's timeout. Two calls of this method have separate limits.
  ///
  /// ```swift
  /// let statuses = try await TaskContext.run(limit: "5/s,2") { context in
  ///   let session = context.session()
  ///   return try await context.join((1...20).map { page in
  ///     context.spawn { _ in try await session.get("https://example.com/\(page)").status }
  ///   })
  /// }
  /// print(statuses)
  /// ```
  ///
  /// - Parameters:
  ///   - types: The task types that the operation can spawn by name. Defaults to the built-in types.
  ///   - connectionsPerHost: The maximum number of concurrent requests to one host and port. Defaults to 256.
  ///   - limit: The limit for each host, in the syntax of `--limit`: a rate such as `20/s`, `500/min` or `100/h`, a
  ///     number of concurrent requests, `auto`, several of these with commas between them, or `none`.
  ///   - operation: The body of the task. It runs on the event loop, so it must not block.
  /// - Returns: The value that `operation` returns.
  /// - Throws: The errors of `run(types:connectionsPerHost:_:)`, or a `TaskFailure` with the code `badArguments` if the
  ///   limit is invalid.
  public static func run<Value: Sendable>(
    types: TaskTypes = .builtIn, connectionsPerHost: Int = 256, limit: String,
    _ operation: @escaping @Sendable (TaskContext) async throws -> Value
  ) async throws -> Value {
    let hostLimit: TaskLimit
    do { hostLimit = try TaskLimit(parsing: limit) } catch {
      throw TaskFailure(.badArguments, error.message(quoting: limit))
    }
    return try await StandaloneRunner.run(types: types, connectionsPerHost: connectionsPerHost) { runner in
      let pass = TaskPass(standalone: hostLimit, on: runner.loop)
      return try await RootRun(.init(runner: runner, attempt: 1, pass: pass)).runChild(operation)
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
