internal import Loop

/// A child task that another task has spawned, together with its result. One object serves as both the task's context
/// and its handle, because there may be a hundred thousand child tasks.
///
/// The only stored types that depend on `Value` are pointers and closures. This code is not specialized, so every call
/// that touched an optional, a `Result` or an enum containing `Value` would look up type metadata at run time. Those
/// lookups were measured at a quarter of a task's run time.
///
/// Guarded by: the thread of the task's event loop. Each entry point asserts that it runs there, or hops there.
class SpawnedTask<Value: Sendable>: TaskRun, @unchecked Sendable {
  typealias Operation = @Sendable (TaskContext) async throws -> Value

  /// Nil once the task has begun.
  private var operation: Operation?
  /// The pointee depends on `phase`: the `TaskWaits` (if there are waiters) while the task is waiting or running, the
  /// value after success, or the `TaskError` after failure. Owned by this object, and freed with it.
  private var content: UnsafeMutableRawPointer?
  /// Nil once this task has ended. The reference is strong, because a context that outlives its task can still be used
  /// to spawn a child.
  private var parent: TaskRun?

  init(of parent: TaskRun, _ operation: @escaping Operation) {
    self.parent = parent
    self.operation = operation
    super.init(parent.shared)
  }

  deinit {
    switch phase {
    case .waiting, .running: _ = takeWaits()
    case .succeeded:
      value.deinitialize(count: 1)
      value.deallocate()
    case .failed: content.map { Unmanaged<TaskError>.fromOpaque($0).release() }
    }
  }

  override func run(_ isolation: isolated LoopIsolation) async {
    do {
      let value = try await takeOperation()(TaskContext(self))
      await finishBody()
      succeed(value)
    } catch { await fail(error) }
  }

  /// Marks the task as running and returns its body.
  private final func takeOperation() -> Operation {
    guard phase == .waiting, let operation else { preconditionFailure("a task is begun twice") }
    phase = .running
    self.operation = nil
    return operation
  }

  @inline(never)
  private final func succeed(_ value: Value) {
    let waits = takeWaits()
    // Owned by: this object.
    let storage = UnsafeMutablePointer<Value>.allocate(capacity: 1)
    storage.initialize(to: value)
    phase = .succeeded
    content = UnsafeMutableRawPointer(storage)
    waits?.notify(self)
    leaveParent()
  }

  private final func leaveParent() {
    parent?.release(self)
    parent = nil
  }

  @inline(never)
  private final func fail(_ error: any Error) async {
    await finishBody()
    let waits = takeWaits()
    phase = .failed
    content = Unmanaged.passRetained(TaskError(error)).toOpaque()
    waits?.notify(self)
    leaveParent()
  }

  // MARK: Result

  /// The storage of the task's value. Owned by: this object, and valid for its lifetime.
  private final var value: UnsafeMutablePointer<Value> {
    guard let content else { preconditionFailure("a task has succeeded without a value") }
    return content.assumingMemoryBound(to: Value.self)
  }

  /// Always false when read from a thread other than the loop's, which cannot safely access the state.
  final var hasEnded: Bool { runner.loop.isCurrent && (phase == .succeeded || phase == .failed) }

  /// Returns the value or throws the error. The task must have ended.
  final func result() throws -> Value {
    if phase == .succeeded { return value.pointee }
    guard phase == .failed, let content else { preconditionFailure("a task without a result is asked for it") }
    throw Unmanaged<TaskError>.fromOpaque(content).takeUnretainedValue().error
  }

  // MARK: Waiters

  /// Waits for the task to end and returns its value. Cancelling the waiting task ends only the wait.
  final func waitForValue() async throws -> Value {
    try await waitForValue(whenCancelled: { _, wait in wait.cancel() })
  }

  /// Waits for the task to end, including its cleanup. Cancelling the waiting task cancels this task too.
  final func waitPropagatingCancellation() async throws -> Value {
    try await waitForValue(whenCancelled: { task, _ in task.cancel(.requested) })
  }

  private final func waitForValue(
    whenCancelled: @escaping @Sendable (SpawnedTask, TaskWait<Value>) -> Void,
    isolation: isolated (any Actor)? = #isolation
  ) async throws -> Value {
    let wait = TaskWait<Value>()
    return try await withTaskCancellationHandler {
      _ = isolation  // The capture isolates the closure like its caller, which saves two enqueues.
      return try await withUnsafeThrowingContinuation { continuation in
        onLoop {
          wait.begin(continuation)
          $0.add(wait)
        }
      }
    } onCancel: {
      onLoop { whenCancelled($0, wait) }
    }
  }

  /// Adds `tag` to the queue `wait` when the task ends, or immediately if the task has already ended. The caller
  /// chooses the tag to identify this task. The queue is notified on this task's loop.
  final func whenEnded(notify wait: CompletionQueue, tag: Int) { onLoop { $0.add(wait, tag: tag) } }

  private final func add(_ wait: AnyTaskWait, tag: Int = 0) {
    guard phase == .waiting || phase == .running else { return wait.taskHasEnded(self, tag: tag) }
    if content == nil { content = Unmanaged.passRetained(TaskWaits()).toOpaque() }
    waits?.add(wait, tag: tag)
  }

  /// The waiters of this task. Nil if there are none, or if the task has ended.
  final var waits: TaskWaits? {
    guard phase == .waiting || phase == .running else { return nil }
    return content.map { Unmanaged<TaskWaits>.fromOpaque($0).takeUnretainedValue() }
  }

  /// Transfers ownership of the waiters from `content` to the caller. Call this only before the result is stored.
  private final func takeWaits() -> TaskWaits? {
    defer { content = nil }
    return content.map { Unmanaged<TaskWaits>.fromOpaque($0).takeRetainedValue() }
  }

  private final func onLoop(_ work: @escaping @Sendable (SpawnedTask) -> Void) {
    let loop = runner.loop
    if loop.isCurrent { work(self) } else { loop.execute { [self] in work(self) } }
  }
}

/// Boxes an error so that a raw pointer can refer to it. Guarded by: the event loop of the task that owns it.
private final class TaskError {
  let error: any Error
  init(_ error: any Error) { self.error = error }
}
