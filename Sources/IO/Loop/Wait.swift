/// Suspends a task until a callback fires on the event loop or the task is canceled.
///
/// Guarded by: the event loop's thread.
package final class Wait: @unchecked Sendable {
  private enum State {
    case idle
    case waiting(UnsafeContinuation<Void, Never>)
    case over
  }

  private var state = State.idle
  private var isCancelled = false

  /// Registers a callback through `begin` and suspends until it is called.
  ///
  /// - Parameter begin: receives the callback that ends the wait, and may call it immediately. Returns a closure that
  ///   unregisters the callback.
  /// - Returns: false if the task was canceled.
  package static func until(on loop: EventLoop, _ begin: (_ end: @escaping () -> Void) -> () -> Void) async -> Bool {
    let wait = Wait()
    let takeAway = begin { wait.end() }
    await withTaskCancellationHandler {
      await withUnsafeContinuation { wait.start($0) }
    } onCancel: {
      loop.execute {
        wait.isCancelled = true
        wait.end()
      }
    }
    takeAway()
    return !wait.isCancelled
  }

  private func start(_ continuation: UnsafeContinuation<Void, Never>) {
    if case .over = state { continuation.resume() } else { state = .waiting(continuation) }
  }

  private func end() {
    let before = state
    state = .over
    if case .waiting(let continuation) = before { continuation.resume() }
  }
}
