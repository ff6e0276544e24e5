internal import Clockwork

/// Counts the tasks that have ended on a node, and measures the recent throughput in tasks per second.
struct LoadMeter {
  /// The number of one-second samples over which the rate is averaged.
  private static let window = 5

  /// The number of tasks that have succeeded.
  private(set) var done = 0
  private(set) var failed = 0
  /// The number of tasks that have ended since the last tick, including cancelled tasks.
  private var endedSinceTick = 0
  /// The rates of the most recent intervals between ticks, in tasks per second.
  private var recentRates: [Double] = []
  private var lastTick: Instant

  init(now: Instant) { lastTick = now }

  mutating func record(_ outcome: TaskOutcome) {
    endedSinceTick += 1
    switch outcome {
    case .ok: done += 1
    case .error: failed += 1
    case .cancelled: break
    }
  }

  /// Ends the current sampling interval. Call this once a second. A late call does not distort the rate, because the
  /// count is divided by the actual elapsed time.
  mutating func tick(_ now: Instant) {
    let elapsed = (now - lastTick).inSeconds
    guard elapsed > 0 else { return }
    recentRates.append(Double(endedSinceTick) / elapsed)
    if recentRates.count > Self.window { recentRates.removeFirst() }
    endedSinceTick = 0
    lastTick = now
  }

  var ratePerSecond: Double { recentRates.isEmpty ? 0 : recentRates.reduce(0, +) / Double(recentRates.count) }
}
