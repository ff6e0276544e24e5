import Clockwork

/// Raises concurrency at a host whose responses take so long that doubling it once per round trip would take minutes.
///
/// Before the first responses, it adds a few requests on trial. Afterward it looks for responses that overtake earlier
/// requests, which show that the host serves requests in parallel instead of queuing them. In both phases, it allows
/// only as many requests as the host should be able to finish within their timeout.
struct SlowHostRamp: Sendable {
  /// A host counts as slow from this latency on.
  static let slowLatency = Duration.seconds(2)
  /// How long after the last request `trialConcurrency` rises, while the first responses are still outstanding.
  private static let silenceStep = Duration.seconds(1)
  private static let maxTrialConcurrency = 20.0
  /// Without evidence, the host is assumed to serve one request at a time, and to take this long.
  private static let assumedSeconds = 30.0
  private static let responsesPerEstimate = 4

  /// The concurrency to try while there are too few responses to judge by.
  private(set) var trialConcurrency = 0
  /// When the last request was sent, while the host has sent too few responses to judge by.
  private var silentSince: Instant?
  private var timeoutSeconds = 0.0
  private var responses = 0
  /// The moving average of the time between responses, in seconds.
  private var responseGap = 0.0
  private var lastResponseAt: Instant?
  /// The highest latency among the first responses. A much higher latency may be caused by load.
  private var earlyLatency = slowLatency
  private var isStopped = false

  var nextIncrease: Instant? {
    guard let silentSince, max(trialConcurrency, Int(LatencyWindow.initialSize)) < trialLimit else { return nil }
    return silentSince + Self.silenceStep
  }

  /// How many requests a host that serves one at a time could finish within the timeout.
  private var trialLimit: Int { Int(min(Self.maxTrialConcurrency, timeoutSeconds / Self.assumedSeconds)) }

  mutating func didSend(timeoutSeconds: Double, at now: Instant) {
    guard !isStopped else { return }
    self.timeoutSeconds = timeoutSeconds
    lastResponseAt = lastResponseAt ?? now
    if responses < Self.responsesPerEstimate { silentSince = now }
  }

  /// Raises `trialConcurrency` to two more than the requests in flight, if an increase is due.
  mutating func advance(inFlight: Int, to now: Instant) {
    guard let due = nextIncrease, due <= now else { return }
    trialConcurrency = min(trialLimit, max(trialConcurrency, inFlight + 2))
    silentSince = nil
  }

  /// - Parameter overtaken: how many earlier requests are still in flight.
  /// - Returns: the concurrency that this response justifies.
  mutating func recordSuccess(latency: Duration, overtaken: Int, at now: Instant) -> Double {
    guard !isStopped, let last = exchange(&lastResponseAt, with: now) else { return 0 }
    responses += 1
    responseGap += ((now - last).inSeconds - responseGap) / Double(min(responses, Self.responsesPerEstimate))
    if responses <= Self.responsesPerEstimate { earlyLatency = max(earlyLatency, latency) }
    guard latency >= Self.slowLatency, latency <= earlyLatency * 5 / 4 else { return 0 }
    // Allows four times the observed parallelism, but no more than the host finishes in half the timeout.
    return min(4 * Double(overtaken), timeoutSeconds / 2 / max(responseGap, 1e-3))
  }

  /// Call at the first sign of overload.
  mutating func stop() {
    isStopped = true
    trialConcurrency = 0
    silentSince = nil
  }
}
