import Clockwork

/// Measures results per second over the last five to ten seconds.
struct RateMeter {
  private static let window: Duration = .seconds(5)

  private var windowStart: Instant
  private var inWindow = 0
  /// The count and the duration of the previous window.
  private var previous: (count: Int, length: Duration)?

  init(since: Instant) { windowStart = since }

  mutating func count(_ number: Int, at now: Instant) {
    advanceWindow(at: now)
    inWindow += number
  }

  /// Results per second, or zero if there were none recently.
  mutating func rate(at now: Instant) -> Double {
    advanceWindow(at: now)
    let length = (now - windowStart) + (previous?.length ?? .zero)
    let number = inWindow + (previous?.count ?? 0)
    return number == 0 ? 0 : Double(number) / max(length.inSeconds, 0.001)
  }

  private mutating func advanceWindow(at now: Instant) {
    let age = now - windowStart
    guard age >= Self.window else { return }
    previous = (inWindow, age)
    windowStart = now
    inWindow = 0
  }
}
