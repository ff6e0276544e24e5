import Clockwork
import Glibc

/// Repeats a measurement that may block, on a thread of its own, and keeps the latest value. It never wakes a loop.
///
/// The thread ends within a period after the last owner has released the sampler.
package final class Sampler<Value: Sendable>: Sendable {
  private let sample = Lock<(value: Value, at: Instant)?>(nil)
  private let lifetime: Duration

  /// - Parameters:
  ///   - name: the thread's, 15 bytes at most. If no thread can be started, there is never a value.
  ///   - state: passed from each measurement to the next.
  package init<State: Sendable>(
    _ name: String, every period: Duration, state: State, _ measure: @escaping @Sendable (inout State) -> Value?
  ) {
    lifetime = period * 3
    _ = BlockingThread(name) { [weak self] in
      var state = state
      while self != nil {
        let value = measure(&state)
        self?.sample.withLock { $0 = value.map { ($0, MonotonicClock.now) } }
        usleep(useconds_t(period / .microseconds(1)))
      }
    }.start()
  }

  /// Nil once a measurement has hung for two periods, because an old value would pass for a current one.
  package var latest: Value? {
    sample.withLock { $0 }.flatMap { MonotonicClock.now - $0.at < lifetime ? $0.value : nil }
  }
}
