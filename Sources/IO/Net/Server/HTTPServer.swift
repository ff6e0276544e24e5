import HTTP
package import Loop
package import TLS

/// An HTTP/1.1 server that runs on one event loop. It supports keep-alive, pipelining, streamed request and response
/// bodies, and WebSockets.
package final class HTTPServer: @unchecked Sendable {
  // Guarded by: the event loop's thread, which each entry point asserts.

  /// The maximum number of connections scanned for idle ones when the server is full.
  private static let lookedAtForRoom = 1_024
  /// The maximum number of idle connections evicted at once.
  private static let endedForRoom = 16
  /// How long the server accepts and rejects queued connections after their wait has timed out, before it pauses the
  /// listener again.
  private static let refusing: Duration = .milliseconds(50)

  package let loop: EventLoop
  let limits: HTTPServerLimits
  let handler: any HTTPHandler
  /// The allowed host names, in lowercase, in addition to IP addresses. Browser requests are checked against them (see
  /// `PageOrigin`).
  private(set) var ownNames: Set<String>
  private let givenNames: Set<String>
  /// The TLS and authentication settings. After a change, existing connections keep their original TLS settings.
  package var lock: ServerLock {
    didSet {
      ownNames = givenNames.union(lock.hosts.map { $0.lowercased() })
      // Close the connections that are using a token that has been revoked.
      for connection in Array(connections.values) {
        if let caller = connection.caller, lock.door?.knows(caller) == false { connection.abort() }
      }
    }
  }
  private var listener: TCPListener!
  private var connections: [ObjectIdentifier: any ServedConnection] = [:]
  private var crowd = ServedAddresses()
  private var clock = DateHeader()
  private(set) var isDraining = false
  /// The number of closing connections that are still flushing their write queues.
  private var closing = 0
  /// Whether queued connections are being rejected because their wait for a free slot timed out.
  private var isRefusing = false
  private let lingerPlaces: LingerSlots
  private var collectedBytes = 0
  /// The total number of connections accepted.
  private(set) var opened = 0
  /// The total number of connections rejected because of a connection limit.
  private(set) var refused = 0
  var requests: RequestCounts

  /// - Parameter names: the allowed host names, in addition to this machine's own.
  /// - Throws: `LoopError` with `addressInUse`, `badAddress` or `exhausted`.
  package init(
    loop: EventLoop, address: SocketAddress, names: [String] = [], limits: HTTPServerLimits = HTTPServerLimits(),
    security: TLSContext? = nil, handler: any HTTPHandler
  ) throws(LoopError) {
    (self.loop, self.limits, self.handler) = (loop, limits, handler)
    lock = ServerLock(tls: security)
    givenNames = Set((names + [HostName.current].compactMap { $0 }).map { $0.lowercased() })
    ownNames = givenNames
    lingerPlaces = LingerSlots(limit: limits.lingering)
    requests = RequestCounts(routes: handler.routes)
    listener = try TCPListener(loop: loop, address: address) { [weak self] connection in
      if let self { accept(connection) } else { connection.close() }
    }
    listener.onExhausted = { [weak self] in self?.makeRoom() }
  }

  package var localAddress: SocketAddress { listener.localAddress }
  /// The number of open connections, including closing ones that are still sending their last response.
  package var connectionCount: Int { connections.count + closing }
  /// The number of connections in lingering close, which wait for the client to read the last response.
  package var lingeringCount: Int { lingerPlaces.inUse }
  /// The number of response bytes that are queued but not yet sent, across all connections.
  package var queuedBytes: Int { connections.values.reduce(0) { $0 + $1.queuedBytes } }

  /// Prioritizes this server's sockets, so that requests do not wait while the event loop works through a backlog of
  /// other events.
  package func makeUrgent() { listener.makeUrgent() }

  /// Starts a graceful shutdown. Closes the listener and idle connections immediately, and other connections after the
  /// response in progress. A WebSocket's delegate is notified, and closes the socket once it has nothing more to send.
  package func stopAccepting() {
    loop.assertCurrent()
    isDraining = true
    listener.close()
    for connection in connections.values { connection.endOnceIdle() }
  }

  /// Closes the listener and all connections immediately, aborting the exchanges in progress.
  package func close() {
    stopAccepting()
    for connection in connections.values { connection.abort() }
  }

  /// Whether any connection has unfinished output: a response that is still being written, bytes that the kernel has
  /// not yet accepted, or a WebSocket Close frame that the client has not acknowledged.
  package var hasUnsentAnswers: Bool {
    loop.assertCurrent()
    return closing > 0 || connections.values.contains { $0.hasUnsentAnswer }
  }

  private func accept(_ connection: TCPConnection) {
    let served = HTTPServerConnection(connection, server: self)
    if let context = lock.tls {
      connection.startTLS(with: TLSStream(accepting: context)) { [weak served] in served?.agreed() }
    }
    connections[ObjectIdentifier(served)] = served
    crowd.add(served.peer)
    opened += 1
    if connectionCount > limits.connections { makeRoom() }
    // The per-address limit applies only if authentication is enabled. An unauthenticated server does not restrict
    // clients by address either.
    let isCrowd = lock.door != nil && crowd.count(of: served.peer) > limits.connectionsOfOneAddress
    guard connectionCount > limits.connections || isCrowd else {
      served.start()
      return restIfFull()
    }
    refused += 1
    // A 503 cannot be sent before the TLS handshake completes, and waiting for that would occupy a slot.
    if lock.tls == nil { served.refuse(isCrowd: isCrowd) } else { served.abort() }
  }

  /// Pauses the listener if the server is full, so that new connections wait in the listen backlog for a free slot.
  /// With a low file descriptor limit, a few dozen concurrent requests fill every slot.
  private func restIfFull() {
    guard limits.patience > .zero, !isRefusing, !isDraining, !hasRoom else { return }
    listener.pauseAccepts(for: limits.patience) { [weak self] in self?.refuseForAWhile() }
  }

  private func refuseForAWhile() {
    isRefusing = true
    loop.schedule(after: Self.refusing) { [weak self] in
      self?.isRefusing = false
      self?.restIfFull()
    }
  }

  private var hasRoom: Bool {
    connectionCount < limits.connections
      || connections.values.prefix(Self.lookedAtForRoom).contains(where: \.mayGo)
  }

  /// Whether the listener is paused because the server is full. Keep-alive is disabled meanwhile, to free slots.
  var isCrowded: Bool { listener.isPaused }

  /// Resumes a paused listener if a slot is available. Called when a connection closes or becomes idle.
  func roomCame() {
    if listener.isPaused, hasRoom { listener.resume() }
  }

  /// Evicts idle keep-alive connections to free slots for new clients. Those idle longest go first, because a client
  /// that has just connected is about to send a request.
  private func makeRoom() {
    let idle = connections.values.prefix(Self.lookedAtForRoom).compactMap { served in
      (served as? HTTPServerConnection).flatMap { one in one.idleUntil.map { (one, until: $0) } }
    }
    for (connection, _) in idle.sorted(by: { $0.until < $1.until }).prefix(Self.endedForRoom) { connection.abort() }
  }

  /// Flushes the connection's write queue, then closes it.
  func close(afterFlush connection: TCPConnection) {
    closing += 1
    connection.closeAfterFlush(lingeringIn: lingerPlaces) { [self] in
      closing -= 1
      roomCame()
    }
  }

  /// Charges `count` bytes to the memory budget for buffered request bodies and WebSocket messages. A negative `count`
  /// releases bytes. Throws 503 if the budget would be exceeded.
  func collect(_ count: Int) throws(HTTPError) {
    guard collectedBytes + count <= limits.collectedBytes else {
      throw HTTPError(status: 503, reason: "\(collectedBytes) bytes of other requests are being read; try again soon.")
    }
    collectedBytes += count
  }

  func forget(_ connection: any ServedConnection) {
    if connections.removeValue(forKey: ObjectIdentifier(connection)) != nil { crowd.remove(connection.peer) }
    roomCame()
  }

  /// Replaces the object that serves a connection after a protocol upgrade.
  func replace(_ connection: any ServedConnection, by successor: any ServedConnection) {
    connections[ObjectIdentifier(connection)] = nil
    connections[ObjectIdentifier(successor)] = successor
  }

  /// The value of the `Date` response header (RFC 9110, section 6.6.1), formatted at most once per second.
  var date: [UInt8] { clock.bytes(at: WallClock.now) }
}
