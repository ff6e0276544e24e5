import Clockwork

/// The policy that decides what an HTTP/1.1 connection pool does when all its connections are busy: dial (open) another
/// one, or let the queued transfers (requests in progress) wait.
///
/// A new connection costs as much CPU time as several requests, or as dozens of requests with TLS. Dialing is worth
/// that cost if the pool's connections are reused often, or if the queued transfers would wait too long without it.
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

  /// The reuse threshold. Once the pool has received this many responses per connection on average, it dials without
  /// waiting.
  private let responsesPerDial: Int
  private var responseCount = 0
  /// The host's estimated latency: the smallest sample so far. Larger samples may only reflect a busy event loop, and
  /// dialing because of them would make the loop busier still. For a forwarding proxy, whose responses come from both
  /// fast and slow hosts, the estimate is a moving average instead.
  private var latency: Duration?
  /// The time of the most recent progress: a response ended, or a request started while no other was in flight.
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
    // `maxLatency` is the highest latency at which every queued transfer gets a connection within `maxWait`.
    let maxLatency = queued > connections ? maxWait * connections / queued : maxWait
    if load != .handshaking, latency ?? .zero > maxLatency { return .zero }
    return lastProgress + (load == .light ? maxLatency : maxWait)
  }
}
