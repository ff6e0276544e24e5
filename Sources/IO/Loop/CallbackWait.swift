/// Suspends a task until a callback fires on the event loop or the task is canceled.
///
/// Guarded by: the event loop's thread.
package final class CallbackWait: @unchecked Sendable {
  private enum State {
    case idle
    case waiting(UnsafeContinuation<Void, Never>)
    case finished
  }

  private var state = State.idle
  private var isCancelled = false

  /// Registers a callback through `register` and suspends until it is called.
  ///
  /// - Parameter register: receives the callback that ends the wait, and may call it immediately. Returns a closure
  ///   that unregisters the callback.
  /// - Returns: false if the task was canceled.
  package static func until(on loop: EventLoop, _ register: (_ end: @escaping () -> Void) -> () -> Void) async -> Bool {
    let wait = CallbackWait()
    let unregister = register { wait.end() }
    await withTaskCancellationHandler {
      await withUnsafeContinuation { wait.start($0) }
    } onCancel: {
      loop.execute {
        wait.isCancelled = true
        wait.end()
      }
    }
    unregister()
    return !wait.isCancelled
  }

  private func start(_ continuation: UnsafeContinuation<Void, Never>) {
    if case .finished = state { continuation.resume() } else { state = .waiting(continuation) }
  }

  private func end() {
    let previous = state
    state = .finished
    if case .waiting(let continuation) = previous { continuation.resume() }
  }
}
