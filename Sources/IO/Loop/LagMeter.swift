import Clockwork

/// Measures event loop lag: the duration of the longest iteration in the current and the previous one-second window.
struct LagMeter {
  private static let window: Duration = .seconds(1)
  private var windowStart = Instant.zero
  private var currentPeak: Duration = .zero
  private var previousPeak: Duration = .zero

  mutating func recordIteration(_ start: Instant, _ end: Instant) {
    advanceWindow(to: end)
    let duration = end - start
    if duration > currentPeak { currentPeak = duration }
  }

  mutating func peak(at now: Instant) -> Duration {
    advanceWindow(to: now)
    return max(currentPeak, previousPeak)
  }

  private mutating func advanceWindow(to now: Instant) {
    let age = now - windowStart
    guard age >= Self.window else { return }
    previousPeak = age < Self.window * 2 ? currentPeak : .zero
    currentPeak = .zero
    windowStart = now
  }
}
