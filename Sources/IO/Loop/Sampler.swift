import Clockwork
import Glibc

/// Periodically takes a measurement that may block, on a dedicated thread, and keeps the latest value. It never wakes
/// an event loop.
///
/// The thread exits within one period after the sampler is deallocated.
package final class Sampler<Value: Sendable>: Sendable {
  private let sample = Lock<(value: Value, at: Instant)?>(nil)
  private let maxAge: Duration

  /// Starts the thread, which calls `measure` and then sleeps for `period`, repeatedly.
  ///
  /// - Parameters:
  ///   - name: the thread name, at most 15 bytes. If the thread cannot be started, `latest` is always nil.
  ///   - state: the initial value of the state that `measure` keeps between calls.
  package init<State: Sendable>(
    _ name: String, every period: Duration, state: State, _ measure: @escaping @Sendable (inout State) -> Value?
  ) {
    maxAge = period * 3
    _ = BlockingThread(name) { [weak self] in
      var state = state
      while self != nil {
        let value = measure(&state)
        self?.sample.withLock { $0 = value.map { ($0, MonotonicClock.now) } }
        usleep(useconds_t(period / .microseconds(1)))
      }
    }.start()
  }

  /// The most recent value, or nil if there is none or it is at least three periods old. A value gets that old if a
  /// measurement hangs, and must not be mistaken for a current one.
  package var latest: Value? {
    sample.withLock { $0 }.flatMap { MonotonicClock.now - $0.at < maxAge ? $0.value : nil }
  }
}
