import Clockwork
import HTTP
import Loop

/// The built-in HTTP/1.1 engine, which runs directly on the event loop's sockets. It is one of `HTTPClient`'s two ways
/// to run a transfer (a request in progress); the other is libcurl. It holds the state that the connection pools of all
/// hosts share.
///
/// An `Origin` is the client's state for one host and port. A `Route` has two: `target` is the one in the URL, and
/// `dialed` is the one to connect to, which is the proxy if there is one.
///
/// Guarded by: the client's event loop.
final class HTTP1Engine {
  let loop: EventLoop
  let tlsContexts: TLSContextCache
  /// The serialized `User-Agent` header line, or nil if no user agent is configured.
  let userAgent: [UInt8]?
  let handshakes = HandshakeQueue(limit: ClientLimits.maxConcurrentHandshakes)
  /// Holds requests back while the consumer of the responses has fallen behind; nil if that is not configured.
  let backpressure: Backpressure?
  private(set) var connections = HTTPClientStatistics.Connections()

  private let configuration: HTTPClientConfiguration
  /// The limiter of concurrent requests. Its `inUse` is the number of requests in flight.
  private let slots: ConnectionSlots
  /// The idle connections of all pools, least recently used first.
  @exclusivity(unchecked) private var idle = LinkedList<HTTP1Connection>()
  private var idleTimer: LoopTimer?
  /// The highest recent number of requests in flight, and the time at which it was seen. It expires after
  /// `ClientLimits.maxReuseWait`.
  private var peakLoad = (requests: 0, at: Instant.zero)

  init(_ configuration: HTTPClientConfiguration, slots: ConnectionSlots, on loop: EventLoop) {
    self.configuration = configuration
    self.slots = slots
    self.loop = loop
    tlsContexts = TLSContextCache(loop: loop)
    userAgent = configuration.userAgent.map { Array("User-Agent: \($0)\r\n".utf8) }
    backpressure = configuration.isCongested.map { Backpressure(on: loop, isCongested: $0) }
  }

  /// Returns whether this engine can run `transfer`. These cases need libcurl instead:
  /// - HTTP/2 and `CONNECT` requests.
  /// - SOCKS and HTTPS proxies.
  /// - A response that may have a content coding other than `gzip` or `deflate`.
  /// - An IPv6 literal with a zone ID, whose address list is empty.
  static func canHandle(_ transfer: HTTPTransfer, on route: Route) -> Bool {
    guard route.proxy?.isPlainHTTP ?? true, !route.dialed.addresses.all.isEmpty else { return false }
    guard transfer.request.version != .http2, !route.target.requiresHTTP2, transfer.request.method != "CONNECT" else {
      return false
    }
    return !CurlEngine.mustDecode(transfer, on: route)
  }

  /// Returns the connection pool for `transfer`. Plain HTTP requests through a proxy share the proxy's pool, whatever
  /// their target. HTTPS requests through a proxy use a `CONNECT` tunnel. A tunnel leads to a single target, so it
  /// belongs to a pool of that target.
  func pool(for transfer: HTTPTransfer, on route: Route) -> HTTP1ConnectionPool {
    guard route.endpoint.isTLS else { return route.dialed.pool(for: .plain, in: self) }
    let tunnel = route.proxy.map {
      PoolKey.Tunnel(proxy: $0.origin.name, authorization: $0.authorization(for: transfer.request.headers))
    }
    let key = PoolKey.tls(
      TLSClientSettings(transfer.request, configuration), member: transfer.request.memberName, tunnel)
    return route.target.pool(for: key, in: self)
  }

  /// Returns how long `transfer` may wait for a busy connection to become free before dialing a new one. Returns nil if
  /// the transfer should not wait.
  ///
  /// The wait grows with the number of requests in flight. With many requests, the event loop has other work to do
  /// during the wait, so the wait costs little throughput.
  func maxReuseWait(of transfer: HTTPTransfer, isTLS: Bool) -> Duration? {
    // A request that is rate limited (`isGated`) or scheduled (`notBefore`) is already paced. Making it wait for a
    // connection too would push the request rate below the configured one.
    guard configuration.prefersReuse, transfer.hop?.isGated != true, transfer.request.notBefore == nil else {
      return nil
    }
    if backpressure?.isThrottling == true { return ClientLimits.maxReuseWait }
    // The wait is based on the recent peak load. The current load falls near the end of a burst, which would shorten
    // the wait and cause new connections that serve only one request each.
    if slots.inUse >= peakLoad.requests || loop.now - peakLoad.at > ClientLimits.maxReuseWait {
      peakLoad = (slots.inUse, loop.now)
    }
    let perRequest = isTLS ? ClientLimits.reuseWaitPerRequest.tls : ClientLimits.reuseWaitPerRequest.plain
    return min(perRequest * peakLoad.requests, ClientLimits.maxReuseWait)
  }

  /// The kind of load on the client itself, which a pool considers before it opens another connection.
  var load: PoolGrowth.Load {
    if handshakes.isBusy { return .handshaking }
    return backpressure?.hasThrottledRecently == true ? .congested : .light
  }

  /// Returns the addresses of `origin` that `transfer` may connect to under the client's SSRF protection (see
  /// `HTTPClient.denial`).
  func addresses(of origin: Origin, for transfer: HTTPTransfer) -> [SocketAddress] {
    if configuration.isInProcess { return [.inProcess(port: origin.port)] }
    guard let route = transfer.hop?.route else { return [] }
    return origin.addresses.all.filter { transfer.client.denial(ofDialing: $0, on: route, for: transfer) == nil }
  }

  func close() {
    idleTimer.take()?.cancel()
    backpressure?.close()
  }

  // MARK: Connections

  func connectionDidOpen() {
    connections.open += 1
    connections.opened += 1
  }

  func connectionDidClose(_ connection: HTTP1Connection) {
    connections.open -= 1
    idle.remove(connection)
  }

  func connectionDidBecomeIdle(_ connection: HTTP1Connection) {
    idle.append(connection)
    if idleTimer == nil { scheduleIdleTimeout() }
  }

  func connectionDidBecomeBusy(_ connection: HTTP1Connection) { idle.remove(connection) }

  /// Closes the oldest idle connections if the idle connections and the requests in flight together exceed
  /// `maxConnections`. Requests count because each may need a file descriptor. Called before this engine or libcurl
  /// dials.
  ///
  /// One call closes at most `ClientLimits.maxClosesPerIteration` connections, so a surplus may remain.
  func closeSurplusIdleConnections() {
    let surplus = idle.count + slots.inUse - configuration.maxConnections
    for _ in 0..<min(max(0, surplus), ClientLimits.maxClosesPerIteration) { idle.first?.close() }
  }

  /// Closes the oldest quarter of the idle connections with a TCP reset, up to `ClientLimits.maxClosesPerIteration`.
  /// Call it when the process has run out of file descriptors or local ports. Returns false if no connection was idle.
  @discardableResult
  func reclaimSockets() -> Bool {
    guard !idle.isEmpty else { return false }
    // A reset frees the port at once, whereas a normal close leaves it in TIME_WAIT.
    for _ in 0..<min(idle.count / 4 + 1, ClientLimits.maxClosesPerIteration) { idle.first?.close(resetting: true) }
    return true
  }

  private func scheduleIdleTimeout() {
    guard let oldest = idle.first else { return }
    idleTimer = loop.schedule(at: oldest.idleSince + ClientLimits.idleTimeout) { [self] in
      idleTimer = nil
      for _ in 0..<ClientLimits.maxClosesPerIteration {
        guard let oldest = idle.first, loop.now - oldest.idleSince >= ClientLimits.idleTimeout else { break }
        oldest.close()
      }
      scheduleIdleTimeout()
    }
  }
}
