internal import Loop

/// Runs the library's asynchronous calls on an event loop, for callers that are not pinned to it: an unstructured
/// task, an actor, or a task of another loop.
final class LoopBridge: Sendable {
  private struct State {
    /// Cancels each call that has not returned, by the call's number.
    var cancellations: [Int: @Sendable () -> Void] = [:]
    var callCount = 0
    var isClosed = false
  }

  private let loop: EventLoop
  private let state = Lock(State())

  init(to loop: EventLoop) { self.loop = loop }

  /// Runs `body` on the loop, and forwards the caller's cancellation to it. A cancelled caller starts nothing.
  @inline(never)
  func run<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
    try Task.checkCancellation()
    // The task is enqueued under the lock, so the loop has received it before `close` lets the loop stop.
    let (number, task) = try state.withLock { state in
      guard !state.isClosed else {
        throw TaskFailure(.rejected, "the node of this session or task has stopped", isRetryable: false)
      }
      let task = loop.spawn(body)
      state.callCount += 1
      state.cancellations[state.callCount] = { task.cancel() }
      return (state.callCount, task)
    }
    defer { _ = state.withLock { $0.cancellations.removeValue(forKey: number) } }
    return try await task.join().get()
  }

  /// Cancels the unfinished calls and refuses later ones, because a loop that has stopped would never complete them.
  func close() {
    let cancellations = state.withLock { state in
      state.isClosed = true
      return exchange(&state.cancellations, with: [:])
    }
    for cancel in cancellations.values { cancel() }
  }
}
