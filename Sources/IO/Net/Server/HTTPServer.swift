import HTTP
package import Loop
package import TLS

/// An HTTP/1.1 server that runs on one event loop. It supports keep-alive, pipelining, streamed request and response
/// bodies, and WebSockets. It passes each request to `handler` as an exchange (`HTTPExchange`, one request and its
/// response).
///
/// Each connection takes one of `limits.maxConnections` slots. When all are taken, the server is full, and evicts
/// (closes) idle connections to admit new ones.
package final class HTTPServer: @unchecked Sendable {
  // Guarded by: the event loop's thread, which each entry point asserts.

  /// The maximum number of connections scanned for idle ones when the server is full.
  private static let maxIdleScan = 1_024
  /// The maximum number of idle connections evicted at once.
  private static let maxEvictions = 16
  /// The duration of a rejection phase, which starts when the server has been full for `limits.acceptTimeout`. During
  /// the phase, the server accepts the connections in the listen backlog, and rejects those for which it has no slot.
  /// Afterward, it pauses the listener again if it is still full.
  private static let rejectionPeriod: Duration = .milliseconds(50)

  package let loop: EventLoop
  let limits: HTTPServerLimits
  let handler: any HTTPHandler
  /// The host names, in lowercase, by which browsers may address this server. IP addresses are always allowed (see
  /// `OriginPolicy`).
  private(set) var allowedHosts: Set<String>
  /// The allowed host names that do not come from the TLS certificate: this machine's name and those passed to `init`.
  private let configuredHosts: Set<String>
  /// The TLS and authentication settings. A change of the TLS settings applies only to new connections.
  package var security: ServerSecurity {
    didSet {
      allowedHosts = configuredHosts.union(security.hosts.map { $0.lowercased() })
      // A connection that authenticated with a token that is no longer valid is closed.
      for connection in Array(connections.values) {
        if let caller = connection.caller, security.authenticator?.isStillValid(caller) == false { connection.abort() }
      }
    }
  }
  private var listener: TCPListener!
  private var connections: [ObjectIdentifier: any ServedConnection] = [:]
  private var connectionsPerAddress = ConnectionsPerAddress()
  private var dateHeader = DateHeader()
  /// Whether a graceful shutdown has started (see `stopAccepting()`).
  private(set) var isDraining = false
  /// The number of closing connections that are still flushing their write queues.
  private var closingCount = 0
  /// Whether a rejection phase is in progress (see `rejectionPeriod`).
  private var isRejecting = false
  /// The limit on connections in lingering close (see `lingeringCount`), which is separate from `maxConnections`.
  private let lingerSlots: LingerSlots
  /// The number of bytes currently charged to the memory budget (see `reserveMemory`).
  private var bufferedBytes = 0
  let responseBudget: ResponseBudget
  /// The total number of connections accepted.
  private(set) var acceptedCount = 0
  /// The total number of connections rejected because of a connection limit.
  private(set) var rejectedCount = 0
  var requestCounts: RequestCounts

  /// Creates a server and starts listening on `address`.
  ///
  /// - Parameter hostNames: the host names by which browsers may address the server, in addition to this machine's
  ///   name.
  /// - Throws: `LoopError` with `addressInUse`, `badAddress` or `exhausted`.
  package init(
    loop: EventLoop, address: SocketAddress, hostNames: [String] = [], limits: HTTPServerLimits = HTTPServerLimits(),
    tls: TLSContext? = nil, handler: any HTTPHandler
  ) throws(LoopError) {
    self.loop = loop
    self.limits = limits
    self.handler = handler
    security = ServerSecurity(tls: tls)
    configuredHosts = Set((hostNames + [HostName.current].compactMap { $0 }).map { $0.lowercased() })
    allowedHosts = configuredHosts
    lingerSlots = LingerSlots(limit: limits.maxLingeringConnections)
    responseBudget = ResponseBudget(limit: limits.maxUnsentBytes, timeout: limits.responseWait, on: loop)
    requestCounts = RequestCounts(routes: handler.routes)
    listener = try TCPListener(loop: loop, address: address) { [weak self] connection in
      if let self { accept(connection) } else { connection.close() }
    }
    // When accepting fails for lack of resources such as file descriptors, closing idle connections frees some.
    listener.onExhausted = { [weak self] in self?.evictIdleConnections() }
  }

  package var localAddress: SocketAddress { listener.localAddress }
  /// The number of open connections, including closing ones that are still sending their last response.
  package var connectionCount: Int { connections.count + closingCount }
  /// The number of connections in lingering close: they have sent their last response, and stay open so that the client
  /// can read it.
  package var lingeringCount: Int { lingerSlots.inUse }
  /// The number of response bytes that are queued but not yet sent, across all connections.
  package var queuedBytes: Int { connections.values.reduce(0) { $0 + $1.queuedBytes } }

  /// Prioritizes the listener and the connections that it accepts from now on, so that requests do not wait while the
  /// event loop works through a backlog of other events.
  package func makeUrgent() { listener.makeUrgent() }

  /// Starts a graceful shutdown. Closes the listener and idle connections immediately, and other connections after the
  /// response in progress. A WebSocket's delegate is notified, and closes the socket once it has nothing more to send.
  package func stopAccepting() {
    loop.assertCurrent()
    isDraining = true
    listener.close()
    for connection in connections.values { connection.closeWhenIdle() }
  }

  /// Closes the listener and all connections immediately, aborting the exchanges in progress.
  package func close() {
    stopAccepting()
    for connection in connections.values { connection.abort() }
  }

  /// Whether any connection has unfinished output: a response that is still being written, bytes that the kernel has
  /// not yet accepted, or a WebSocket Close frame that the client has not acknowledged.
  package var hasUnsentResponses: Bool {
    loop.assertCurrent()
    return closingCount > 0 || connections.values.contains { $0.hasUnsentResponse }
  }

  private func accept(_ connection: TCPConnection) {
    let served = HTTPServerConnection(connection, server: self)
    if let context = security.tls {
      connection.startTLS(with: TLSStream(accepting: context)) { [weak served] in served?.tlsHandshakeCompleted() }
    }
    connections[ObjectIdentifier(served)] = served
    connectionsPerAddress.add(served.peer)
    acceptedCount += 1
    if connectionCount > limits.maxConnections { evictIdleConnections() }
    // The per-address limit applies only if authentication is enabled. Without authentication, the server trusts every
    // client that can reach it.
    let exceedsAddressLimit =
      security.authenticator != nil && connectionsPerAddress.count(of: served.peer) > limits.maxConnectionsPerAddress
    guard connectionCount > limits.maxConnections || exceedsAddressLimit else {
      served.start()
      return pauseAcceptingIfFull()
    }
    rejectedCount += 1
    // With TLS, the connection is closed without a response. A 503 cannot be sent before the handshake completes, and
    // the connection would occupy a slot during the handshake.
    if security.tls == nil { served.reject(exceedsAddressLimit: exceedsAddressLimit) } else { served.abort() }
  }

  /// Pauses the listener if the server is full, so that new connections wait in the listen backlog for a free slot
  /// instead of being rejected at once. This matters with a low file descriptor limit: `limits.maxConnections` may then
  /// be so small that a few dozen concurrent requests reach it.
  private func pauseAcceptingIfFull() {
    guard limits.acceptTimeout > .zero, !isRejecting, !isDraining, !hasCapacity else { return }
    listener.pauseAccepts(for: limits.acceptTimeout) { [weak self] in self?.startRejecting() }
  }

  private func startRejecting() {
    isRejecting = true
    loop.schedule(after: Self.rejectionPeriod) { [weak self] in
      self?.isRejecting = false
      self?.pauseAcceptingIfFull()
    }
  }

  private var hasCapacity: Bool {
    connectionCount < limits.maxConnections
      || connections.values.prefix(Self.maxIdleScan).contains(where: \.isEvictable)
  }

  /// Whether the listener is paused because the server is full. While it is paused, responses close their connections
  /// instead of keeping them alive, to free slots.
  var isAtCapacity: Bool { listener.isPaused }

  /// Resumes a paused listener if a slot is available. Called when a connection closes or becomes idle.
  func resumeAcceptingIfPossible() {
    if listener.isPaused, hasCapacity { listener.resume() }
  }

  /// Closes up to `maxEvictions` idle connections to free slots for new clients. Among the connections scanned, those
  /// closest to their idle timeout go first, because a recently active client is more likely to send a request.
  private func evictIdleConnections() {
    let idle = connections.values.prefix(Self.maxIdleScan).compactMap { served in
      (served as? HTTPServerConnection).flatMap { candidate in candidate.idleDeadline.map { (candidate, until: $0) } }
    }
    for (connection, _) in idle.sorted(by: { $0.until < $1.until }).prefix(Self.maxEvictions) { connection.abort() }
  }

  /// Flushes the connection's write queue, then closes it.
  func close(afterFlush connection: TCPConnection) {
    closingCount += 1
    connection.closeAfterFlush(lingeringIn: lingerSlots) { [self] in
      closingCount -= 1
      resumeAcceptingIfPossible()
    }
  }

  /// Charges `count` bytes to the memory budget for buffered request bodies and WebSocket messages. A negative `count`
  /// releases bytes. Throws an error with status 503 if the budget would be exceeded.
  func reserveMemory(_ count: Int) throws(HTTPError) {
    guard bufferedBytes + count <= limits.maxBufferedBytes else {
      throw HTTPError(status: 503, reason: "\(bufferedBytes) bytes of other requests are being read; try again soon.")
    }
    bufferedBytes += count
  }

  func unregister(_ connection: any ServedConnection) {
    if connections.removeValue(forKey: ObjectIdentifier(connection)) != nil {
      connectionsPerAddress.remove(connection.peer)
    }
    resumeAcceptingIfPossible()
  }

  /// Replaces the object that serves a connection after a protocol upgrade.
  func replace(_ connection: any ServedConnection, by successor: any ServedConnection) {
    connections[ObjectIdentifier(connection)] = nil
    connections[ObjectIdentifier(successor)] = successor
  }

  /// The value of the `Date` response header (RFC 9110, section 6.6.1), formatted at most once per second.
  var date: [UInt8] { dateHeader.bytes(at: WallClock.now) }
}
