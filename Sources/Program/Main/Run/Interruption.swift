import Loop

/// Restricts Ctrl-C to the points where a job is waiting, so that an interrupted job can still store and write its
/// results. The whole job runs inside `deferred`, and each interruptible wait inside `allowed`.
///
/// Guarded by: the loop's thread, on which the command runs.
final class Interruption: @unchecked Sendable {
  private let loop: EventLoop
  private(set) var hasHappened = false
  private var cancelWait: (() -> Void)?

  init(on loop: EventLoop) { self.loop = loop }

  /// Runs `body`. Canceling the calling task cancels only the parts of `body` that are wrapped in `allowed`.
  func deferred<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
    let task = loop.spawn { try await body() }
    return try await withTaskCancellationHandler {
      try await task.value
    } onCancel: {
      loop.execute { [self] in trigger() }
    }
  }

  func trigger() {
    hasHappened = true
    cancelWait?()
  }

  /// Runs `body` as an interruptible wait. Throws an "interrupted" failure if `body` fails after an interruption.
  func allowed<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
    let task = loop.spawn { try await body() }
    if hasHappened { task.cancel() }
    cancelWait = { task.cancel() }
    defer { cancelWait = nil }
    do { return try await task.value } catch {
      throw hasHappened ? Failure("interrupted", status: .interrupted) : error
    }
  }
}
