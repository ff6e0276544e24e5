import Clockwork

/// Decides whether a pool with busy connections dials another one, or lets its queue wait for them.
///
/// A new connection costs the CPU time of several requests, and with TLS that of dozens. It is worth that if the pool's
/// connections are reused often, or if the queue would otherwise wait too long.
struct PoolGrowth {
  /// What keeps the loop busy, and so delays responses that more connections would not speed up.
  enum Load {
    case light
    /// The consumer of the responses lags. Silence is no sign of a slow host, but the lowest latency still is.
    case congested
    /// Many TLS handshakes inflate every latency.
    case handshaking
  }

  private let responsesPerDial: Int
  private var responses = 0
  /// The lowest seen, because a busy loop inflates the others, and more handshakes would make it busier. A proxy's
  /// responses come from fast and slow hosts, so for those it is a moving average.
  private var latency: Duration?
  private var lastProgress = Instant.zero

  init(isTLS: Bool = false) {
    responsesPerDial = isTLS ? ClientLimits.responsesPerDial.tls : ClientLimits.responsesPerDial.plain
  }

  mutating func requestDidStart(isOnlyOne: Bool, at now: Instant) { if isOnlyOne { lastProgress = now } }

  mutating func responseDidEnd(latency sample: Duration, isForwarded: Bool = false, at now: Instant) {
    let previous = latency ?? sample
    latency = isForwarded ? previous + (sample - previous) / 16 : min(previous, sample)
    (responses, lastProgress) = (responses + 1, now)
  }

  /// The time at which to dial, unless a response arrives first.
  ///
  /// - Parameters:
  ///   - connections: the pool's, dials included; at least one.
  ///   - patience: how long a transfer may wait.
  func nextDial(queued: Int, connections: Int, patience: Duration, load: Load = .light) -> Instant {
    guard responses < connections * responsesPerDial else { return .zero }
    // The latency at which the last transfer in the queue would wait that long.
    let tolerable = queued > connections ? patience * connections / queued : patience
    if load != .handshaking, latency ?? .zero > tolerable { return .zero }
    return lastProgress + (load == .light ? tolerable : patience)
  }
}
