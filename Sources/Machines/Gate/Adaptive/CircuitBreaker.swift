import Clockwork

/// Detects that a host is down, paces the probes, and decides which failures do not count as attempts.
struct CircuitBreaker: Sendable {
  private enum State {
    /// The host never responded, or its outage timed out. Tasks fail without waiting.
    case unreachable(silentFailures: Int)
    case closed
    case open(since: Instant, nextProbe: Instant)
  }

  private static let failuresToOpen = 5
  private static let urlsToOpen = 3
  private static let shortestProbeDelay = Duration.milliseconds(250)
  private static let longestProbeDelay = Duration.seconds(10)
  /// A shorter run of failures may be overload.
  private static let shortestOutage = Duration.seconds(2)
  private static let rememberedURLs = 4_096
  private static let urlRetention = Duration.seconds(600)

  private var state = State.unreachable(silentFailures: 0)
  /// The URLs of the consecutive failures while closed, each at most twice.
  private var streak: [UInt64] = []
  private var firstFailures: [UInt64: Instant] = [:]
  private var lastRememberedAt = Instant.zero
  /// When the newest request that got a response was sent.
  private var healthyAt = Instant.zero

  var isClosed: Bool { if case .closed = state { true } else { false } }
  var hasResponded: Bool { if case .unreachable = state { false } else { true } }
  var nextProbe: Instant? { if case .open(_, let next) = state { next } else { nil } }

  /// Overrides the other concurrency bounds. The timeouts of a dead host overlap, or its tasks would take hours to
  /// fail.
  var concurrency: Int? {
    switch state {
    case .unreachable(let failures): Int(LatencyWindow.initialSize) << min(2 * failures, 9)
    case .closed: nil
    case .open: 1
    }
  }

  /// Whether the host has served other requests since this URL first failed.
  func failsAlone(_ url: UInt64) -> Bool { firstFailures[url].map { $0 <= healthyAt } ?? false }

  /// Returns true if this ends an outage, after which earlier measurements of the host are void.
  mutating func recordResponse(sentAt: Instant) -> Bool {
    healthyAt = max(healthyAt, sentAt)
    if !streak.isEmpty { streak = [] }
    defer { state = .closed }
    switch state {
    case .unreachable: return true
    case .closed: return false
    case .open(let since, _): return sentAt - since >= Self.shortestOutage
    }
  }

  /// Returns whether the failure is excused.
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
      if sentAt >= since { open(since: since, timeout: timeout, at: now) }
      return true
    case .closed:
      guard !failsAlone(url) else { return false }
      // An outage is recognized only after several failures. Excusing each URL's first one saves those tasks too.
      // An error status describes the host when the request arrived; silence may have begun at any time since.
      let isFirst = remember(url, at: isSilent ? now : sentAt)
      if sentAt >= healthyAt, streak.count(where: { $0 == url }) < 2 { streak.append(url) }
      let urls = Set(streak).count
      guard urls >= Self.urlsToOpen, streak.count >= Self.failuresToOpen || streak.count > urls else { return isFirst }
      open(since: now, timeout: timeout, at: now)
      return true
    }
  }

  private mutating func open(since: Instant, timeout: Duration, at now: Instant) {
    let delay = min(max((now - since) / 4, Self.shortestProbeDelay), Self.longestProbeDelay)
    state = .open(since: since, nextProbe: min(now + delay, since + timeout))
  }

  /// False if the URL is known or the table is full. Evicting instead would excuse the same URLs forever.
  private mutating func remember(_ url: UInt64, at now: Instant) -> Bool {
    guard firstFailures[url] == nil else { return false }
    if firstFailures.count >= Self.rememberedURLs {
      guard now - lastRememberedAt > Self.urlRetention else { return false }
      firstFailures = [:]
    }
    (firstFailures[url], lastRememberedAt) = (now, now)
    return true
  }
}
