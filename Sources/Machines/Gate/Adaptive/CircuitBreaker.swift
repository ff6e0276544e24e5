import Clockwork

/// Detects that a host is down, so that its tasks wait for the end of the outage instead of using up their attempts.
///
/// While the breaker is open, only occasional probes (requests that test whether the host is back) are sent. Failures
/// during an outage are excused, which means that they do not count as attempts. A URL that fails while others work is
/// not excused. URLs are identified by their hashes.
struct CircuitBreaker: Sendable {
  private enum State {
    /// The host has never responded, or its outage has timed out. Tasks fail without waiting. `silentFailures` counts
    /// the consecutive failures without any response.
    case unreachable(silentFailures: Int)
    /// The host is up.
    case closed
    /// The host is down.
    case open(since: Instant, nextProbe: Instant)
  }

  /// The breaker opens once consecutive failures involve `urlsToOpen` URLs, and either number `failuresToOpen` or
  /// include one URL twice.
  private static let failuresToOpen = 5
  private static let urlsToOpen = 3
  private static let minProbeDelay = Duration.milliseconds(250)
  private static let maxProbeDelay = Duration.seconds(10)
  /// A shorter run of failures may be overload.
  private static let shortestOutage = Duration.seconds(2)
  /// Requests that are sent within this time may arrive in any order.
  private static let reordering = Duration.milliseconds(100)
  private static let maxRememberedURLs = 4_096
  private static let urlRetention = Duration.seconds(600)

  private var state = State.unreachable(silentFailures: 0)
  /// The URLs of the consecutive failures while closed, each at most twice. They determine when the breaker opens.
  private var streak: [UInt64] = []
  /// When each URL first failed.
  private var firstFailures: [UInt64: Instant] = [:]
  /// The newest times in `firstFailures`, at most `urlsToOpen`, for noticing that several URLs began to fail together.
  private var latestFailures: [Instant] = []
  /// The latest time at which the host is known to have been up: when the newest request that got a response was sent.
  private var healthyAt = Instant.zero
  /// The URL of the last probe, if the probe got an error status. `needsHealthCheck` uses it.
  private var refusedProbe: UInt64?
  /// The number of URLs that began to fail since the last response, not counting responses to health checks (requests
  /// for a URL that has worked before).
  private var newFailures = 0

  var isClosed: Bool { if case .closed = state { true } else { false } }
  var nextProbe: Instant? { if case .open(_, let next) = state { next } else { nil } }

  /// If not nil, overrides the other concurrency bounds. An unreachable host gets a growing concurrency so that its
  /// timeouts overlap, or its tasks would take hours to fail.
  var concurrency: Int? {
    switch state {
    // Quadruples with each failure that got no response, up to 512 times the initial size.
    case .unreachable(let failures): Int(LatencyWindow.initialSize) << min(2 * failures, 9)
    case .closed: nil
    case .open: 1
    }
  }

  /// Whether to request a URL that has worked before. That is needed if the last probe was `url` and got an error
  /// status, because that URL alone may be broken.
  func needsHealthCheck(after url: UInt64) -> Bool {
    nextProbe != nil && refusedProbe == url && newFailures <= GateLimits.maxBrokenURLs
  }

  /// Whether a failure of this URL may mean overload.
  func blamesHost(for url: UInt64) -> Bool { if case .unreachable = state { false } else { !failsAlone(url) } }

  /// Whether the host has served other requests since this URL first failed.
  private func failsAlone(_ url: UInt64) -> Bool { firstFailures[url].map { $0 <= healthyAt } ?? false }

  /// Records a response that shows that the host is up, and closes the breaker. Returns true if the host was
  /// unreachable or had an outage, so that earlier measurements of it no longer apply.
  mutating func recordResponse(sentAt: Instant, isHealthCheck: Bool) -> Bool {
    if !isHealthCheck { newFailures = 0 }
    healthyAt = max(healthyAt, sentAt)
    if !streak.isEmpty {
      streak = []
      refusedProbe = nil
    }
    defer { state = .closed }
    switch state {
    case .unreachable: return true
    case .closed: return false
    case .open(let since, _): return sentAt - since >= Self.shortestOutage
    }
  }

  /// Records a failed request, which may open the breaker. Returns whether the failure is excused.
  ///
  /// - Parameter isSilent: there was no response at all.
  mutating func recordFailure(
    of url: UInt64, isSilent: Bool, timeout: Duration, sentAt: Instant, at now: Instant
  ) -> Bool {
    switch state {
    case .unreachable(let failures):
      state = .unreachable(silentFailures: isSilent ? failures + 1 : 0)
      return false
    case .open(let since, _) where now - since >= timeout:
      state = .unreachable(silentFailures: isSilent ? Self.failuresToOpen : 0)
      return false
    case .open(let since, _):
      _ = remember(url, at: now)
      // A request that was sent before the breaker opened is not a probe.
      guard sentAt >= since else { return true }
      refusedProbe = isSilent ? nil : url
      open(since: since, timeout: timeout, at: now)
      return true
    case .closed:
      guard !failsAlone(url) else { return false }
      // An outage is recognized only after several failures, so each URL's first failure is excused in case one has
      // begun. An error status is dated to when the request arrived, and a missing response to the present.
      let isFirst = remember(url, at: isSilent ? now : min(now, sentAt + Self.reordering))
      // A request does not join the streak if one that was sent later has got a response.
      if sentAt >= healthyAt, streak.count(where: { $0 == url }) < 2 { streak.append(url) }
      let urls = Set(streak).count
      guard urls >= Self.urlsToOpen, streak.count >= Self.failuresToOpen || streak.count > urls else {
        return isFirst || suspectsOutage(at: now)
      }
      open(since: now, timeout: timeout, at: now)
      return true
    }
  }

  /// Whether several URLs have just begun to fail. Their failures are excused even without a streak, because late
  /// responses to earlier requests reset the streak.
  private func suspectsOutage(at now: Instant) -> Bool {
    latestFailures.count { $0 > healthyAt && now - $0 < Self.shortestOutage } == Self.urlsToOpen
  }

  /// Schedules the next probe after a quarter of the outage so far, and at the latest when the outage times out.
  private mutating func open(since: Instant, timeout: Duration, at now: Instant) {
    let delay = min(max((now - since) / 4, Self.minProbeDelay), Self.maxProbeDelay)
    state = .open(since: since, nextProbe: min(now + delay, since + timeout))
  }

  /// Records a URL's first failure. Returns false if the URL is known or the table is full. Evicting entries instead
  /// would excuse the same URLs forever.
  private mutating func remember(_ url: UInt64, at now: Instant) -> Bool {
    guard firstFailures[url] == nil else { return false }
    if firstFailures.count >= Self.maxRememberedURLs {
      guard now - (latestFailures.last ?? .zero) > Self.urlRetention else { return false }
      firstFailures = [:]
    }
    firstFailures[url] = now
    latestFailures = latestFailures.suffix(Self.urlsToOpen - 1) + [now]
    newFailures += 1
    return true
  }
}
