import Clockwork
import Loop
import TLS

/// A dial: an attempt to establish one connection for a connection pool. The TCP connect, the proxy's `CONNECT` tunnel
/// if any, and the TLS handshake share one timeout.
///
/// The pool belongs to the engine, the client's built-in HTTP/1.1 implementation. It starts a dial for a transfer (an
/// HTTP request in progress) that needs a connection. The transfer's `hop` is its current request in a redirect chain.
///
/// Guarded by: the client's event loop.
final class HTTP1Dial: TCPConnectionDelegate, ListElement {
  enum Failure {
    // The client's SSRF protection denies all of the host's addresses.
    case forbidden
    case connect(LoopError)
    case tunnel(String)
    case tls(TLSFailure)
    case closedInHandshake(LoopError?)
    case handshakeTimeout
  }

  /// A dial's share of two concurrency limits: its pool's limit on concurrent dials and, with TLS, the engine's limit
  /// on concurrent handshakes. The pool takes the permit back when the dial ends, or when the dial has lasted
  /// `ClientLimits.slowDialThreshold`.
  struct Permit {
    let handshakes: HandshakeQueue?
  }

  private enum State {
    // The dial has not started, or is waiting for its `TLSContext`.
    case loadingContext
    case connecting(HappyEyeballsConnector)
    /// The process has run out of file descriptors or local ports, and the dial is waiting to retry.
    case awaitingSocket
    case tunneling(TCPConnection, TunnelHandshake)
    case handshaking(TCPConnection)
    case finished
  }

  let pool: HTTP1ConnectionPool
  /// The transfer that the dial was started for. It is nil once the pool has detached the transfer, for example to give
  /// it a connection that became idle.
  private(set) var transfer: HTTPTransfer?
  var link = ListLink<HTTP1Dial>()

  /// The origin (host and port) to connect to: the proxy if there is one, otherwise the server.
  private let peerOrigin: Origin
  private let addresses: [SocketAddress]
  private let timeout: Duration
  private let deadline: Instant
  private var state = State.loadingContext
  private var permit: Permit?
  private var context: TLSContext?
  private var connectedAt = Instant.zero
  /// The timer for the current step: the deadline of the tunnel and the TLS handshake, the delay in `awaitingSocket`,
  /// or the deferred report of `forbidden`. The TCP connect does not use it, because `HappyEyeballsConnector` has its
  /// own timeout.
  private var timer: LoopTimer?
  /// The timer that reports the dial to its pool as slow. The dial then continues, but gives up its `Permit`.
  private var slowTimer: LoopTimer?

  init(for transfer: HTTPTransfer, in pool: HTTP1ConnectionPool, handshakes: HandshakeQueue?) {
    self.transfer = transfer
    self.pool = pool
    permit = Permit(handshakes: handshakes)
    peerOrigin = transfer.hop?.route.dialed ?? pool.origin
    addresses = pool.engine.addresses(of: peerOrigin, for: transfer)
    timeout = transfer.request.connectTimeout
    deadline = MonotonicClock.now + timeout
  }

  private var loop: EventLoop { pool.engine.loop }

  /// Starts the dial. The outcome is reported to the pool asynchronously, never from within this call.
  func start() {
    // `addresses` omits the addresses that the SSRF protection denies. The request had an allowed address when it was
    // checked earlier, but the DNS records may have changed since then.
    guard !addresses.isEmpty else { return timer = loop.schedule(after: .zero) { self.fail(.forbidden) } }
    slowTimer = loop.schedule(after: ClientLimits.slowDialThreshold) { self.pool.dialIsSlow(self) }
    guard case .tls(let settings, _, _) = pool.key else { return connect() }
    pool.engine.tlsContexts.get(settings) { [self] result in
      guard case .loadingContext = state else { return }
      switch result {
      case .success(let context):
        self.context = context
        connect()
      case .failure(let failure): fail(.tls(failure))
      }
    }
  }

  func detachTransfer() { transfer = nil }
  func takePermit() -> Permit? { permit.take() }

  /// Stops the dial and closes its socket. No outcome is reported to the pool afterward.
  func cancel() {
    switch finish() {
    case .connecting(let dial): dial.cancel()
    case .tunneling(let tcp, _), .handshaking(let tcp): tcp.close()
    case .loadingContext, .awaitingSocket, .finished: break
    }
  }

  // MARK: Steps

  private func connect() {
    let remaining = max(.milliseconds(1), deadline - MonotonicClock.now)
    state = .connecting(
      HappyEyeballsConnector(addresses, on: loop, timeout: remaining) { [self] result in
        switch result {
        case .success(let tcp): connected(tcp)
        case .failure(let error) where error.code == .exhausted && loop.now < deadline: waitForSocket()
        case .failure(let error): fail(.connect(error))
        }
      })
  }

  /// Retries the connect after the process has run out of sockets. If the engine has idle connections, it closes some
  /// to free their sockets, and the retry is immediate. If it has none, the retry is delayed.
  private func waitForSocket() {
    guard !pool.engine.reclaimSockets() else { return connect() }
    state = .awaitingSocket
    transfer?.recordBlocked()
    timer = loop.schedule(after: ClientLimits.socketRetryDelay) { [self] in
      transfer?.didStart(self)
      connect()
    }
  }

  private func connected(_ tcp: TCPConnection) {
    connectedAt = MonotonicClock.now
    guard case .tls(_, _, let tunnel) = pool.key else { return succeed(tcp) }
    tcp.delegate = self
    tcp.startReading()
    timer = loop.schedule(at: deadline) { [self] in
      guard case .tunneling = state else { return fail(.handshakeTimeout) }
      fail(.tunnel("the proxy did not respond to CONNECT within \(timeout.inSeconds) s"))
    }
    guard let tunnel else { return startTLS(tcp) }
    state = .tunneling(tcp, TunnelHandshake())
    tcp.write(
      TunnelHandshake.request(
        to: pool.origin.name, authorization: tunnel.authorization, userAgent: pool.engine.userAgent))
  }

  private func startTLS(_ tcp: TCPConnection) {
    guard let context, case .tls(_, let member, _) = pool.key else { preconditionFailure("TLS without a context") }
    state = .handshaking(tcp)
    let stream = TLSStream(to: pool.origin.host, context, member: member, resuming: pool.tickets.take(for: context))
    tcp.startTLS(with: stream) { self.succeed(tcp) }
  }

  private func succeed(_ tcp: TCPConnection) {
    _ = finish()
    let connection = HTTP1Connection(tcp, context: context, to: peerOrigin, connectedAt: connectedAt, in: pool)
    pool.dial(self, didConnect: connection)
  }

  private func fail(_ failure: Failure) {
    cancel()
    pool.dial(self, didFail: failure)
  }

  /// Cancels the timers, enters the `finished` state, and returns the previous state.
  private func finish() -> State {
    timer.take()?.cancel()
    slowTimer.take()?.cancel()
    return exchange(&state, with: .finished)
  }

  // MARK: TCPConnectionDelegate

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    guard case .tunneling(let tcp, var handshake) = state else { return }
    switch handshake.receive(bytes) {
    case .needsMore: state = .tunneling(tcp, handshake)
    case .established: startTLS(tcp)
    case .failed(let reason): fail(.tunnel(reason))
    }
  }

  func connectionDrained(_ connection: TCPConnection) {}

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    if case .tunneling = state { return fail(.tunnel("the proxy closed the connection in response to CONNECT")) }
    fail(error?.tls.map { .tls($0) } ?? .closedInHandshake(error))
  }

  // MARK: Failures

  /// Fails the dial's transfer with `failure`, or lets it fall back to libcurl after an ALPN mismatch. Does nothing if
  /// the transfer has been detached.
  func report(_ failure: Failure) {
    guard let transfer else { return }
    transfer.dialDidFail()
    switch failure {
    case .forbidden: transfer.fail(.forbidden, "its name now resolves only to denied addresses")
    case .connect(let error): transfer.fail(.connect, errorMessage(of: error))
    case .tunnel(let reason): transfer.fail(.connect, reason)
    // An ALPN mismatch usually means that the server speaks only HTTP/2, so the transfer falls back to libcurl. A
    // request to a cluster member cannot fall back: the certificate must be verified against `memberName` instead of
    // the URL's host, which libcurl cannot do.
    case .tls(let failure) where failure.isALPNMismatch && transfer.request.memberName == nil:
      transfer.http1WasRefused()
    case .tls(let failure):
      let code: HTTPClientError.Code = failure.cause == .localCertificate ? .badRequest : .tls
      transfer.fail(code, failure.userMessage, certificate: failure.certificate)
    case .handshakeTimeout:
      transfer.fail(.connect, "connected, but the TLS handshake did not finish within \(timeout.inSeconds) s")
    case .closedInHandshake(let error):
      let reason = error.map { ": \(LoopError.text(of: $0.errno))" } ?? ""
      transfer.hop?.didCloseDuringHandshake()
      transfer.fail(.tls, "the server closed the connection during the TLS handshake\(reason)")
    }
  }

  private func errorMessage(of error: LoopError) -> String {
    switch error.code {
    case .exhausted: "no socket can be opened: \(LoopError.text(of: error.errno))"
    case .timeout where error.errno == 0: "not connected within \(timeout.inSeconds) s"
    default: "connect: \(LoopError.text(of: error.errno))"
    }
  }
}
