package import Clockwork

/// The ticks of a schedule.
package enum Timing: Sendable {
  /// The multiples of this many seconds, counted from the epoch.
  case interval(Int64)
  /// A nil zone is UTC.
  case cron(CronExpression, ZoneInfo?)

  /// In seconds, up to a year.
  package static let intervalRange = 60...366 * 86_400

  package func tick(after time: Timestamp) -> Tick { tick(after: time.seconds) }

  /// The latest tick that is later than `start`, and not later than `end`.
  package func latestTick(after start: Timestamp, through end: Timestamp) -> Tick? {
    var latest = tick(after: start)
    guard latest.time <= end else { return nil }
    // Bisects, because a day can have 1,440 ticks. No tick is later than `high` and not later than `end`.
    var high = end.seconds
    while latest.time.seconds < high {
      let middle = (latest.time.seconds + high) / 2
      if case let next = tick(after: middle), next.time <= end { latest = next } else { high = middle }
    }
    return latest
  }

  private func tick(after seconds: Int64) -> Tick {
    switch self {
    case .interval(let length): Tick(seconds: (seconds / length + 1) * length)
    case .cron(let expression, nil): Tick(seconds: expression.firstMatch(from: seconds + 1))
    case .cron(let expression, let zone?): Self.firstTick(of: expression, in: zone, from: seconds + 1)
    }
  }

  /// Searches one period of the zone after another, because local time is continuous only within a period.
  private static func firstTick(of expression: CronExpression, in zone: ZoneInfo, from first: Int64) -> Tick {
    var from = first
    while true {
      let period = zone.period(at: from)
      let localStart = period.start + period.offset
      // What the clocks would have shown at the period's start, had they not been changed.
      let unchanged = period.start + zone.offset(before: period)
      if from == period.start, let local = expression.lastMatch(from: unchanged, through: localStart) {
        // The times that the change omitted are one tick, together with the time that ends the gap.
        return Tick(seconds: from, local: local, in: zone.name, isRepeat: false)
      }
      let now = from + period.offset
      let local = expression.firstMatch(from: expression.isHourly ? now : max(now, unchanged))
      if local - period.offset < period.end {
        return Tick(seconds: local - period.offset, local: local, in: zone.name, isRepeat: local < unchanged)
      }
      from = period.end
    }
  }
}
