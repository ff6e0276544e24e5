/// A child task that has finished, as returned by `TaskContext.joinFirst(_:)`, `TaskContext.joinFirstSuccess(_:)` and
/// `TaskContext.joinAsCompleted(_:)`.
///
/// The outcome is already known, so reading it never suspends. You can use an `EndedTask` from any thread.
public struct EndedTask<Value: Sendable>: Sendable {
  /// The index of the task's handle in the array that was passed to the join method.
  public let index: Int
  /// The handle of the task.
  public let handle: TaskHandle<Value>

  init(index: Int, handle: TaskHandle<Value>) {
    self.index = index
    self.handle = handle
  }

  /// The value that the task returned.
  ///
  /// - Throws: The error that the task threw, which is typically `CancellationError` if the task was cancelled.
  public var value: Value { get throws { try handle.task.result() } }

  /// The value that the task returned or the error that it threw, as a `Result`.
  public var result: Result<Value, any Error> { Result { try value } }
}
