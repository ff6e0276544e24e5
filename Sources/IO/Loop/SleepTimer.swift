package import Clockwork

/// The timer for one cancellable sleep. It resumes the continuation exactly once: at the deadline or on cancellation,
/// whichever comes first.
///
/// Guarded by: the event loop's thread.
package final class SleepTimer: HeapTimer, @unchecked Sendable {
  private enum State {
    case idle
    case sleeping(UnsafeContinuation<Void, any Error>)
    case finished
  }

  private var state = State.idle

  package override init() {}

  package func start(_ continuation: UnsafeContinuation<Void, any Error>, until deadline: Instant, on loop: EventLoop) {
    if case .finished = state { return continuation.resume(throwing: CancellationError()) }
    state = .sleeping(continuation)
    loop.insert(self, at: deadline)
  }

  /// Makes the sleep throw `CancellationError`, even if `start` has not been called yet. Has no effect once the timer
  /// has fired.
  package func cancel(on loop: EventLoop) {
    let previous = state
    state = .finished
    guard case .sleeping(let continuation) = previous else { return }
    if isPending { loop.remove(self) }
    continuation.resume(throwing: CancellationError())
  }

  override func fire() {
    guard case .sleeping(let continuation) = state else { return }
    state = .finished
    continuation.resume()
  }
}
