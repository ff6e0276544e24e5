import Clockwork

/// The policy that decides whether a connection pool whose connections are all busy dials another one, or lets its
/// queued transfers wait.
///
/// A new connection costs as much CPU time as several requests, or dozens with TLS. That pays off if the pool's
/// connections are reused often, or if queued transfers would otherwise wait too long.
struct PoolGrowth {
  /// The kind of load on the event loop. Local load delays responses, and more connections would not speed those up.
  enum Load {
    case light
    /// The consumer of the responses is lagging. A lack of responses then does not indicate a slow host, but a high
    /// minimum latency still does.
    case congested
    /// Many concurrent TLS handshakes are inflating all latency samples.
    case handshaking
  }

  private let responsesPerDial: Int
  private var responses = 0
  /// The host's estimated latency. It is the minimum sample, because a busy event loop inflates the other samples, and
  /// more handshakes would make it busier. For a forwarding proxy, whose responses come from both fast and slow hosts,
  /// it is a moving average.
  private var latency: Duration?
  private var lastProgress = Instant.zero

  init(isTLS: Bool = false) {
    responsesPerDial = isTLS ? ClientLimits.responsesPerDial.tls : ClientLimits.responsesPerDial.plain
  }

  mutating func requestDidStart(isOnlyRequest: Bool, at now: Instant) { if isOnlyRequest { lastProgress = now } }

  mutating func responseDidEnd(latency sample: Duration, isForwarded: Bool = false, at now: Instant) {
    let previous = latency ?? sample
    latency = isForwarded ? previous + (sample - previous) / 16 : min(previous, sample)
    responses += 1
    lastProgress = now
  }

  /// Returns the time at which the pool should dial, unless a response arrives first.
  ///
  /// - Parameters:
  ///   - connections: the number of connections in the pool, including dials in progress; at least one.
  ///   - maxWait: the maximum time that a transfer should wait for a busy connection.
  func nextDial(queued: Int, connections: Int, maxWait: Duration, load: Load = .light) -> Instant {
    guard responses < connections * responsesPerDial else { return .zero }
    // At this latency, the last transfer in the queue would wait for exactly `maxWait`.
    let maxLatency = queued > connections ? maxWait * connections / queued : maxWait
    if load != .handshaking, latency ?? .zero > maxLatency { return .zero }
    return lastProgress + (load == .light ? maxLatency : maxWait)
  }
}
