internal import Clockwork

/// Limits the number of log lines per second. Excess lines are counted, so that a summary can be logged instead.
struct LineAllowance {
  private static let window = Duration.seconds(1)

  private let lines: Int
  private var windowStart = Instant.zero
  private var taken = 0
  private(set) var leftOut = 0

  init(linesASecond lines: Int) { self.lines = lines }

  enum Verdict: Equatable {
    /// Log the line.
    case line
    /// Drop the line. For the first dropped line since the last summary, `sumDue` is the time to log the next summary.
    case leftOut(sumDue: Instant?)
  }

  mutating func take(at now: Instant) -> Verdict {
    if now - windowStart >= Self.window { (windowStart, taken) = (now, 0) }
    if taken < lines {
      taken += 1
      return .line
    }
    leftOut += 1
    return .leftOut(sumDue: leftOut == 1 ? windowStart + Self.window : nil)
  }

  /// Returns the number of lines dropped since the last summary, and resets the count.
  mutating func takeSum() -> Int {
    defer { leftOut = 0 }
    return leftOut
  }
}
