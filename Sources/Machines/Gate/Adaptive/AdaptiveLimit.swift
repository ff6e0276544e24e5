package import Clockwork
package import Messages

/// Finds the load that one host can take. Latency, overload errors, announced quotas and outages each impose a bound,
/// and the lowest applies.
///
/// The bounds change only in `share`, `didSend` and `observe`. `notBefore` can move in either direction.
package struct AdaptiveLimit: Sendable {
  /// The circumstances under which a request was sent.
  package struct Ticket: Sendable {
    let sequence: Int
    /// On all nodes, and including the request itself.
    let inFlight: Int
    /// The part of `inFlight` that is certain. Other nodes report late that their requests have ended.
    let localInFlight: Int
    let sentAt: Instant
  }

  /// Longer than the longest retry backoff.
  private static let retention = Duration.seconds(60)

  package var ceiling: TaskLimit
  private var window = LatencyWindow()
  private var overload = OverloadLimit()
  private var quotas = QuotaBudget()
  private var breaker = CircuitBreaker()
  private var traffic = Traffic()
  private var hasLease = true
  private var lastOutcomeAt = Instant.zero

  package init(ceiling: TaskLimit) { self.ceiling = ceiling }

  package var concurrency: Int {
    min(ceiling.concurrency ?? .max, breaker.concurrency ?? min(window.size, overload.concurrency ?? .max))
  }

  package var ratePerSecond: Double? {
    guard breaker.isClosed, let rate = overload.ratePerSecond else { return ceiling.ratePerSecond }
    return min(rate, ceiling.ratePerSecond ?? rate)
  }

  package var notBefore: Instant { max(breaker.nextProbe ?? .zero, quotas.notBefore(traffic)) }
  package var isDown: Bool { breaker.nextProbe != nil }
  /// Until then, retries of an idle host's tasks may still arrive and need this state.
  package var retainUntil: Instant { max(lastOutcomeAt, notBefore) + Self.retention }

  /// Whether requests are spaced in time, which only one node at a time can do.
  var isPacing: Bool { overload.ratePerSecond != nil || !quotas.isEmpty || isDown }

  /// Each node learns by itself, so it must not mistake the other nodes' share for a weaker host.
  ///
  /// - Parameter elsewhere: requests in flight on other nodes.
  mutating func share(hasLease: Bool, elsewhere: Int, at now: Instant) {
    traffic.elsewhere = elsewhere
    if hasLease, !self.hasLease { quotas.distrustBalances(traffic, at: now) }
    self.hasLease = hasLease
  }

  package mutating func didSend(at now: Instant) -> Ticket {
    traffic.sent += 1
    traffic.inFlight += 1
    quotas.didSend(traffic, at: now)
    return Ticket(sequence: traffic.sent, inFlight: traffic.load, localInFlight: traffic.inFlight, sentAt: now)
  }

  /// Call once for every admitted request.
  ///
  /// - Parameters:
  ///   - ticket: nil if the request was never sent.
  ///   - url: identifies the URL or the task, and is the same in all its attempts.
  /// - Returns: whether the outcome is a failure that does not count as an attempt.
  package mutating func observe(
    _ outcome: HostOutcome, ticket: Ticket?, url: UInt64, admittedAt: Instant, at now: Instant
  ) -> Bool {
    if ticket != nil { traffic.inFlight = max(0, traffic.inFlight - 1) }
    lastOutcomeAt = now
    let ticket =
      ticket ?? Ticket(sequence: traffic.sent, inFlight: traffic.load + 1, localInFlight: 1, sentAt: admittedAt)
    switch outcome {
    case .abandoned: return false
    case .connectionFailed, .timedOut: return fail(url, ticket, isSilent: true, admittedAt: admittedAt, at: now)
    case .response(let status, let latency, let announced):
      quotas.update(announced, sequence: ticket.sequence, traffic, at: now)
      if (502...504).contains(status) { return fail(url, ticket, isSilent: false, admittedAt: admittedAt, at: now) }
      if breaker.recordResponse(sentAt: ticket.sentAt) {
        (window, overload) = (LatencyWindow(), OverloadLimit())
      }
      switch status {
      case 429 where quotas.notBefore(traffic) > now: break  // The wait for the reset is the remedy.
      case 429: slowDown(.tooFast, ticket, admittedAt: admittedAt, at: now)
      case 500, 508, 520...524, 529: slowDown(.tooMany, ticket, admittedAt: admittedAt, at: now)
      default:
        overload.recordSuccess(inFlight: ticket.localInFlight, admittedAt: admittedAt, at: now)
        window.record(latency, inFlight: ticket.inFlight)
      }
      return false
    }
  }

  private mutating func fail(
    _ url: UInt64, _ ticket: Ticket, isSilent: Bool, admittedAt: Instant, at now: Instant
  ) -> Bool {
    if breaker.hasResponded, !breaker.failsAlone(url) { slowDown(.tooMany, ticket, admittedAt: admittedAt, at: now) }
    return breaker.recordFailure(
      of: url, isSilent: isSilent, timeout: ceiling.outageTimeout ?? TaskLimit.defaultOutageTimeout,
      sentAt: ticket.sentAt, at: now)
  }

  private mutating func slowDown(_ signal: OverloadLimit.Signal, _ ticket: Ticket, admittedAt: Instant, at now: Instant)
  {
    let load = max(ticket.inFlight, traffic.load + 1)
    if overload.recordError(signal, inFlight: load, admittedAt: admittedAt, at: now) { window.restart() }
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
