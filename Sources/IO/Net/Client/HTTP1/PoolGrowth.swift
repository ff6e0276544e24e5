import Clockwork

/// The policy that decides whether a connection pool whose connections are all busy dials another one, or lets its
/// queued transfers wait.
///
/// A new connection costs as much CPU time as several requests, or dozens with TLS. That pays off if the pool's
/// connections are reused often, or if queued transfers would otherwise wait too long.
struct PoolGrowth {
  /// The kind of load on the client itself. When the client is overloaded, responses seem slow although the host is
  /// not, and more connections would not help.
  enum Load {
    case light
    /// The code that consumes the responses is lagging, so requests are being held back. A long gap between responses
    /// then does not prove that the host is slow, but a high `latency` still does.
    case congested
    /// Many concurrent TLS handshakes are inflating all latency samples.
    case handshaking
  }

  /// The number of responses per connection after which another dial is considered worth its cost.
  private let responsesPerDial: Int
  private var responseCount = 0
  /// The host's estimated latency, which is the minimum sample. Larger samples may only reflect a busy event loop, and
  /// dialing because of them would make the loop busier still. For a forwarding proxy, whose responses come from both
  /// fast and slow hosts, the estimate is a moving average instead.
  private var latency: Duration?
  /// The time at which the latest response ended, or at which a request started while no other was in flight.
  private var lastProgress = Instant.zero

  init(isTLS: Bool = false) {
    responsesPerDial = isTLS ? ClientLimits.responsesPerDial.tls : ClientLimits.responsesPerDial.plain
  }

  mutating func requestDidStart(isOnlyRequest: Bool, at now: Instant) { if isOnlyRequest { lastProgress = now } }

  /// Records a response and its latency.
  ///
  /// - Parameter isForwarded: whether the response came through a forwarding proxy. If so, the sample gets a weight of
  ///   1/16 in the moving average.
  mutating func responseDidEnd(latency sample: Duration, isForwarded: Bool = false, at now: Instant) {
    let previous = latency ?? sample
    latency = isForwarded ? previous + (sample - previous) / 16 : min(previous, sample)
    responseCount += 1
    lastProgress = now
  }

  /// Returns the time at which the pool should dial, unless a response arrives first; `.zero` means immediately.
  ///
  /// - Parameters:
  ///   - queued: the number of transfers that are waiting for a connection.
  ///   - connections: the number of connections in the pool, including dials in progress; at least one.
  ///   - maxWait: the maximum time that a transfer should wait for a busy connection.
  func nextDial(queued: Int, connections: Int, maxWait: Duration, load: Load = .light) -> Instant {
    guard responseCount < connections * responsesPerDial else { return .zero }
    // At this latency, the last transfer in the queue would wait for exactly `maxWait`.
    let maxLatency = queued > connections ? maxWait * connections / queued : maxWait
    if load != .handshaking, latency ?? .zero > maxLatency { return .zero }
    return lastProgress + (load == .light ? maxLatency : maxWait)
  }
}
