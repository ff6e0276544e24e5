import Clockwork
import Glibc

/// Periodically takes a measurement that may block, on a dedicated thread, and keeps the latest value. Callers poll
/// `latest`, so the thread never has to wake an event loop.
///
/// After the sampler is deallocated, the thread finishes its current measurement and sleep, and then exits.
package final class Sampler<Value: Sendable>: Sendable {
  private let sample = Lock<(value: Value, at: Instant)?>(nil)
  private let maxAge: Duration

  /// Starts the thread, which calls `measure` and then sleeps for `period`, repeatedly. If the thread cannot be
  /// started, `latest` is always nil.
  ///
  /// - Parameters:
  ///   - name: the thread name, at most 15 bytes.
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

  /// The result of the most recent measurement. It is nil if no measurement has finished, if the most recent one
  /// returned nil, or if the result is at least three periods old. The age limit keeps a stale value from being
  /// reported as current while a measurement hangs.
  package var latest: Value? {
    sample.withLock { $0 }.flatMap { MonotonicClock.now - $0.at < maxAge ? $0.value : nil }
  }
}
