internal import Clockwork

/// Limits the number of log lines per second. Excess lines are counted, so that a summary can be logged instead.
struct LogRateLimiter {
  private static let window = Duration.seconds(1)

  private let maxLines: Int
  private var windowStart = Instant.zero
  private var linesInWindow = 0
  private(set) var droppedCount = 0

  init(linesPerSecond lines: Int) { self.maxLines = lines }

  enum Verdict: Equatable {
    /// Log the line.
    case allow
    /// Drop the line. For the first dropped line since the last summary, `summaryDue` is the time to log the next
    /// summary.
    case drop(summaryDue: Instant?)
  }

  mutating func recordLine(at now: Instant) -> Verdict {
    if now - windowStart >= Self.window {
      windowStart = now
      linesInWindow = 0
    }
    if linesInWindow < maxLines {
      linesInWindow += 1
      return .allow
    }
    droppedCount += 1
    return .drop(summaryDue: droppedCount == 1 ? windowStart + Self.window : nil)
  }

  /// Returns the number of lines dropped since the last summary, and resets the count.
  mutating func takeDroppedCount() -> Int {
    defer { droppedCount = 0 }
    return droppedCount
  }
}
