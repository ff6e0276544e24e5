import HTTP
package import Loop
package import TLS

/// An HTTP/1.1 server on one loop: keep-alive, pipelining, streamed bodies in both directions, WebSockets.
package final class HTTPServer: @unchecked Sendable {
  // Guarded by: the loop's thread; each entry asserts it.

  /// Of the connections, where there is no place for one more.
  private static let lookedAtForRoom = 1_024
  private static let endedForRoom = 16
  /// In which all who waited in vain are told so, before others wait.
  private static let refusing: Duration = .milliseconds(50)

  package let loop: EventLoop
  let limits: HTTPServerLimits
  let handler: any HTTPHandler
  /// By which it is asked for, besides its addresses: who opened a page of it by one of them may act with it.
  private(set) var ownNames: Set<String>
  private let givenNames: Set<String>
  /// What its connections speak, and whom it lets in; connections that are there speak on as they began.
  package var lock: ServerLock {
    didSet {
      ownNames = givenNames.union(lock.hosts.map { $0.lowercased() })
      // What a withdrawn token has opened ends with it.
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
  /// Connections that are closed but for what is queued.
  private var closing = 0
  /// Whether those who have waited in vain are being told so.
  private var isRefusing = false
  private let lingerPlaces: LingerPlaces
  private var collectedBytes = 0
  /// Connections ever accepted, and those that were one too many.
  private(set) var opened = 0
  private(set) var refused = 0
  var requests: RequestCounts

  /// - Parameter names: hosts by which others call it, besides this machine's own name.
  /// - Throws: `LoopError` with `addressInUse`, `badAddress` or `exhausted`.
  package init(
    loop: EventLoop, address: SocketAddress, names: [String] = [], limits: HTTPServerLimits = HTTPServerLimits(),
    security: TLSContext? = nil, handler: any HTTPHandler
  ) throws(LoopError) {
    (self.loop, self.limits, self.handler) = (loop, limits, handler)
    lock = ServerLock(tls: security)
    givenNames = Set((names + [HostName.own].compactMap { $0 }).map { $0.lowercased() })
    ownNames = givenNames
    lingerPlaces = LingerPlaces(limit: limits.lingering)
    requests = RequestCounts(routes: handler.routes)
    listener = try TCPListener(loop: loop, address: address) { [weak self] connection in
      if let self { accept(connection) } else { connection.close() }
    }
    listener.onExhausted = { [weak self] in self?.makeRoom() }
  }

  package var localAddress: SocketAddress { listener.localAddress }
  /// Those included whose last answer is still being sent.
  package var connectionCount: Int { connections.count + closing }
  /// Ended connections that wait for their peers to have read the end.
  package var lingeringCount: Int { lingerPlaces.taken }
  /// Bytes of answers that were written and that their readers have not taken.
  package var queuedBytes: Int { connections.values.reduce(0) { $0 + $1.queuedBytes } }

  /// Its requests do not wait while the loop works through a backlog of other events.
  package func makeUrgent() { listener.makeUrgent() }

  /// Frees the port and lets the connections end: idle ones at once, the others behind the answer in progress. A
  /// WebSocket's delegate is told, and closes it once nothing is owed to its peer.
  package func stopAccepting() {
    loop.assertCurrent()
    isDraining = true
    listener.close()
    for connection in connections.values { connection.endOnceIdle() }
  }

  /// Ends every connection now; exchanges in progress are aborted.
  package func close() {
    stopAccepting()
    for connection in connections.values { connection.abort() }
  }

  /// Whether some answer has begun that its peer has not got in full: parts of it are still to be written, or to be
  /// taken by the kernel, or it is a WebSocket's Close that the peer has not answered.
  package var hasUnsentAnswers: Bool {
    loop.assertCurrent()
    return closing > 0 || connections.values.contains { $0.hasUnsentAnswer }
  }

  private func accept(_ connection: TCPConnection) {
    let served = HTTPServerConnection(connection, server: self)
    if let context = lock.tls {
      connection.secure(by: TLSStream(accepting: context)) { [weak served] in served?.agreed() }
    }
    connections[ObjectIdentifier(served)] = served
    crowd.add(served.peer)
    opened += 1
    if connectionCount > limits.connections { makeRoom() }
    // An open server is as open to a crowd behind one address.
    let isCrowd = lock.door != nil && crowd.count(of: served.peer) > limits.connectionsOfOneAddress
    guard connectionCount > limits.connections || isCrowd else {
      served.start()
      return restIfFull()
    }
    refused += 1
    // Nothing can be said before both sides agree on TLS, and to wait for that would hold the place.
    if lock.tls == nil { served.refuse(isCrowd: isCrowd) } else { served.abort() }
  }

  /// With few descriptors a few dozen requests at once are all places: the next ones wait for the end of those.
  private func restIfFull() {
    guard limits.patience > .zero, !isRefusing, !isDraining, !hasRoom else { return }
    listener.rest(for: limits.patience) { [weak self] in self?.refuseForAWhile() }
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

  /// Others wait for a connection to end: then none is kept for a later request.
  var isCrowded: Bool { listener.isResting }

  /// A connection has ended, or only rests.
  func roomCame() {
    if listener.isResting, hasRoom { listener.resume() }
  }

  /// Who only keeps a connection gives it up to somebody new, who could not be answered otherwise. The one that has
  /// rested longest is the first to go: who has just come is about to ask.
  private func makeRoom() {
    let idle = connections.values.prefix(Self.lookedAtForRoom).compactMap { served in
      (served as? HTTPServerConnection).flatMap { one in one.idleUntil.map { (one, until: $0) } }
    }
    for (connection, _) in idle.sorted(by: { $0.until < $1.until }).prefix(Self.endedForRoom) { connection.abort() }
  }

  /// Sends what is queued, then closes.
  func close(afterFlush connection: TCPConnection) {
    closing += 1
    connection.closeAfterFlush(lingeringIn: lingerPlaces) { [self] in
      closing -= 1
      roomCame()
    }
  }

  /// Takes `count` bytes more for bodies and messages that are held in memory, or gives them back if negative.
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

  /// The same connection, with another protocol on it.
  func replace(_ connection: any ServedConnection, by successor: any ServedConnection) {
    connections[ObjectIdentifier(connection)] = nil
    connections[ObjectIdentifier(successor)] = successor
  }

  /// The `Date` of an answer, RFC 9110 section 6.6.1, made once a second.
  var date: [UInt8] { clock.bytes(at: WallClock.now) }
}
