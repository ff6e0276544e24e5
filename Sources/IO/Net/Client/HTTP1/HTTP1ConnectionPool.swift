import Clockwork
import Loop
import TLS

/// The properties that requests to an origin (a host and port) must have in common to share a connection pool.
enum PoolKey: Hashable {
  struct Tunnel: Hashable {
    let proxy: String
    let authorization: [UInt8]?
  }

  case plain
  /// A TLS connection, optionally through a proxy tunnel. For a request to a cluster member, `member` is the name that
  /// the server's certificate must contain.
  case tls(TLSClientSettings, member: String?, Tunnel?)
}

/// A connection pool: the interchangeable HTTP/1.1 connections to one origin, and the transfers (requests in progress)
/// waiting for one.
///
/// A transfer takes an idle connection if there is one. Otherwise it is queued, and gets whichever comes first: a
/// connection that another transfer releases, or permission to dial (to establish a new connection). Just before that,
/// `HTTPTransfer.confirmStart` checks that the transfer should still run.
///
/// Guarded by: the client's event loop.
final class HTTP1ConnectionPool {
  let key: PoolKey
  let origin: Origin
  /// The client's built-in HTTP/1.1 implementation, which holds the limits that all pools share: `handshakes` caps
  /// concurrent TLS handshakes, and `backpressure` delays requests while the consumer of responses has fallen behind.
  let engine: HTTP1Engine
  /// The TLS session tickets with which new connections resume a session.
  @exclusivity(unchecked) var tickets = SessionTickets()

  /// The idle connections, most recently used last.
  @exclusivity(unchecked) private var idle: [HTTP1Connection] = []
  @exclusivity(unchecked) private var queue = LinkedList<HTTPTransfer>()
  /// The dials in progress that a specific transfer is waiting for.
  @exclusivity(unchecked) private var claimedDials = LinkedList<HTTP1Dial>()
  /// The dials that are still in progress although their transfer has taken an idle connection instead. Their
  /// connections go to the next queued transfers.
  @exclusivity(unchecked) private var unclaimedDials = LinkedList<HTTP1Dial>()
  /// The number of additional dials that may start now. Each dial uses one credit. As in TCP slow start, a dial that
  /// succeeds gives two back; one that fails or is canceled gives one back.
  @exclusivity(unchecked) private var dialCredit: Int
  @exclusivity(unchecked) private var openCount = 0
  /// The policy that decides whether to dial or to wait when all connections are busy.
  @exclusivity(unchecked) private var growth: PoolGrowth
  /// The timer that calls `serve()` again while `growth` is delaying a dial, in the hope that a busy connection becomes
  /// idle first.
  @exclusivity(unchecked) private var growthTimer: (due: Instant, handle: LoopTimer)?
  /// Whether the latest response left its connection open. If not, waiting for a busy connection is pointless.
  @exclusivity(unchecked) private var serverKeepsAlive = true

  init(_ key: PoolKey, at origin: Origin, in engine: HTTP1Engine) {
    self.key = key
    self.origin = origin
    self.engine = engine
    dialCredit = key == .plain ? ClientLimits.initialDials.plain : ClientLimits.initialDials.tls
    growth = PoolGrowth(isTLS: key != .plain)
  }

  var isEmpty: Bool { openCount == 0 && queue.isEmpty && claimedDials.isEmpty && unclaimedDials.isEmpty }

  // MARK: Transfers

  /// Gives `transfer` an idle connection, or queues it.
  func acquire(for transfer: HTTPTransfer) {
    if queue.isEmpty, hasIdleConnection(for: transfer), engine.backpressure?.admitOrEnqueue(self) ?? true {
      if transfer.confirmStart() { takeIdle().assign(to: transfer) }
      return
    }
    queue.append(transfer)
    serve()
  }

  func cancel(_ transfer: HTTPTransfer) {
    queue.remove(transfer)
    notifyOriginIfEmpty()
  }

  /// Assigns idle connections to the waiting transfers, and dials new ones as far as the limits allow.
  func serve() {
    while let transfer = queue.first {
      let canReuse = hasIdleConnection(for: transfer)
      guard canReuse || mayDial(for: transfer) else { return }
      guard engine.backpressure?.admitOrEnqueue(self) ?? true else { return }
      let handshakes = canReuse || key == .plain ? nil : engine.handshakes
      guard handshakes?.acquire(for: self) ?? true else { return }
      queue.remove(transfer)
      if !transfer.confirmStart() {
        handshakes?.release()
      } else if canReuse {
        takeIdle().assign(to: transfer)
      } else {
        dial(for: transfer, handshakes)
      }
    }
    // If idle connections are left after the queue is empty, they go to transfers that are still waiting for their own
    // dial.
    while let dial = claimedDials.first, let transfer = dial.transfer, transfer.isActive,
      hasIdleConnection(for: transfer)
    {
      unclaim(dial)
      takeIdle().assign(to: transfer)
    }
  }

  func close() {
    growthTimer.take()?.handle.cancel()
    while let dial = unclaimedDials.first { cancel(dial) }
    while let connection = idle.last { connection.close() }
  }

  private func notifyOriginIfEmpty() { if isEmpty { origin.poolDidEmpty(self) } }

  // MARK: Connections

  /// Adds `connection` to the idle list without serving the queue. The outcome of the request that just ended may make
  /// the rate limiter (`RequestGate`) delay the next one. The caller must therefore report that outcome first, and then
  /// call `serve()`.
  func connectionDidBecomeIdle(_ connection: HTTP1Connection) {
    idle.append(connection)
    engine.connectionDidBecomeIdle(connection)
  }

  func requestDidStart() { growth.requestDidStart(isOnlyRequest: openCount - idle.count == 1, at: engine.loop.now) }

  func responseDidEnd(of transfer: HTTPTransfer, latency: Duration, keepsAlive: Bool) {
    serverKeepsAlive = keepsAlive
    let isForwarded = key == .plain && transfer.hop?.route.proxy != nil
    growth.responseDidEnd(latency: latency, isForwarded: isForwarded, at: engine.loop.now)
  }

  func connectionDidClose(_ connection: HTTP1Connection, wasIdle: Bool) {
    if wasIdle, let index = idle.last === connection ? idle.count - 1 : idle.firstIndex(where: { $0 === connection }) {
      idle.remove(at: index)
    }
    openCount -= 1
    engine.connectionDidClose(connection)
    // The reason why the connection closed may make the rate limiter (`RequestGate`) delay the next request. The queue
    // is therefore served later, after the rate limiter has been notified.
    if !queue.isEmpty { engine.loop.schedule(after: .zero) { self.serve() } }
    notifyOriginIfEmpty()
  }

  /// Returns whether `transfer` can use the most recently used idle connection. As a side effect, first closes obsolete
  /// connections at the end of `idle`.
  ///
  /// A request that must not be resent would fail if the server closed the connection just as it was sent. Such a
  /// request may use the connection only if the origin's keep-alive history makes that unlikely.
  private func hasIdleConnection(for transfer: HTTPTransfer) -> Bool {
    let now = engine.loop.now
    while let newest = idle.last, newest.isObsolete(at: now) { newest.close() }
    guard let newest = idle.last, transfer.mayReuseConnection else { return false }
    guard !transfer.isRetryable else { return true }
    origin.keepAlive.recordStillOpen(now - idle[0].idleSince)
    return origin.keepAlive.isSafeToReuse(after: now - newest.idleSince)
  }

  private func takeIdle() -> HTTP1Connection {
    let connection = idle.removeLast()
    engine.connectionDidBecomeBusy(connection)
    return connection
  }

  // MARK: Dials

  /// Returns whether to dial a new connection for `transfer` now. If `growth` delays the dial, also sets `growthTimer`
  /// to check again.
  private func mayDial(for transfer: HTTPTransfer) -> Bool {
    guard dialCredit > 0, queue.count > unclaimedDials.count else { return false }
    guard let maxWait = engine.maxReuseWait(of: transfer, isTLS: key != .plain) else { return true }
    guard openCount > 0 else {
      // This pool has no connection yet. If its first TLS handshake is in progress and the CPU is busy with handshakes,
      // a second one would delay all hosts more than it would speed up this host.
      let awaitsFirstHandshake = key != .plain && dialCredit < ClientLimits.initialDials.tls
      return !(awaitsFirstHandshake && engine.handshakes.isBusy)
    }
    guard serverKeepsAlive, transfer.mayReuseConnection,
      transfer.request.isRetryable || origin.keepAlive.isSafeToReuse(after: .zero)
    else { return true }
    let connections = openCount + claimedDials.count + unclaimedDials.count
    let due = growth.nextDial(
      queued: queue.count, connections: connections, maxWait: maxWait, load: engine.load)
    guard due > engine.loop.now else { return true }
    // `due` depends on `engine.load`, which changes without notice. The timer therefore fires after at most
    // `slowDialThreshold`, even if `due` is later.
    let recheckAt = min(due, engine.loop.now + ClientLimits.slowDialThreshold)
    if recheckAt < growthTimer?.due ?? .distantFuture {
      growthTimer?.handle.cancel()
      let handle = engine.loop.schedule(at: recheckAt) { [self] in
        growthTimer = nil
        serve()
      }
      growthTimer = (recheckAt, handle)
    }
    return false
  }

  private func dial(for transfer: HTTPTransfer, _ handshakes: HandshakeQueue?) {
    engine.closeSurplusIdleConnections()
    dialCredit -= 1
    let dial = HTTP1Dial(for: transfer, in: self, handshakes: handshakes)
    claimedDials.append(dial)
    transfer.didStart(dial)
    dial.start()
  }

  private func unclaim(_ dial: HTTP1Dial) {
    claimedDials.remove(dial)
    dial.detachTransfer()
    unclaimedDials.append(dial)
  }

  private func unlink(_ dial: HTTP1Dial) {
    if dial.transfer == nil { unclaimedDials.remove(dial) } else { claimedDials.remove(dial) }
  }

  /// Cancels a dial that is no longer needed, because its transfer has ended or the pool is closing.
  func cancel(_ dial: HTTP1Dial) {
    unlink(dial)
    dial.cancel()
    returnCredit(of: dial, doubled: false)
    notifyOriginIfEmpty()
  }

  /// Handles a slow dial by giving two credits back now, as if the dial had succeeded. Without this, dials to a dead
  /// host would hold all credit until the connect timeout. Only a few requests would fail in each timeout period, and
  /// the rest would wait in the queue.
  func dialIsSlow(_ dial: HTTP1Dial) { returnCredit(of: dial, doubled: true) }

  func dial(_ dial: HTTP1Dial, didConnect connection: HTTP1Connection) {
    unlink(dial)
    openCount += 1
    engine.connectionDidOpen()
    if let transfer = dial.transfer ?? nextTransferForUnclaimedDial() {
      connection.assign(to: transfer)
    } else {
      connection.becomeIdle()
    }
    returnCredit(of: dial, doubled: true)
  }

  func dial(_ dial: HTTP1Dial, didFail failure: HTTP1Dial.Failure) {
    unlink(dial)
    dial.report(failure)
    returnCredit(of: dial, doubled: false)
    notifyOriginIfEmpty()
  }

  /// Dequeues the transfer that gets the connection of an unclaimed dial. A new connection is safe for any transfer,
  /// even one that must not be resent.
  private func nextTransferForUnclaimedDial() -> HTTPTransfer? {
    while let transfer = queue.popFirst() {
      if transfer.confirmStart() { return transfer }
    }
    return nil
  }

  /// Gives back the dial's credit and TLS handshake slot, unless that has already happened. Then serves the queue.
  ///
  /// - Parameter doubled: whether to give back two credits instead of one.
  private func returnCredit(of dial: HTTP1Dial, doubled: Bool) {
    if let permit = dial.takePermit() {
      dialCredit += doubled ? 2 : 1
      permit.handshakes?.release()
    }
    serve()
  }
}
