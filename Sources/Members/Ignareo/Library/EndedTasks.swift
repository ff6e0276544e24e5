internal import Loop

/// An asynchronous sequence of child tasks in the order in which they finish, as returned by
/// `TaskContext.joinAsCompleted(_:)`.
///
/// Each iteration starts over and yields every task once. You can stop iterating at any time, which does not cancel the
/// remaining tasks.
public struct EndedTasks<Value: Sendable>: AsyncSequence, Sendable {
  /// A finished task, with its index and its outcome.
  public typealias Element = EndedTask<Value>

  let handles: [TaskHandle<Value>]
  let runner: LoopRunner

  /// Creates an iterator over all the tasks.
  public func makeAsyncIterator() -> Iterator { Iterator(pending: PendingCompletions(handles, runner)) }

  /// An iterator that yields each task when the task finishes.
  public struct Iterator: AsyncIteratorProtocol {
    let pending: PendingCompletions<Value>

    /// Waits for the next task to finish. Returns immediately if a finished task has not been yielded yet.
    ///
    /// - Returns: The finished task, or `nil` after all tasks have been yielded.
    /// - Throws: `CancellationError` if the calling task is cancelled. The error of a failed child task is not thrown
    ///   here, but by `EndedTask.value`.
    public mutating func next() async throws -> EndedTask<Value>? { try await pending.next() }

    /// Waits for the next task to finish, like `next()`, with the given actor isolation. A `for try await` loop calls
    /// this method.
    ///
    /// - Returns: The finished task, or `nil` after all tasks have been yielded.
    /// - Throws: `CancellationError` if the calling task is cancelled.
    public mutating func next(
      isolation: isolated (any Actor)?
    ) async throws -> EndedTask<Value>? { try await pending.next(isolation: isolation) }
  }
}

/// The state of one iteration over a set of child tasks. It returns each task once, in the order in which the tasks
/// finish.
///
/// Guarded by: the one task that iterates, which may run on any thread. Only the loop's thread uses `completionOrder`.
final class PendingCompletions<Value: Sendable>: @unchecked Sendable {
  private let runner: LoopRunner
  /// A queue of the indices of finished tasks that `next` has not returned yet.
  private let completionOrder: CompletionQueue
  /// An element becomes nil when its task is returned, so that this object does not keep the task's value alive.
  private var pendingHandles: [TaskHandle<Value>?]
  /// The number of tasks that have not been returned yet.
  private var remaining: Int

  init(_ handles: [TaskHandle<Value>], _ runner: LoopRunner) {
    let queue = CompletionQueue(on: runner.loop)
    self.runner = runner
    completionOrder = queue
    pendingHandles = handles
    remaining = handles.count
    if runner.loop.isCurrent { Self.watch(handles, queue) } else { runner.loop.execute { Self.watch(handles, queue) } }
  }

  private static func watch(_ handles: [TaskHandle<Value>], _ queue: CompletionQueue) {
    for (index, handle) in handles.enumerated() {
      if handle.task.hasEnded { queue.enqueue(index) } else { handle.task.whenEnded(notify: queue, tag: index) }
    }
  }

  deinit { completionOrder.close() }

  func next(isolation: isolated (any Actor)? = #isolation) async throws -> EndedTask<Value>? {
    guard remaining > 0 else { return nil }
    guard runner.loop.isPinned() else { return try await runner.bridge.run { [self] in try await next() } }
    try Task.checkCancellation()
    if let index = completionOrder.popFirst() { return takeTask(index) }
    return takeTask(try await wait())
  }

  private func takeTask(_ index: Int) -> EndedTask<Value> {
    guard let handle = pendingHandles[index] else { preconditionFailure("task \(index) has ended twice") }
    pendingHandles[index] = nil
    remaining -= 1
    return EndedTask(index: index, handle: handle)
  }

  /// Waits for the next task to finish and returns its index. This slow path is separate from `next`, which usually
  /// finds a task that has already finished.
  private func wait(isolation: isolated (any Actor)? = #isolation) async throws -> Int {
    try await withTaskCancellationHandler {
      _ = isolation  // The capture isolates the closure like its caller, which saves two executor hops.
      return try await withUnsafeThrowingContinuation { completionOrder.wait($0) }
    } onCancel: { [completionOrder] in
      completionOrder.cancel()
    }
  }
}
