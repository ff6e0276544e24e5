internal import Loop
internal import Net

/// Lends a `LoopRunner` to the library calls that run tasks without a node.
enum StandaloneRunner {
  /// A loop is never shut down, because a Swift task that resumes late still needs its loop as an executor. Idle loops
  /// are therefore reused.
  private static let idleLoops = Lock<[EventLoop]>([])

  /// Calls `body` on an event loop that runs no other call's tasks, and forwards the caller's cancellation to it.
  ///
  /// - Throws: the error of `body`, or `internal` if the process is out of threads or file descriptors.
  static func run<Value: Sendable>(
    types: TaskTypes, connectionsPerHost: Int = Limits.connectionsPerHost,
    _ body: @escaping @Sendable (LoopRunner) async throws -> Value
  ) async throws -> Value {
    ProcessSetup.raiseOpenFileLimit()
    let loop: EventLoop
    do { loop = try idleLoops.withLock { $0.popLast() } ?? EventLoop.start(name: "tasks") } catch {
      throw TaskFailure(.internal, "cannot start an event loop: \(error)")
    }
    defer { idleLoops.withLock { $0.append(loop) } }
    var http = HTTPClientConfiguration()
    http.maxConnectionsPerHost = max(1, connectionsPerHost)
    let runner = LoopRunner(loop: loop, types: types, log: Log(level: .info, format: .text), http: http)
    return try await loop.spawn { [isCancelled = Task.isCancelled] in
      // `join` would forward an earlier cancellation too, but only after `body` may have sent a request.
      if isCancelled { withUnsafeCurrentTask { $0?.cancel() } }
      defer { runner.retire() }
      return try await body(runner)
    }.join().get()
  }
}
