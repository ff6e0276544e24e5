import Clockwork

/// Lowers the concurrency or the request rate when a host responds with overload errors, such as 429 or 503, and raises
/// it again later.
///
/// A bound drops to the load that the host was seen to accept, stays near that for a while, and then rises ever faster,
/// like the window of CUBIC (RFC 9438). A rise above the accepted load is called a probe, because it tests whether the
/// host can take more. A refusal is a request that gets an overload error.
struct OverloadLimit: Sendable {
  enum Signal {
    /// The host asks for fewer requests, usually because it limits their rate.
    case tooFast
    /// The host has too many requests in progress.
    case tooMany
  }

  /// The number of successes between two probes. A failed probe costs about three errors, so 1% of requests fail.
  private static let probeInterval = 300.0
  /// The maximum time between two probes. At low rates, `probeInterval` successes would take too long.
  private static let probeSeconds = 180.0
  /// In requests per second, like all rates in this file.
  private static let minimumRate = 0.2
  /// A host that refuses everything must not make its tasks last for days.
  private static let minimumRateWithoutSuccess = 1.0
  /// A longer gap between responses is idle time.
  private static let longestGapSeconds = 6.0

  /// Distinguishes overload from the host's normal background errors.
  private var detector = OverloadDetector()
  /// The concurrency that the host accepted before the last errors. It is 0 if the host refused every request.
  private var acceptedConcurrency: Int?
  /// The rate that the host accepted before the last errors. Nil if no such bound applies.
  private var acceptedRate: Double?
  /// A temporary rate while refusals continue. It halves with each refusal, and is removed when a request succeeds.
  private var backoffRate: Double?
  /// The position on the curve along which the bounds rise. It is 0 at a decrease, and 1 when the bounds reach the load
  /// that the host accepted. Above 3, the bounds are removed.
  private var progress = 0.0
  /// When a bound was last lowered. Requests that were admitted (given a slot) earlier do not test the new bound.
  private var decreasedAt: Instant?
  /// Whether a request has succeeded that was admitted after the last decrease.
  private var hasRecovered = true
  /// Whether recent errors continued down to a concurrency of one. Further errors then lower the rate instead.
  private var hasCollapsed = false
  /// Decides whether the host's 429 responses limit the rate or the concurrency.
  private var refusals = RefusalClassifier()
  /// Whether the host's 429 responses come from a rate limiter.
  private var limitsRate = false
  /// The successes and the time since errors last began. A cycle runs from one run of errors to the next. The host's
  /// rate limiter is exhausted at both ends, so successes divided by seconds is the limiter's rate.
  private var cycle = (successes: 0.0, seconds: 0.0)
  /// Successes per second in the last cycle.
  private var goodput = 0.0
  /// The successes on which `goodput` is based.
  private var goodputSamples = 0.0
  private var lastOutcomeAt: Instant?

  /// The cubic curve that the bounds follow.
  private var rise: Double { progress * progress * progress }

  /// The accepted concurrency, plus a tenth of it (at least 1) for each unit of `rise`.
  var concurrency: Int? { acceptedConcurrency.map { max(1, $0) + Int(max(1, Double($0) / 10) * rise) } }
  /// Starts at 90% of the accepted rate, and reaches that rate when `rise` is 1.
  var ratePerSecond: Double? { backoffRate ?? acceptedRate.map { $0 * (0.9 + 0.1 * rise) } }

  /// Records a successful request, which raises the bounds along the curve.
  mutating func recordSuccess(inFlight: Int, admittedAt: Instant, at now: Instant) {
    refusals.recordSuccess(inFlight: inFlight)
    let elapsed = advance(to: now)
    cycle.successes += 1
    detector.recordSuccess()
    guard let decreasedAt, admittedAt >= decreasedAt else { return }
    hasRecovered = true
    backoffRate = nil
    if acceptedConcurrency == 0 {
      acceptedConcurrency = nil
      hasCollapsed = true
    }
    // A rate that was measured from a few responses may be far too low, so it is probed sooner. That applies only to a
    // host that responds with 429, because other probes cost too many errors.
    let successesPerProbe = limitsRate ? min(Self.probeInterval, 20 + 4 * goodputSamples) : Self.probeInterval
    // The successes until the next probe: at least four times the concurrency, and two seconds' worth of the rate.
    let interval = max(successesPerProbe, 4 * Double(acceptedConcurrency ?? 0), 2 * (acceptedRate ?? 0))
    progress += max(1 / interval, acceptedRate == nil ? 0 : elapsed / Self.probeSeconds)
    if progress > 3 { removeBounds() }
  }

  /// Records an overload error, and lowers a bound unless the error is background noise. Returns true if the host
  /// refused every request in flight, so that the caller should grow the concurrency from its initial value again.
  mutating func recordError(_ signal: Signal, inFlight: Int, admittedAt: Instant, at now: Instant) -> Bool {
    _ = advance(to: now)
    guard detector.recordError(isExplicit: signal == .tooFast, inFlight: inFlight) else { return false }
    // An error is current if its request was admitted under the present bounds. An onset is the first such error since
    // the host recovered.
    let isCurrent = decreasedAt.map { admittedAt >= $0 } ?? true
    let isOnset = hasRecovered && isCurrent
    if signal == .tooFast, !limitsRate,
      refusals.revealsRateLimit(inFlight: inFlight, bound: acceptedConcurrency, isOnset: isOnset)
    {
      acceptedConcurrency = nil
      limitsRate = true
    }
    if isOnset {
      // The last decrease has helped if the host then stayed free of errors for most of the way to the next probe.
      if detector.reclassify(decreaseHelped: decreasedAt == nil || progress > 0.6) {
        removeBounds()
        return false
      }
      goodput = cycle.successes / max(cycle.seconds, 0.01)
      goodputSamples = cycle.successes
      acceptedConcurrency = concurrency
      cycle = (0, 0)
      progress = 0
      hasRecovered = false
      decreasedAt = now
    }
    // Lower the rate instead of the concurrency if the 429s come from a rate limiter, or after a collapse (errors down
    // to a concurrency of one). One collapse may be a restart or a run of broken URLs, but further errors soon after it
    // suggest a rate limiter that responds with 503.
    if signal == .tooFast && limitsRate || hasCollapsed {
      if isCurrent || ratePerSecond == nil { decreaseRate(isOnset: isOnset, isExplicit: signal == .tooFast, at: now) }
      return false
    }
    // Each refused request removes one slot, which leaves as many slots as the host accepted requests.
    acceptedConcurrency = max(0, min(acceptedConcurrency ?? .max, inFlight) - 1)
    decreasedAt = now
    return acceptedConcurrency == 0
  }

  /// Lowers the rate to the measured `goodput` at the first error since the host recovered (`isOnset`), and halves it
  /// at later errors. `isExplicit` means that the signal was `tooFast`.
  private mutating func decreaseRate(isOnset: Bool, isExplicit: Bool, at now: Instant) {
    decreasedAt = now
    let isRefusingAll = goodput == 0 || cycle.seconds > Self.probeSeconds
    let minimum = isRefusingAll || !isExplicit ? Self.minimumRateWithoutSuccess : Self.minimumRate
    if !isOnset, let rate = ratePerSecond {
      backoffRate = max(minimum, rate / 2)
    } else if goodput == 0 {
      backoffRate = minimum
    } else {
      acceptedRate = max(minimum, goodput)
    }
  }

  private mutating func removeBounds() {
    acceptedConcurrency = nil
    acceptedRate = nil
    decreasedAt = nil
    hasCollapsed = false
    progress = 0
  }

  /// Adds the time since the last outcome to the cycle, and returns it in seconds.
  private mutating func advance(to now: Instant) -> Double {
    let elapsed = min(max(0, (now - (lastOutcomeAt ?? now)).inSeconds), Self.longestGapSeconds)
    lastOutcomeAt = now
    cycle.seconds += elapsed
    return elapsed
  }
}
