package import Clockwork
package import Messages

/// Finds the load that one host can take. Latency, overload errors, announced quotas and outages each impose a bound,
/// and the lowest applies.
///
/// The bounds change only in `updateSharedState`, `didSend` and `observe`.
package struct AdaptiveLimit: Sendable {
  /// Records the conditions under which a request was sent. `didSend` returns it, and the caller passes it to
  /// `observe`.
  package struct Ticket: Sendable {
    /// The request's number among those that this node has sent to the host, counting from 1.
    let sequence: Int
    /// The requests in flight on all nodes, including this request.
    let inFlight: Int
    /// The part of `inFlight` that is certain. Other nodes report late that their requests have ended.
    let localInFlight: Int
    let sentAt: Instant
  }

  /// How long the state of an idle host is kept. This is longer than the longest retry backoff.
  private static let retention = Duration.seconds(60)

  /// The user's limit, which the adaptive bounds never exceed.
  package var ceiling: TaskLimit
  /// Bounds the concurrency by latency.
  private var window = LatencyWindow()
  /// Bounds the concurrency and the rate after overload errors.
  private var overload = OverloadLimit()
  /// Raises the concurrency faster at a host with slow responses.
  private var ramp = SlowHostRamp()
  /// Keeps requests apart for a host that allows no bursts.
  private var spacing = SpacingLimit()
  /// Delays requests while a quota from the host's rate-limit headers is used up.
  private var quotas = QuotaBudget()
  /// Detects outages, during which only single requests test whether the host is back.
  private var breaker = CircuitBreaker()
  private var traffic = Traffic()
  /// The latest request that succeeded and is safe to repeat, to test whether the host is up.
  private var lastHealthCheck: HealthCheck?
  /// Whether this node held the host's lease at the last `updateSharedState`.
  private var hasLease = true
  /// When a request to the host last ended.
  private var lastOutcomeAt = Instant.zero

  package init(ceiling: TaskLimit) { self.ceiling = ceiling }

  /// How many requests may be in flight. While a slow host has sent too few responses to judge by, `ramp` may try a
  /// concurrency above the learned bounds, but not above the user's limit or the bound of `spacing`.
  @inline(__always)
  package var concurrency: Int {
    let learned = breaker.concurrency ?? min(window.size, overload.concurrency ?? .max)
    return min(ceiling.concurrency ?? .max, spacing.concurrency, max(learned, ramp.trialConcurrency))
  }

  /// The next time at which `concurrency` rises without any new event.
  var nextIncrease: Instant? { ramp.nextIncrease }

  @inline(__always)
  package var ratePerSecond: Double? {
    guard breaker.isClosed, let rate = overload.ratePerSecond else { return ceiling.ratePerSecond }
    return min(rate, ceiling.ratePerSecond ?? rate)
  }

  /// The earliest time for the next request. It can move in either direction.
  package var notBefore: Instant { max(breaker.nextProbe ?? .zero, quotas.notBefore(traffic), spacing.notBefore) }
  /// When the host's announced quotas allow the next request.
  var quotaAvailableAt: Instant { quotas.notBefore(traffic) }
  package var isDown: Bool { breaker.nextProbe != nil }
  /// How long this state must be kept after the host becomes idle, because retries of its tasks may still arrive.
  package var retainUntil: Instant { max(lastOutcomeAt, notBefore) + Self.retention }

  /// Whether requests are spaced in time, which only one node at a time can do.
  var isPacing: Bool { overload.ratePerSecond != nil || !quotas.isEmpty || isDown || spacing.isPacing }

  /// Returns a health check (a request that has worked before) if one is needed to decide whether the host is down or
  /// only `url` is broken.
  func healthCheck(after url: UInt64) -> HealthCheck? { breaker.needsHealthCheck(after: url) ? lastHealthCheck : nil }

  /// Updates whether this node holds the host's lease (the right to use its limit, which one node has at a time), and
  /// the load that other nodes put on the host. Each node learns the limit by itself, and would underestimate the host
  /// if it ignored that load.
  ///
  /// - Parameter elsewhere: requests in flight on other nodes.
  mutating func updateSharedState(hasLease: Bool, elsewhere: Int, at now: Instant) {
    traffic.elsewhere = elsewhere
    if hasLease, !self.hasLease { quotas.distrustBalances(traffic, at: now) }
    self.hasLease = hasLease
    ramp.advance(inFlight: traffic.inFlight, to: now)
    // The gaps to other nodes' requests are unknown.
    if elsewhere > 0 { spacing.ruleOut() }
  }

  /// Records that a request was sent, and returns the ticket to pass to `observe`.
  package mutating func didSend(timeoutSeconds: Double = 0, at now: Instant) -> Ticket {
    traffic.sent += 1
    traffic.inFlight += 1
    quotas.didSend(traffic, at: now)
    ramp.didSend(timeoutSeconds: timeoutSeconds, at: now)
    spacing.didSend(sequence: traffic.sent, at: now)
    return Ticket(sequence: traffic.sent, inFlight: traffic.load, localInFlight: traffic.inFlight, sentAt: now)
  }

  /// Adjusts the bounds to a request's outcome. Call it once for every request that was admitted (given a concurrency
  /// slot).
  ///
  /// - Parameters:
  ///   - ticket: nil if the request was never sent.
  ///   - url: identifies the URL or the task, and is the same in all its attempts.
  /// - Returns: whether the outcome is a failure that is attributed to an outage, and so does not use up one of the
  ///   task's attempts.
  package mutating func observe(
    _ outcome: HostOutcome, ticket: Ticket?, url: UInt64, admittedAt: Instant, at now: Instant
  ) -> Bool {
    if ticket != nil { traffic.inFlight = max(0, traffic.inFlight - 1) }
    lastOutcomeAt = now
    let ticket =
      ticket ?? Ticket(sequence: traffic.sent, inFlight: traffic.load + 1, localInFlight: 1, sentAt: admittedAt)
    switch outcome {
    case .abandoned: return false
    case .connectionFailed, .timedOut:
      if breaker.blamesHost(for: url) { slowDown(.tooMany, ticket, admittedAt: admittedAt, at: now) }
      return recordFailure(url, ticket, isSilent: true, at: now)
    case .response(let status, let latency, let announced, let check):
      quotas.update(announced, sequence: ticket.sequence, traffic, at: now)
      // Whether the host has refused the request only because it came too soon after another one.
      let isTooSoon = (status == 429 || status == 503) && quotas.isEmpty && spacingExplains(ticket, at: now)
      if (502...504).contains(status) {
        if !isTooSoon, breaker.blamesHost(for: url) { slowDown(.tooMany, ticket, admittedAt: admittedAt, at: now) }
        return recordFailure(url, ticket, isSilent: false, at: now)
      }
      // After an outage, or at the host's first response, the bounds are learned from scratch.
      if breaker.recordResponse(sentAt: ticket.sentAt, isHealthCheck: url == HealthCheck.identity) {
        window = LatencyWindow()
        overload = OverloadLimit()
      }
      switch status {
      // `spacing` or `quotas` already delays the next request.
      case 429 where isTooSoon || quotas.notBefore(traffic) > now: break
      case 429: slowDown(.tooFast, ticket, admittedAt: admittedAt, at: now)
      case 500, 508, 520...524, 529: slowDown(.tooMany, ticket, admittedAt: admittedAt, at: now)
      case _ where url == HealthCheck.identity: break  // A health check's success does not show that the load is right.
      default:
        if let check { self.lastHealthCheck = check }
        overload.recordSuccess(inFlight: ticket.localInFlight, admittedAt: admittedAt, at: now)
        spacing.recordSuccess(ticket, at: now)
        recordLatency(latency, ticket, at: now)
      }
      return false
    }
  }

  /// Records a 429 or 503, and returns whether too short a gap between requests explains it.
  private mutating func spacingExplains(_ refused: Ticket, at now: Instant) -> Bool {
    let wasPacing = spacing.isPacing
    // While requests were spaced, the latency window grew without being tested, so it restarts when the spacing ends.
    defer { if wasPacing, !spacing.isPacing { window.restart() } }
    return spacing.recordRefusal(refused, at: now)
  }

  /// Passes a successful response's latency to `window`, and lets `ramp` enlarge the window.
  private mutating func recordLatency(_ latency: Duration, _ ticket: Ticket, at now: Instant) {
    window.record(latency, inFlight: ticket.inFlight, sequence: ticket.sequence)
    if window.isCongested { ramp.stop() }
    let ended = traffic.sent - traffic.inFlight
    // `overtaken` estimates how many earlier requests are still in flight.
    window.raise(to: ramp.recordSuccess(latency: latency, overtaken: ticket.sequence - ended, at: now))
  }

  /// Passes a failure to the circuit breaker, and returns whether the failure is attributed to an outage.
  ///
  /// - Parameter isSilent: whether there was no response at all.
  private mutating func recordFailure(_ url: UInt64, _ ticket: Ticket, isSilent: Bool, at now: Instant) -> Bool {
    defer { if isDown { ramp.stop() } }
    return breaker.recordFailure(
      of: url, isSilent: isSilent, timeout: ceiling.outageTimeout ?? TaskLimit.defaultOutageTimeout,
      sentAt: ticket.sentAt, at: now)
  }

  /// Reports an overload error to `overload`, which may lower its bounds. `ramp` stops once such a bound applies.
  private mutating func slowDown(_ signal: OverloadLimit.Signal, _ ticket: Ticket, admittedAt: Instant, at now: Instant)
  {
    let load = max(ticket.inFlight, traffic.load + 1)
    if overload.recordError(signal, inFlight: load, admittedAt: admittedAt, at: now) { window.restart() }
    if overload.concurrency != nil || overload.ratePerSecond != nil { ramp.stop() }
  }
}

/// Counts of the requests to one host.
struct Traffic: Sendable {
  var sent = 0
  var inFlight = 0
  /// In flight on other nodes.
  var elsewhere = 0

  var load: Int { inFlight + elsewhere }
}
