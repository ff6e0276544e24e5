import Clockwork

/// An actor whose serial executor is an event loop, so that calling it from the loop's thread needs no executor hop.
package protocol LoopActor: Actor {
  nonisolated var loop: EventLoop { get }
}

extension LoopActor {
  nonisolated package var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }
}

/// The actor that isolates every Swift task of an event loop.
///
/// The loop is the serial executor of every job that it runs. A nonisolated task would therefore hop from the loop to
/// Swift's generic executor after each `await`, which costs two extra enqueues. A task that is isolated to this actor
/// needs no hop. `nonisolated(nonsending)` callees inherit the isolation, so a whole async call chain stays on the
/// loop.
package actor LoopIsolation: LoopActor {
  /// The event loop owns this actor and outlives it.
  nonisolated package unowned(unsafe) let loop: EventLoop

  init(_ loop: EventLoop) { self.loop = loop }

  // The methods below call `body` with this actor's isolation.
  func start(_ body: @Sendable (isolated LoopIsolation) async -> Void) async { await body(self) }
  func run<Value: Sendable>(_ body: @Sendable () async -> Value) async -> Value { await body() }
  func run<Value: Sendable>(_ body: @Sendable () async throws -> Value) async throws -> Value { try await body() }
}

extension EventLoop {
  /// Starts a Swift task with this event loop as its preferred executor. Create unstructured tasks only through the
  /// methods in this file, which all set that preference. A task without the preference resumes through the global
  /// thread pool, which is 25 times slower.
  @discardableResult
  package func spawn<Value: Sendable>(
    _ body: @escaping @Sendable () async -> Value
  ) -> Task<Value, Never> {
    Task(executorPreference: self) { [isolation] in await isolation.run(body) }
  }

  @discardableResult
  package func spawn<Value: Sendable>(
    _ body: @escaping @Sendable () async throws -> Value
  ) -> Task<Value, any Error> {
    Task(executorPreference: self) { [isolation] in try await isolation.run(body) }
  }

  /// Like `spawn`, but passes the loop's actor to `body` as an `isolated` parameter. Use it for a closure that is
  /// created outside any task and so inherits no isolation. Without the parameter, each `await` in such a closure would
  /// hop off the actor and back, which costs two extra enqueues.
  @discardableResult
  package func start(_ body: @escaping @Sendable (isolated LoopIsolation) async -> Void) -> Task<Void, Never> {
    Task(executorPreference: self) { [isolation] in await isolation.start(body) }
  }

  /// Starts a reusable Swift task for `SwiftTaskPool`. There may be very many such tasks, so to save memory the task's
  /// closure captures only `isolation`.
  func spawnPooledTask() -> Task<Void, Never> {
    // Capture `isolation` itself. If the closure read it through `self`, the task would start on the generic executor
    // and then hop to the actor, which costs two extra enqueues.
    Task(executorPreference: self) { [isolation] in await isolation.runPooledTask() }
  }

  /// Returns whether the calling async code runs on this loop, and will still do so after an `await`.
  ///
  /// `isCurrent` is not enough. An ordinary actor borrows the thread of one of its callers, and may resume on
  /// another thread after any `await`.
  package func isPinned(_ caller: (any Actor)? = #isolation) -> Bool {
    if let caller { return caller === isolation }
    return isCurrent && withUnsafeCurrentTask { $0?.unownedTaskExecutor == asUnownedTaskExecutor() }
  }

  /// Suspends for `duration` on the event loop's own timers. `Task.sleep` would wake the task from another thread.
  ///
  /// - Throws: `CancellationError` as soon as the task is canceled.
  package func sleep(for duration: Duration, isolation: isolated (any Actor)? = #isolation) async throws {
    let timer = SleepTimer()
    let deadline = MonotonicClock.now + duration
    try await withTaskCancellationHandler {
      // Capturing `isolation` makes this closure run with the caller's isolation. That avoids an executor hop, which
      // costs two enqueues.
      _ = isolation
      try await withUnsafeThrowingContinuation { (continuation: UnsafeContinuation<Void, any Error>) in
        runOnLoop { timer.start(continuation, until: deadline, on: $0) }
      }
    } onCancel: {
      runOnLoop { timer.cancel(on: $0) }
    }
  }

  /// Runs `work` on the event loop: immediately if the caller is on the loop's thread, or else through the loop's
  /// queue.
  private func runOnLoop(_ work: @escaping @Sendable (EventLoop) -> Void) {
    if isCurrent { work(self) } else { execute { [self] in work(self) } }
  }

  /// Suspends the caller until the jobs that are already queued on the event loop have run.
  package func yield() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      execute { continuation.resume() }
    }
  }
}

extension Task {
  /// Waits for the task's result, and cancels the task if the caller is canceled.
  package func join() async -> Result<Success, Failure> {
    await withTaskCancellationHandler(operation: { await result }, onCancel: cancel)
  }
}
