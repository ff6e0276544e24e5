internal import Clockwork
internal import Loop
internal import Net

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
    ProcessSetup.raiseOpenFileLimit()
    let loop: EventLoop
    do throws(LoopError) { loop = try StandaloneLoopPool.acquire() } catch {
      throw TaskFailure(.internal, "cannot start an event loop: \(error)")
    }
    defer { StandaloneLoopPool.release(loop) }
    var http = HTTPClientConfiguration()
    http.maxConnectionsPerHost = max(1, connectionsPerHost)
    let runner = LoopRunner(loop: loop, types: types, log: Log(level: .info, format: .text), http: http)
    let root = RootRun(.init(runner: runner, attempt: 1))
    return try await withTaskCancellationHandler {
      try await loop.spawn {
        defer { runner.retire() }
        // `adopt` starts the child under the root, and `waitForValue` waits for the child's result.
        let child = SpawnedTask(of: root, operation)
        root.adopt(child)
        return try await child.waitForValue()
      }.value
    } onCancel: {
      loop.execute { root.cancel(.requested) }
    }
  }
}

/// The pool of event loops for `TaskContext.run`. A loop is never shut down, because a Swift task that resumes late
/// still needs its loop as an executor. Idle loops are therefore reused.
private enum StandaloneLoopPool {
  private static let idle = Lock<[EventLoop]>([])

  static func acquire() throws(LoopError) -> EventLoop {
    if let loop = idle.withLock({ $0.popLast() }) { return loop }
    return try EventLoop.start(name: "tasks")
  }

  static func release(_ loop: EventLoop) { idle.withLock { $0.append(loop) } }
}

/// The parent of the task that `TaskContext.run` starts. It is the root of the task tree, and runs no code itself.
///
/// Guarded by: the thread of its event loop.
private final class RootRun: TaskRun, @unchecked Sendable {}
