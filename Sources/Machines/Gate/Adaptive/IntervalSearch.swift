import Clockwork

/// Searches for the shortest interval between requests that a host accepts, by probing (trying a shorter interval).
/// Probes take larger steps while they succeed, and become smaller and rarer while they fail. Times are in seconds.
struct IntervalSearch: Sendable {
  private static let firstInterval = 0.125
  private static let smallestStep = 0.04
  private static let largestStep = 0.5
  private static let maxSuccessesPerProbe = 150
  /// How late a timer may send a request.
  private static let timerLateness = 0.003

  private(set) var interval: Double
  /// The last interval that the host accepted. A failed probe returns to it.
  private var accepted: Double?
  private var shortestAccepted = Double.infinity
  /// Requests that were sent before this say nothing about `interval`.
  private var changedAt: Instant
  /// The fraction by which the next probe shortens the interval.
  private var step = 0.2
  /// The number of successes required between two probes.
  private var successesPerProbe = 1
  private var successesSinceProbe = 0
  private var successesSinceRefusal = 0

  /// - Parameters:
  ///   - refused: a gap between requests that the host has refused.
  ///   - accepted: the shortest gap that it has accepted, or infinity.
  init(refused: Double, accepted: Double, at now: Instant) {
    interval = min(accepted, max(Self.firstInterval, 2 * refused))
    changedAt = now
  }

  var hasSucceeded: Bool { accepted != nil }
  /// Longer intervals have not stopped the refusals, so they have another cause.
  var hasFailed: Bool { interval > 2 * shortestAccepted }

  /// - Parameter gap: the time since the previous request, which was not refused.
  mutating func recordSuccess(gap: Double, sentAt: Instant, at now: Instant) {
    successesSinceRefusal += 1
    // A gap much longer than the interval does not test the interval.
    guard sentAt >= changedAt, gap <= 1.2 * interval + Self.timerLateness else { return }
    successesSinceProbe += 1
    // A successful probe is followed at once by a larger one. Otherwise the next probe waits for enough successes.
    if interval < accepted ?? .infinity {
      step = min(Self.largestStep, 1.5 * step)
    } else if successesSinceProbe < successesPerProbe {
      return
    }
    accepted = max(interval, gap)
    interval = interval * (1 - step)
    changedAt = now
    shortestAccepted = min(shortestAccepted, gap)
  }

  /// - Parameter gap: the time to the nearest request that was not refused.
  mutating func recordRefusal(gap: Double, sentAt: Instant, at now: Instant) {
    guard sentAt >= changedAt else { return }
    let successes = exchange(&successesSinceRefusal, with: 0)
    changedAt = now
    guard let accepted else { return interval = max(1.5 * interval, gap) }
    if interval < accepted {
      // The probe has failed, so the next is smaller and comes later.
      interval = accepted
      step = max(Self.smallestStep, step / 3)
      successesPerProbe = min(Self.maxSuccessesPerProbe, 3 * successesPerProbe)
      successesSinceProbe = 0
    } else if (1..<20).contains(successes) {
      // The host refuses an interval that it has accepted, so the interval grows. It stays after 20 or more successes,
      // because such rare refusals cost less than a longer interval. It also stays after none, because consecutive
      // refusals may be broken pages or an outage.
      interval *= 1 + Self.smallestStep
      self.accepted = interval
      successesPerProbe = max(1, successesPerProbe * 2 / 3)
    }
  }
}
