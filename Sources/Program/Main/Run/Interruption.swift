import Loop

/// Confines Ctrl-C to the waits of a job, so that it can still store and write its results afterwards.
///
/// Guarded by: the loop's thread, on which the command runs.
final class Interruption: @unchecked Sendable {
  private let loop: EventLoop
  private(set) var hasHappened = false
  private var cancelWait: (() -> Void)?

  init(on loop: EventLoop) { self.loop = loop }

  /// The caller's cancellation reaches only the parts of `body` that are `allowed`.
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
