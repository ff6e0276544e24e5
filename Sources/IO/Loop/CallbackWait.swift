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

  /// Calls `register` with a callback, and suspends until that callback is called or the task is canceled. Must be
  /// called on `loop`.
  ///
  /// - Parameter register: installs the callback, and may call it immediately. It returns a closure that uninstalls the
  ///   callback; that closure runs when the wait ends.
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
