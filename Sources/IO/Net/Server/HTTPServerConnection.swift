import Clockwork
import HTTP
import Loop
import TLS

/// The server side of one HTTP/1.1 connection. It parses requests and passes each to the server's `HTTPHandler` as an
/// exchange (`HTTPExchange`, one request and its response), one at a time and in order.
///
/// The parser emits events: a request's head (request line and headers), pieces of its body, and its end. It runs only
/// while those events have a consumer: it pauses while the handler is not reading the request body, and between the end
/// of a request and the end of its response. Input is then buffered until it reaches `maxPipelinedBytes`. After that
/// the socket is no longer read, so TCP flow control provides the backpressure.
final class HTTPServerConnection: TCPConnectionDelegate, ServedConnection, @unchecked Sendable {
  // Guarded by: the event loop's thread.
  private let connection: TCPConnection
  private let server: HTTPServer
  private var parser: HTTPRequestParser
  private var exchange: HTTPExchange?
  private let startedAt: Instant
  private var hasReceivedRequest = false
  /// The names in the client's TLS certificate, read at the first request.
  private lazy var clientNames = connection.tls?.peerNames
  /// The WebSocket that this connection was upgraded to. No further requests are parsed once it is set.
  private var webSocket: WebSocketConnection?
  /// The bytes received but not yet parsed.
  private var unparsedInput: [UInt8] = []
  /// Whether the parser loop is running. The handler is called from that loop and may call back into this object, which
  /// must not start the loop again.
  private var isParsing = false
  /// Whether the client has half-closed the connection: it sends nothing more, but is still reading.
  private var peerHalfClosed = false
  /// The number of body bytes of the current request that were discarded because its response was already complete.
  private var discardedBodyBytes = 0
  /// The number of body bytes received since the body deadline was last set.
  private var bodyBytes = 0
  /// Whether the timeout for the request head has been started. It runs from the head's first byte, and further bytes
  /// do not extend it.
  private var isHeadTimeoutSet = false
  /// The expiry time of whichever timeout currently applies: idle, request head, request body or write.
  private var deadline: Instant?
  private var deadlineTimer: LoopTimer?
  /// The time at which `deadlineTimer` fires, which may be earlier than `deadline`.
  private var timerDue = Instant.distantFuture
  /// The value of the connection's `sentBytes` when the deadline was set, used to detect a stalled write.
  private var sentBytesWhenDeadlineSet = 0

  init(_ connection: TCPConnection, server: HTTPServer) {
    self.connection = connection
    self.server = server
    startedAt = connection.loop.now
    parser = HTTPRequestParser(limits: server.limits.message)
    connection.delegate = self
  }

  var loop: EventLoop { connection.loop }
  var peer: SocketAddress { connection.peer }
  /// Whether the write queue is above its high watermark.
  var isCongested: Bool { connection.isCongested }
  var queuedBytes: Int { connection.queuedBytes + (exchange?.backlogBytes ?? 0) }
  var hasUnsentResponse: Bool { queuedBytes > 0 || exchange?.isStreaming == true }

  /// The time at which this connection times out, if it is idle. It is not idle while a response is pending or a
  /// request is partly received. A new connection without a request becomes idle only after `acceptTimeout`, so that
  /// the client has time to send one.
  var idleDeadline: Instant? {
    guard exchange == nil, parser.isIdle, unparsedInput.isEmpty, queuedBytes == 0 else { return nil }
    return hasReceivedRequest || loop.now - startedAt >= server.limits.acceptTimeout ? deadline : nil
  }

  var isEvictable: Bool { idleDeadline != nil }

  func start() {
    connection.startReading()
    setDeadline(isOverTLS ? server.limits.headTimeout : server.limits.idleTimeout)
  }

  /// Starts the idle timeout once the TLS handshake has completed.
  func tlsHandshakeCompleted() { setDeadline(server.limits.idleTimeout) }

  var caller: Caller? { exchange?.caller }
  var isOverTLS: Bool { connection.tls != nil }

  /// Sends a 503 for too many connections and closes the connection, without reading a request.
  ///
  /// - Parameter exceedsAddressLimit: whether the per-address limit was exceeded, rather than the server-wide limit.
  func reject(exceedsAddressLimit: Bool) {
    let cause =
      exceedsAddressLimit
      ? "This server already has \(server.limits.maxConnectionsPerAddress) connections from your address"
      : "This server already has \(server.limits.maxConnections) connections\(server.limits.fileLimitHint)"
    let problem = Problem(
      status: 503, code: "too_many_connections", title: "Too many connections",
      detail: "\(cause); reuse one, or try again soon.", retryAfter: 1)
    respondAndClose(problem)
  }

  /// Closes the connection if no request is in progress, after flushing the rest of the last response. Does nothing if
  /// a request is in progress.
  func closeWhenIdle() {
    if exchange == nil, parser.isIdle { closeAfterFlush() }
  }

  /// Closes the connection immediately and notifies the exchange in progress.
  func abort() {
    connection.close()
    tearDown()
  }

  // MARK: Reading

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    if unparsedInput.isEmpty {
      let consumed = parse(bytes)
      if consumed < bytes.count, connection.isOpen { bufferInput(bytes.extracting(consumed..<bytes.count)) }
    } else {
      bufferInput(bytes)
    }
    parseBufferedInput()
  }

  private func bufferInput(_ bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { unparsedInput.append(contentsOf: $0) }  // The bytes are copied while valid.
  }

  /// Parses buffered input while it has a consumer, then pauses or resumes reading from the socket. The parser runs
  /// even if the buffer is empty, because it may still have to emit the end of a body.
  func parseBufferedInput() {
    if !isParsing, wantsInput {
      let input = unparsedInput
      let consumed = parse(input.span)
      unparsedInput = consumed == input.count ? [] : Array(input[consumed...])
    }
    if !isParsing, let webSocket { return handOver(to: webSocket) }
    guard connection.isOpen else { return }
    if peerHalfClosed {
      if exchange == nil { closeAfterFlush() }
      return
    }
    if !wantsInput, unparsedInput.count >= server.limits.maxPipelinedBytes {
      connection.pauseReading()
    } else {
      connection.startReading()
    }
  }

  /// Whether the parser's next event has a consumer.
  private var wantsInput: Bool { connection.isOpen && webSocket == nil && (exchange?.wantsBody ?? true) }

  /// Runs the parser over `bytes` while its events have a consumer. Returns the number of bytes consumed.
  private func parse(_ bytes: Span<UInt8>) -> Int {
    isParsing = true
    defer { isParsing = false }
    var offset = 0
    do throws(HTTPError) {
      while wantsInput, let event = try parser.next(in: bytes, at: &offset) {
        if case .head(let head) = event {
          // A request without a body is complete after its head, so consume its `end` event before calling the handler.
          let isComplete = head.framing == .none
          if isComplete { _ = try parser.next(in: bytes, at: &offset) }
          startExchange(head, isComplete: isComplete)
        } else {
          handleParserEvent(event, in: bytes)
        }
      }
    } catch {
      fail(error)
      return bytes.count
    }
    if exchange == nil, !parser.isIdle, !isHeadTimeoutSet {
      isHeadTimeoutSet = true
      setDeadline(server.limits.headTimeout)
    }
    return offset
  }

  private func handleParserEvent(_ event: HTTPRequestParser.Event, in bytes: Span<UInt8>) {
    switch event {
    case .head: break
    case .body(let range):
      guard let exchange else { return }
      if exchange.isResponseComplete { return discard(range.count) }
      bodyBytes += range.count
      if bodyBytes >= server.limits.bodyBytesPerTimeout { resetBodyTimeout() }
      // The bytes are copied while valid.
      exchange.bodyArrived(bytes.extracting(range).withUnsafeBufferPointer { Array($0) })
    case .end:
      clearReadDeadline()
      exchange?.bodyEnded()
      finishExchangeIfDone()
    }
  }

  private func startExchange(_ head: HTTPRequestHead, isComplete: Bool) {
    clearReadDeadline()
    isHeadTimeoutSet = false
    hasReceivedRequest = true
    discardedBodyBytes = 0
    let exchange = HTTPExchange(head, isComplete: isComplete, connection: self)
    self.exchange = exchange
    // The headers are checked here so that no handler can omit the check: `Host` for every request, and `Origin` for
    // unsafe methods such as POST. A web page from another origin must not be able to read or change anything.
    do throws(HTTPError) {
      try OriginPolicy.checkHost(head, allowedHosts: server.allowedHosts)
      if !head.isSafe { try OriginPolicy.checkOrigin(head, allowedHosts: server.allowedHosts) }
    } catch {
      return exchange.respond(error)
    }
    if let mark = head.headers[RedirectMark.fieldName], !server.handler.accepts(redirectMark: mark) {
      return exchange.respond(RedirectMark.refusal)
    }
    guard let authenticator = server.security.authenticator else { return server.handler.handle(exchange) }
    authenticator.authorize(exchange, requiring: server.handler.role(for: head), from: clientNames) {
      server.handler.handle(exchange)
    }
  }

  /// Returns whether the declared length of a request body is too large to read and discard. If such a body is left
  /// unread, the connection closes after the response. That response must not advertise keep-alive, because the
  /// client's next request would be lost.
  func isTooLongToDiscard(_ framing: HTTPFraming) -> Bool {
    if case .length(let count) = framing { count > server.limits.maxDiscardedBytes } else { false }
  }

  private func discard(_ count: Int) {
    discardedBodyBytes += count
    if discardedBodyBytes > server.limits.maxDiscardedBytes { closeAfterFlush() }
  }

  // MARK: Interface for the exchange

  func write(_ body: (inout [UInt8]) -> Void) {
    connection.write(body)
    startWriteTimeoutIfNeeded()
  }

  func write(slices: [ArraySlice<UInt8>]) {
    connection.write(slices: slices)
    startWriteTimeoutIfNeeded()
  }

  private func startWriteTimeoutIfNeeded() {
    if connection.queuedBytes > 0, deadline == nil { setDeadline(server.limits.writeTimeout) }
  }

  var date: [UInt8] { server.date }
  func recordResponse(route: Int?, status: Int) { server.requestCounts.record(route: route, status: status) }

  /// Returns whether the connection may stay open after the response to `request`. It may not while the server is
  /// shutting down (`isDraining`) or has paused accepting at its connection limit (`isAtCapacity`).
  func keepsAlive(_ request: HTTPRequestHead) -> Bool {
    request.keepsAlive && !server.isDraining && !server.isAtCapacity
  }

  /// Starts the body timeout and resumes parsing. Called when the handler starts or resumes reading the body.
  func resumeReadingBody() {
    resetBodyTimeout()
    parseBufferedInput()
  }

  private func resetBodyTimeout() {
    bodyBytes = 0
    if exchange?.bodyMayIdle == true { clearReadDeadline() } else { setDeadline(server.limits.bodyTimeout) }
  }

  func suspendBodyTimeout() { clearReadDeadline() }

  var allowedHosts: Set<String> { server.allowedHosts }

  var responseBudget: ResponseBudget { server.responseBudget }

  /// Charges `count` bytes to the memory budget that all connections share, or releases them if `count` is negative.
  func reserveMemory(_ count: Int) throws(HTTPError) { try server.reserveMemory(count) }

  /// Called when the handler has completed its response. Finishes the exchange if possible, and resumes parsing unless
  /// the parser loop is already running.
  func responseCompleted() {
    finishExchangeIfDone()
    if !isParsing { parseBufferedInput() }
  }

  private func finishExchangeIfDone() {
    guard let exchange, exchange.isResponseComplete else { return }
    if exchange.mustClose { return closeAfterFlush() }
    guard exchange.bodyIsComplete else {
      // To reach the next request, the rest of the body is parsed and discarded, up to `maxDiscardedBytes`. A client
      // that is waiting for 100 (Continue) may never send the body, so its connection is closed instead.
      if exchange.awaitsContinue { closeAfterFlush() } else { setDeadline(server.limits.bodyTimeout) }
      return
    }
    self.exchange = nil
    if server.isDraining { return closeAfterFlush() }
    setDeadline(server.limits.idleTimeout)
    // A server at its connection limit can evict an idle connection to accept a waiting client. This connection counts
    // as idle only once the last bytes of the response have been sent, so the server's check is deferred to the next
    // iteration of the event loop.
    if server.isAtCapacity { connection.loop.execute { [server] in server.resumeAcceptingIfPossible() } }
  }

  // MARK: Switching protocols

  /// Upgrades the connection to a WebSocket after the 101 response is written. Input that followed the request is
  /// handed over now or, if the handler was called from the parser loop, as soon as that loop returns.
  func upgradeToWebSocket(_ makeDelegate: (WebSocketConnection) -> any WebSocketDelegate) {
    let socket = WebSocketConnection(connection, server: server, of: exchange?.caller, makeDelegate)
    webSocket = socket
    exchange = nil
    cancelDeadline()
    server.replace(self, by: socket)
    parseBufferedInput()
  }

  private func handOver(to webSocket: WebSocketConnection) {
    webSocket.startReading(initialBytes: unparsedInput)
    unparsedInput = []
  }

  // MARK: Closing

  func limitUnacknowledgedData(to timeout: Duration) { connection.setUserTimeout(to: timeout) }

  /// Makes the connection send a TCP reset if it closes before its output has been flushed, so that the client can
  /// detect a truncated response.
  func resetUnlessFlushed() { connection.resetsUnlessFlushed = true }

  func connectionDrained(_ connection: TCPConnection) { exchange?.drained() }

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    // `error` is nil if the client has half-closed the connection, as `nc -N` does, or has left. If the handler has
    // already ended its response, the client still receives all of it. If the handler has not, it decides.
    guard error != nil || !(exchange?.isResponseComplete ?? true) else { return closeAfterFlush() }
    if error == nil, let exchange, exchange.isEnding || exchange.outlastsHalfClose && exchange.bodyIsComplete {
      peerHalfClosed = true
      return probeOnceSilent(remaining: HTTPServerLimits.maxHalfCloseProbes)
    }
    // A TCP connection that is already closing is not aborted, because its TLS layer may still be flushing a plaintext
    // error response to a client that did not use TLS.
    if connection.isOpen { abort() } else { tearDown() }
  }

  /// Only a write shows whether a client that has half-closed is still reading: one that has left responds with a TCP
  /// reset. So a silent response, such as a long poll, writes a probe. TCP keepalive detects a later departure.
  private func probeOnceSilent(remaining: Int) {
    guard remaining > 0 else { return }
    let sentBytes = connection.sentBytes
    loop.schedule(after: server.limits.halfCloseTimeout) { [weak self] in
      guard let self, connection.isOpen else { return }
      guard queuedBytes == 0, connection.sentBytes == sentBytes else { return probeOnceSilent(remaining: remaining) }
      guard let probe = exchange?.probe else { return abort() }
      write { $0 += probe }
      probeOnceSilent(remaining: remaining - 1)
    }
  }

  /// Handles a malformed or timed-out request, after which the rest of the input cannot be parsed. An exchange that is
  /// waiting for its body is notified, and its response is the last on this connection.
  private func fail(_ error: HTTPError) {
    guard let exchange else {
      recordResponse(route: nil, status: error.status)
      return respondAndClose(Problem(error))
    }
    if exchange.isResponseComplete { closeAfterFlush() } else { exchange.bodyFailed(error) }
  }

  private func respondAndClose(_ problem: Problem) {
    let body = problem.json()
    var headers: HTTPHeaders = ["Content-Type": "application/problem+json"]
    if let seconds = problem.retryAfter { headers.add("Retry-After", String(seconds)) }
    connection.write { output in
      HTTPWire.appendResponseHead(
        status: problem.status, headers: headers, framing: .length(body.count), keepsAlive: false, date: server.date,
        extraLines: HTTPExchange.constantFields, to: &output)
      output += body
    }
    closeAfterFlush()
  }

  private func closeAfterFlush() {
    server.close(afterFlush: connection)
    tearDown()
  }

  private func tearDown() {
    cancelDeadline()
    let exchange = self.exchange
    self.exchange = nil
    server.unregister(self)
    exchange?.connectionEnded()
  }

  // MARK: Deadlines

  private func cancelDeadline() {
    deadline = nil
    deadlineTimer?.cancel()
    deadlineTimer = nil
  }

  /// Cancels the idle, request head or request body timeout. If output is queued, starts the write timeout instead.
  private func clearReadDeadline() {
    deadline = nil
    if connection.queuedBytes > 0 { setDeadline(server.limits.writeTimeout) }
  }

  /// Sets the deadline to `duration` from now. The connection's single timer is not rescheduled for every request: when
  /// it fires, it checks whether the deadline has been extended.
  private func setDeadline(_ duration: Duration) {
    let due = loop.now + duration
    deadline = due
    sentBytesWhenDeadlineSet = connection.sentBytes
    if let deadlineTimer, deadlineTimer.isPending, timerDue <= due { return }
    armTimer(due)
  }

  private func armTimer(_ due: Instant) {
    deadlineTimer?.cancel()
    timerDue = due
    deadlineTimer = loop.schedule(at: due) { [weak self] in self?.deadlineTimerFired() }
  }

  private func deadlineTimerFired() {
    guard let deadline, connection.isOpen else { return }
    if deadline > loop.now { return armTimer(deadline) }
    self.deadline = nil
    handleTimeout()
  }

  /// Handles an expired deadline. The state of the connection determines which timeout it was.
  private func handleTimeout() {
    if connection.queuedBytes > 0 {
      // A slow reader is allowed. Only one that has made no progress is disconnected.
      if connection.sentBytes == sentBytesWhenDeadlineSet { abort() } else { setDeadline(server.limits.writeTimeout) }
    } else if let exchange {
      if exchange.isResponseComplete {
        closeAfterFlush()
      } else if exchange.wantsBody, !exchange.bodyMayIdle {
        fail(Self.requestTimeout)
      }
    } else if parser.isIdle {
      abort()
    } else {
      fail(Self.requestTimeout)
    }
  }

  private static let requestTimeout = HTTPError(status: 408, reason: "The request did not arrive in time.")
}
