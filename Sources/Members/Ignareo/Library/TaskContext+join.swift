internal import Loop

// MARK: Waiting for child tasks

/// Methods that wait for child tasks started with `spawn`.
///
/// None of these methods cancels a child task. A child keeps running until it finishes, until you call
/// `TaskHandle.cancel()`, or until its parent task returns or throws.
extension TaskContext {
  /// Waits for all the given tasks, and returns their values in the order of the handles.
  ///
  /// The handles are awaited in order, so a task's error is thrown only after all the tasks before it have succeeded.
  /// The remaining tasks are not cancelled. To handle each failure as soon as it happens, use `joinAsCompleted(_:)`.
  ///
  /// ```swift
  /// let handles = (1...3).map { page in
  ///   context.spawn { _ in try await session.get(url, query: [("page", "\(page)")]).text }
  /// }
  /// let pages = try await context.join(handles)
  /// context.log("fetched \(pages.count) pages")
  /// ```
  ///
  /// - Throws: The error of the first failed task in the order of the handles, or `CancellationError` if the calling
  ///   task is cancelled.
  public func join<Value: Sendable>(_ handles: [TaskHandle<Value>]) async throws -> [Value] {
    guard runner.loop.isPinned() else { return try await runner.bridge.run { try await join(handles) } }
    var values: [Value] = []
    values.reserveCapacity(handles.count)
    for handle in handles { values.append(try await handle.value) }
    return values
  }

  /// Waits for the first of the given tasks to finish, whether it succeeds or fails, like JavaScript's `Promise.race`.
  ///
  /// If several tasks have already finished, the one that comes first in `handles` is returned. The other tasks are not
  /// cancelled. Each call takes time proportional to the number of handles, so use `joinAsCompleted(_:)` to process
  /// many tasks one by one.
  ///
  /// ```swift
  /// let handles = [url, "https://mirror.example/"].map { source in
  ///   context.spawn { _ in try await session.get(source) }
  /// }
  /// let first = try await context.joinFirst(handles)
  /// let response = try first.value
  /// context.log("source \(first.index) responded first, with status \(response.status)")
  /// ```
  ///
  /// - Returns: The finished task. Its `value` returns the task's value or throws the task's error.
  /// - Throws: `CancellationError` if the calling task is cancelled, or a `TaskFailure` with the code `internal` if
  ///   `handles` is empty.
  public func joinFirst<Value: Sendable>(_ handles: [TaskHandle<Value>]) async throws -> EndedTask<Value> {
    guard runner.loop.isPinned() else { return try await runner.bridge.run { try await joinFirst(handles) } }
    if let index = handles.firstIndex(where: \.task.hasEnded) {
      try Task.checkCancellation()
      return EndedTask(index: index, handle: handles[index])
    }
    guard let first = try await PendingCompletions(handles, runner).next() else { throw Self.nothingToJoin }
    return first
  }

  /// Waits for the first of the given tasks to succeed, like JavaScript's `Promise.any`.
  ///
  /// Use this method to query several equivalent sources, such as mirrors. The other tasks are not cancelled.
  ///
  /// ```swift
  /// let handles = [url, "https://mirror.example/"].map { source in
  ///   context.spawn { _ in try await session.get(source).checked() }
  /// }
  /// let response = try await context.joinFirstSuccess(handles).value
  /// for handle in handles { handle.cancel() }
  /// context.log("using \(response.url)")
  /// ```
  ///
  /// - Returns: The task that succeeded first.
  /// - Throws: If no task succeeds, a `TaskFailure` with the code of the last failure. Its `isRetryable` and
  ///   `mayHaveTakenEffect` are each `true` if they are for any of the failures, and a cancelled task counts as
  ///   possibly having taken effect. `CancellationError` if the calling task or all the given tasks are cancelled. A
  ///   `TaskFailure` with the code `internal` if `handles` is empty.
  public func joinFirstSuccess<Value: Sendable>(_ handles: [TaskHandle<Value>]) async throws -> EndedTask<Value> {
    guard !handles.isEmpty else { throw Self.nothingToJoin }
    var failures = JoinedFailures()
    for try await ended in joinAsCompleted(handles) {
      do {
        _ = try ended.value
        return ended
      } catch { failures.record(error) }
    }
    throw failures.error
  }

  /// Returns an asynchronous sequence that yields each of the given tasks when it finishes, like Python's
  /// `as_completed`.
  ///
  /// Tasks that have already finished come first, in the order of the handles. A failed task does not end the sequence.
  /// A full iteration takes time proportional to the number of handles.
  ///
  /// ```swift
  /// let handles = (1...3).map { page in
  ///   context.spawn { _ in try await session.get(url, query: [("page", "\(page)")]).checked() }
  /// }
  /// for try await ended in context.joinAsCompleted(handles) {
  ///   switch ended.result {
  ///   case .success(let response): context.log("task \(ended.index) got \(response.body.count) bytes")
  ///   case .failure(let error): context.log("task \(ended.index) failed: \(error)")
  ///   }
  /// }
  /// ```
  ///
  /// The iterator releases each task after yielding it. A task's value is freed once nothing else, such as your array
  /// of handles, refers to the task.
  public func joinAsCompleted<Value: Sendable>(_ handles: [TaskHandle<Value>]) -> EndedTasks<Value> {
    EndedTasks(handles: handles, runner: runner)
  }

  private static var nothingToJoin: TaskFailure {
    TaskFailure(.internal, "there is no task to wait for: the list of handles is empty", isRetryable: false)
  }
}

/// Combines the errors of several tasks into the one error that `joinFirstSuccess` throws if none succeeds.
private struct JoinedFailures {
  /// The number of tasks that have failed or were cancelled.
  private var count = 0
  private var cancelledCount = 0
  private var lastFailure: TaskFailure?
  private var isRetryable = false
  private var mayHaveTakenEffect = false

  mutating func record(_ error: any Error) {
    count += 1
    if error is CancellationError {
      cancelledCount += 1
      mayHaveTakenEffect = true
      return
    }
    let failure = TaskFailure(from: error)
    lastFailure = failure
    isRetryable = isRetryable || failure.isRetryable
    mayHaveTakenEffect = mayHaveTakenEffect || failure.mayHaveTakenEffect
  }

  var error: any Error {
    guard let lastFailure else { return CancellationError() }
    guard count > 1 else { return lastFailure }
    let others = cancelledCount == 0 ? "" : "\(cancelledCount) of them were cancelled; "
    return TaskFailure(
      lastFailure.code, "none of \(count) tasks succeeded: \(others)the last failure was \(lastFailure.message)",
      isRetryable: isRetryable, mayHaveTakenEffect: mayHaveTakenEffect)
  }
}
