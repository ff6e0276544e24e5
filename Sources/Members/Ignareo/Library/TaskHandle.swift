internal import Loop

/// A handle for awaiting or cancelling a child task that `TaskContext.spawn(_:)` has started.
///
/// You can use a handle from any thread. Discarding the handle does not cancel the task.
///
/// ```swift
/// let download = context.spawn { _ in try await session.get(url).checked() }
/// let heartbeat = context.spawn { context in
///   while !Task.isCancelled {
///     try await context.sleep(.seconds(5))
///     context.log("still downloading")
///   }
/// }
/// let response = try await download.value
/// heartbeat.cancel()
/// context.log("received \(response.body.count) bytes")
/// ```
public struct TaskHandle<Value: Sendable>: Sendable {
  let task: SpawnedTask<Value>

  init(_ task: SpawnedTask<Value>) { self.task = task }

  /// The value that the task returns. Accessing this property waits for the task to finish.
  ///
  /// You can await the value more than once, and from several tasks. Cancelling a waiting task ends only its wait, and
  /// does not by itself cancel the awaited task.
  ///
  /// - Throws: The error that the task threw, or `CancellationError` if the calling task is cancelled while it waits.
  public var value: Value {
    get async throws {
      if task.hasEnded { return try task.result() }
      guard task.runner.loop.isPinned() else {
        return try await task.runner.bridge.run { try await task.waitForValue() }
      }
      return try await task.waitForValue()
    }
  }

  /// Cancels the task and its child tasks, without waiting for them to finish.
  ///
  /// Cancellation is cooperative: the task's sleeps and HTTP requests throw `CancellationError`, and `value` rethrows
  /// that error unless the task handles it. Cancelling a finished task has no effect. You can call this method from any
  /// thread.
  public func cancel() {
    let loop = task.runner.loop
    if loop.isCurrent { task.cancel(.requested) } else { loop.execute { [task] in task.cancel(.requested) } }
  }
}

extension TaskHandle: Hashable {
  /// Returns whether two handles refer to the same task.
  public static func == (left: Self, right: Self) -> Bool { left.task === right.task }
  /// Hashes the identity of the task that this handle refers to.
  public func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(task)) }
}
