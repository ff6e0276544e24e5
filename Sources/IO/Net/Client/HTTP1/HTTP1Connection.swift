import Clockwork
import HTTP
import Loop
import TLS

/// A keep-alive HTTP/1.1 client connection, which carries one request at a time. It belongs to a pool of the engine
/// (`HTTP1Engine`, the client's built-in alternative to libcurl).
///
/// The pool assigns it to a transfer (`HTTPTransfer`, a caller's request in progress) for one hop: the original
/// request, a redirect or an authentication retry.
///
/// Guarded by: the client's event loop.
final class HTTP1Connection: TCPConnectionDelegate, ListElement, @unchecked Sendable {
  private enum State {
    case idle
    /// The connection is assigned to a transfer that is not yet permitted to send, for example by its rate limiter
    /// (`RequestGate`).
    case reserved(HTTPTransfer)
    case busy(HTTPTransfer)
    /// The response needs a feature that only libcurl has, such as Brotli decoding, so its bytes are being forwarded to
    /// libcurl. If `isFramed` is true, `parser` still parses the bytes to find the end of the response. If it is false,
    /// parsing has failed and the end is unknown.
    case relaying(CurlRelay, isFramed: Bool)
    case closed
  }

  private enum ResponseState {
    case awaitingHead, inHead, inBody, complete
    /// The response is complete, but the server has not yet received the whole request body.
    case awaitingRequestDelivery
  }

  /// The result of parsing the available bytes of a response.
  private enum Progress {
    case needsMore, paused, ended, failed
    /// The rest of the body is not needed.
    case restOfBodyUnneeded
    // The response must be handed over to libcurl. `head` holds the bytes that the parser has already consumed.
    case relayed(CurlRelay.Reason, head: [UInt8])
  }

  /// The link in the engine's list of idle connections.
  @exclusivity(unchecked) var link = ListLink<HTTP1Connection>()
  private(set) var idleSince = Instant.zero

  private let tcp: TCPConnection
  private let context: TLSContext?
  private let peerOrigin: Origin
  private let pool: HTTP1ConnectionPool
  private let openedAt: Instant
  @exclusivity(unchecked) private var state = State.idle
  // Exclusivity checks are unnecessary because the parser makes no callbacks.
  @exclusivity(unchecked) private var parser = HTTPResponseParser(limits: ClientLimits.parserLimits)
  @exclusivity(unchecked) private var responseState = ResponseState.awaitingHead
  /// The response bytes that were read from the socket but not yet parsed, because the body is paused; nil if it is not
  /// paused. This is unrelated to a listen backlog.
  @exclusivity(unchecked) private var backlog: [UInt8]?
  /// The total header size of the interim (1xx) responses to the current request.
  private var interimBytes = 0
  private var keepsAlive = false
  /// Whether the response head arrived before the whole request body was delivered, and the rest of that body must
  /// still be sent (see `HTTPClientRequest.mustFinishBody`).
  @exclusivity(unchecked) private var isEarlyResponse = false
  @exclusivity(unchecked) private var upload: UploadSender?
  /// The value of `tcp.sentBytes` at the start of the current request; nil until that request is written.
  @exclusivity(unchecked) private var sentBytesAtRequestStart: Int?
  /// The times at which the TCP and TLS handshakes completed. Set to nil when the connection first becomes idle, so nil
  /// also means that the current request is on a reused connection.
  @exclusivity(unchecked) private var handshakeTimes: (tcp: Instant, tls: Instant?)?
  private var requestedAt = Instant.zero
  private var firstByteAt = Instant.zero

  var peer: SocketAddress { tcp.peer }

  /// - Parameter peerOrigin: the client's state for the host and port that `tcp` is connected to: the server or its
  ///   proxy.
  init(
    _ tcp: TCPConnection, context: TLSContext?, to peerOrigin: Origin, connectedAt: Instant,
    in pool: HTTP1ConnectionPool
  ) {
    self.tcp = tcp
    self.context = context
    self.peerOrigin = peerOrigin
    self.pool = pool
    openedAt = connectedAt
    handshakeTimes = (connectedAt, context == nil ? nil : MonotonicClock.now)
    tcp.delegate = self
    tcp.startReading()
  }

  /// Whether any bytes of the current request have been passed to the kernel.
  var hasSent: Bool { sentBytesAtRequestStart.map { tcp.sentBytes > $0 } ?? false }

  /// Whether the response is complete, but the server has not yet received the whole request body.
  var awaitsDelivery: Bool { responseState == .awaitingRequestDelivery }

  /// Whether the server is considered to have the whole request. A request normally counts as delivered once TCP has
  /// acknowledged all of it. A request that fits in TCP's initial window only has to be written, unless the connection
  /// is already waiting for the acknowledgment (`awaitsDelivery`).
  private var isRequestDelivered: Bool {
    guard tcp.isOpen, tcp.queuedBytes == 0, upload?.isFinished ?? true else { return false }
    let isSmall = tcp.sentBytes - (sentBytesAtRequestStart ?? 0) <= ClientLimits.initialWindowBytes
    return isSmall && !awaitsDelivery || tcp.isAcknowledged
  }

  /// Returns whether the connection must not be reused. That is the case if the trusted CAs have changed, or if the
  /// host name no longer resolves to the peer's address and the connection is at least
  /// `ClientLimits.addressGracePeriod` old.
  func isObsolete(at now: Instant) -> Bool {
    // `pool.tickets` is the pool's cache of TLS session tickets, and its `context` is the TLS context of the pool's
    // latest connection attempt. A change to the CA file creates a new context, so a connection with a different
    // context was verified against outdated CAs.
    if context !== pool.tickets.context { return true }
    // Generation 1 is the first DNS result, so a higher one means that the addresses have changed.
    return peerOrigin.addresses.generation > 1 && now - openedAt >= ClientLimits.addressGracePeriod
      && !peerOrigin.addresses.all.contains(tcp.peer)
  }

  // MARK: Sending the request

  func assign(to transfer: HTTPTransfer) {
    state = .reserved(transfer)
    sentBytesAtRequestStart = nil
    responseState = .awaitingHead
    transfer.didAcquire(self)
  }

  func send(_ transfer: HTTPTransfer, _ hop: Hop) {
    state = .busy(transfer)
    sentBytesAtRequestStart = tcp.sentBytes
    interimBytes = 0
    requestedAt = tcp.loop.now
    pool.requestDidStart()
    parser.requestMethod = transfer.request.method
    guard case .upload(let source) = transfer.request.body else {
      return tcp.write { bytes in
        HTTP1RequestHead.append(transfer, hop, userAgent: pool.engine.userAgent, into: &bytes)
        if case .bytes(let body) = transfer.request.body { bytes += body }
      }
    }
    var head: [UInt8] = []
    HTTP1RequestHead.append(transfer, hop, userAgent: pool.engine.userAgent, into: &head)
    upload = UploadSender(source, head: head)
    // Sending is deferred to a later event loop job. `sendUpload` fails the transfer if the upload is too short, and
    // the resulting callbacks must not run while the code that started the transfer is still on the stack.
    tcp.loop.execute { [self] in sendUpload(of: transfer) }
  }

  /// Sends more of the upload. Called when the upload has new data or the connection's write buffer has drained.
  func sendUpload(of transfer: HTTPTransfer) {
    guard isServing(transfer), let progress = upload?.send(on: tcp) else { return }
    transfer.recordActivity()
    if case .upload(let source) = transfer.request.body, source.shouldNotifyDrain { source.onDrain?() }
    if case .tooShort(let sent, let expected) = progress, isServing(transfer) {
      transfer.fail(.badRequest, "the upload ended after \(sent) of \(expected) bytes")
    }
  }

  /// Detaches `transfer` from the connection. If the connection is still assigned to that transfer, it is closed, which
  /// aborts any unfinished response.
  func release(_ transfer: HTTPTransfer) {
    switch state {
    case .reserved(let current): if current === transfer { close() }
    // After a plain close, TCP would keep retransmitting the request, which could take effect minutes after its sender
    // has given up.
    case .busy(let current):
      if current === transfer { close(resetting: responseState == .awaitingHead && !tcp.isAcknowledged) }
    case .idle, .relaying, .closed: break
    }
  }

  private func isServing(_ transfer: HTTPTransfer) -> Bool {
    if case .busy(let current) = state { current === transfer } else { false }
  }

  func becomeIdle() {
    state = .idle
    upload = nil
    handshakeTimes = nil
    idleSince = tcp.loop.now
    storeTickets()
    // A relay may have paused reading, and an idle connection must read to detect that the server has closed it.
    tcp.startReading()
    pool.connectionDidBecomeIdle(self)
  }

  func close(resetting: Bool = false) {
    let old = exchange(&state, with: .closed)
    if case .closed = old { return }
    storeTickets()
    backlog = nil
    if resetting { tcp.reset() } else { tcp.close() }
    if case .idle = old { return pool.connectionDidClose(self, wasIdle: true) }
    pool.connectionDidClose(self, wasIdle: false)
  }

  /// Moves the TLS session tickets that the server has sent to the pool, so that later connections can resume.
  private func storeTickets() {
    guard let context, let stream = tcp.tls, !stream.tickets.isEmpty else { return }
    pool.tickets.store(exchange(&stream.tickets, with: []), for: context)
  }

  // MARK: Receiving the response

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    switch state {
    case .idle: close()
    // The request has not been sent yet, so these bytes (such as a 408) cannot be its response. They are handled as if
    // the server had closed the connection.
    case .reserved(let transfer): handleCloseBeforeResponse(transfer, nil)
    case .busy(let transfer) where upload?.hasBegun == false: handleCloseBeforeResponse(transfer, nil)
    case .busy where awaitsDelivery: keepsAlive = false
    case .busy(let transfer):
      if responseState == .awaitingHead {
        responseState = .inHead
        firstByteAt = tcp.loop.now
      }
      if backlog == nil { read(bytes, transfer) } else { appendToBacklog(bytes, from: 0) }
    case .relaying(let relay, let isFramed): forward(bytes, from: 0, to: relay, isFramed: isFramed)
    case .closed: break
    }
  }

  /// Resumes reading a paused response body, starting with the buffered bytes.
  func resume(_ transfer: HTTPTransfer) {
    guard isServing(transfer), let bytes = backlog.take() else { return }
    read(bytes.span, transfer)
    if isServing(transfer), backlog == nil { tcp.startReading() }
  }

  private func read(_ bytes: Span<UInt8>, _ transfer: HTTPTransfer) {
    var offset = 0
    // `withEngineOnStack` defers work that the transfer's callbacks trigger, such as a cancellation, until it returns.
    let progress = transfer.client.reentrancy.withEngineOnStack { advance(bytes, &offset, transfer) }
    guard isServing(transfer) else { return }
    switch progress {
    case .needsMore, .failed: break
    case .paused:
      backlog = []
      appendToBacklog(bytes, from: offset)
      tcp.stopReading()
      // `.paused` has two causes: the transfer is paused, or the decompressor yielded so that a highly compressed body
      // does not monopolize the event loop. In the second case, nothing else would resume reading, so it is scheduled
      // here.
      if !transfer.isPaused { tcp.loop.execute { [self] in resume(transfer) } }
    case .ended: finish(transfer, isReusable: offset == bytes.count)
    case .restOfBodyUnneeded: finish(transfer, isReusable: false)
    case .relayed(let reason, let head): relay(transfer, reason, head, bytes, from: offset)
    }
  }

  private func appendToBacklog(_ bytes: Span<UInt8>, from offset: Int) {
    // The bytes are valid within this closure, which copies them.
    bytes.extracting(offset..<bytes.count).withUnsafeBufferPointer { backlog?.append(contentsOf: $0) }
  }

  /// Parses `bytes` from `offset`, and passes the response head and body to `transfer`.
  private func advance(_ bytes: Span<UInt8>, _ offset: inout Int, _ transfer: HTTPTransfer) -> Progress {
    do throws(HTTPError) {
      while transfer.isActive {
        let body = transfer.body
        if let body {
          guard !body.needsNoMoreBytes else { return .restOfBodyUnneeded }
          guard !transfer.isPaused, body.drain() else { return .paused }
          if responseState == .complete { return body.finish() ? .ended : .paused }
        }
        switch try parser.next(in: bytes, at: &offset) {
        case nil: return .needsMore
        case .informational(let head):
          interimBytes += head.headers.byteCount
          if interimBytes > ClientLimits.maxHeadBytes { transfer.fail(.headTooLarge, TransferFailure.headTooLarge) }
        case .head(let head):
          if let reason = CurlRelay.Reason(head, for: transfer) { return .relayed(reason, head: head.bytes) }
          deliver(head, to: transfer)
        // The event loop's receive buffer stays valid until this call returns.
        case .body(let range): _ = bytes.extracting(range).withUnsafeBytes { body?.append($0) }
        case .end: responseState = .complete
        }
      }
      return .failed
    } catch { return recover(from: error, transfer) }
  }

  private func deliver(_ head: HTTPResponseHead, to transfer: HTTPTransfer) {
    responseState = .inBody
    keepsAlive = head.keepsAlive
    isEarlyResponse = transfer.request.mustFinishBody(after: head.status, head.headers) && !isRequestDelivered
    let length: Int? = if case .length(let length) = head.framing { length } else { nil }
    let version = head.version == .http11 ? "1.1" : "1.0"
    _ = transfer.receive(
      HTTPClientResponse.Head(
        status: head.status, url: transfer.request.url, httpVersion: version, headers: head.headers), length: length)
  }

  /// Handles a parse error. If the error is in an incomplete head, the response is relayed to libcurl, whose head
  /// parser is more lenient. The exception is an HTTP/2 frame in place of a head, which fails the transfer.
  ///
  /// Any other error fails the transfer. That includes a complete head with ambiguous framing, which libcurl would
  /// reject too.
  private func recover(from error: HTTPError, _ transfer: HTTPTransfer) -> Progress {
    let head = responseState == .inHead ? parser.unfinishedHead : []
    // An HTTP/2 server starts with its SETTINGS frame (RFC 9113, section 3.4): a 3-byte length, whose first byte is 0,
    // and then the frame type 4.
    if head.count >= 4, head[0] == 0, head[3] == 4 {
      transfer.fail(.protocolError, "the server supports only cleartext HTTP/2; set http_version to \"2\"")
    } else if head.isEmpty {
      transfer.fail(.protocolError, error.reason)
    } else {
      return .relayed(.malformed, head: head)
    }
    return .failed
  }

  /// Handles the end of the response: releases the connection and ends the hop. If `isEarlyResponse` is set, both wait
  /// until the request body has been delivered.
  ///
  /// The connection returns to the pool first. Ending the hop lets the next request to this host start, and that
  /// request should find the connection idle.
  private func finish(_ transfer: HTTPTransfer, isReusable: Bool) {
    guard !isEarlyResponse else {
      responseState = .awaitingRequestDelivery
      keepsAlive = keepsAlive && isReusable
      isEarlyResponse = false
      // Reading may have been paused. It must resume, because a server that is blocked on writing to this client may
      // stop reading the request body.
      tcp.startReading()
      return awaitDelivery(of: transfer, pollingAfter: ClientLimits.deliveryPollIntervals.lowerBound)
    }
    let timing = timing(of: transfer)
    pool.responseDidEnd(of: transfer, latency: tcp.loop.now - requestedAt, keepsAlive: keepsAlive && isReusable)
    if keepsAlive, isReusable { recycle() } else { close() }
    transfer.responseDidEnd(timing)
    pool.serve()
  }

  /// Polls, with exponential backoff, until the server has acknowledged the whole request, and then calls `finish`.
  /// Fails the transfer if the connection closes first. The transfer's timeouts bound the wait.
  private func awaitDelivery(of transfer: HTTPTransfer, pollingAfter delay: Duration) {
    guard isServing(transfer) else { return }
    if isRequestDelivered { return finish(transfer, isReusable: true) }
    guard tcp.isOpen else { return _ = transfer.fail(.closed, TransferFailure.bodyNotDelivered) }
    tcp.loop.schedule(after: delay) { [self] in
      awaitDelivery(of: transfer, pollingAfter: min(delay * 2, ClientLimits.deliveryPollIntervals.upperBound))
    }
  }

  /// Returns the connection to the pool if it can be reused, and closes it otherwise.
  private func recycle() {
    // The response may have ended before the request was fully sent. The server would then read the next request as the
    // rest of this one's body, so the connection cannot be reused.
    let isClean = tcp.queuedBytes == 0 && upload?.isFinished ?? true
    if isClean, tcp.isOpen, tcp.tls?.receivedCloseNotify != true { becomeIdle() } else { close() }
  }

  private func timing(of transfer: HTTPTransfer) -> HTTPClientTiming {
    let start = transfer.startedAt
    let resolved = (transfer.hop?.startedAt ?? start) - start
    return HTTPClientTiming(
      dns: resolved, connect: max(resolved, handshakeTimes.map { $0.tcp - start } ?? .zero),
      tls: handshakeTimes?.tls.map { max(resolved, $0 - start) } ?? .zero,
      firstByte: max(resolved, firstByteAt - start), total: MonotonicClock.now - start)
  }

  // MARK: Relaying to libcurl

  private func relay(
    _ transfer: HTTPTransfer, _ reason: CurlRelay.Reason, _ head: [UInt8], _ bytes: Span<UInt8>, from offset: Int
  ) {
    if reason == .encoding { transfer.hop?.route.target.recordCurlOnlyEncoding(at: tcp.loop.now) }
    let relay: CurlRelay
    do throws(LoopError) { relay = try CurlRelay(from: self, timing: timing(of: transfer), on: tcp.loop) } catch {
      transfer.fail(.closed, "its response cannot be passed to libcurl: \(LoopError.text(of: error.errno))")
      return
    }
    relay.isEarlyResponse = !isRequestDelivered
    state = .relaying(relay, isFramed: reason != .malformed)
    transfer.relayResponse(through: relay)
    relay.write(head.span)
    forward(bytes, from: offset, to: relay, isFramed: reason != .malformed)
  }

  private func forward(_ bytes: Span<UInt8>, from start: Int, to relay: CurlRelay, isFramed: Bool) {
    var offset = isFramed ? start : bytes.count
    var hasEnded = false
    do throws(HTTPError) {
      while isFramed, !hasEnded, let event = try parser.next(in: bytes, at: &offset) {
        if case .end = event { hasEnded = true }
      }
    } catch {
      // libcurl may tolerate the error, so forwarding continues. The parser can no longer find the end of the response.
      state = .relaying(relay, isFramed: false)
      offset = bytes.count
    }
    relay.write(bytes.extracting(start..<offset))
    guard hasEnded else { return }
    relay.responseDidEnd(byClosingConnection: false)
    if parser.isIdle, !parser.isClosed, offset == bytes.count { recycle() } else { close() }
    pool.serve()
  }

  /// Detaches `relay` from the connection. If the connection is still forwarding to that relay, it is closed.
  func release(_ relay: CurlRelay) {
    if case .relaying(let current, _) = state, current === relay { close() }
  }

  func pauseForRelay() { tcp.stopReading() }
  func resumeForRelay() { tcp.startReading() }

  // MARK: Drain and close events

  func connectionDrained(_ connection: TCPConnection) {
    if upload != nil, case .busy(let transfer) = state { sendUpload(of: transfer) }
  }

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    switch state {
    case .idle:
      pool.origin.keepAlive.recordServerClose(after: tcp.loop.now - idleSince)
      close()
    case .reserved(let transfer): handleCloseBeforeResponse(transfer, error)
    // A server that has only half-closed the connection may still be reading the request.
    case .busy where awaitsDelivery: keepsAlive = false
    case .busy(let transfer):
      if responseState == .awaitingHead {
        handleCloseBeforeResponse(transfer, error)
      } else {
        handleCloseDuringResponse(transfer, error)
      }
    case .relaying(let relay, _):
      relay.responseDidEnd(byClosingConnection: true)
      close()
    case .closed: break
    }
  }

  private func handleCloseBeforeResponse(_ transfer: HTTPTransfer, _ error: LoopError?) {
    close()
    if let tlsFailure = error?.tls, tlsFailure.isLocalCertificateRejected {
      return transfer.certificateWasRejected(tlsFailure.text)
    }
    transfer.connectionWasLost(wasReused: handshakeTimes == nil, reason: error.map(Self.reason))
  }

  private func handleCloseDuringResponse(_ transfer: HTTPTransfer, _ error: LoopError?) {
    if !isEarlyResponse {
      pool.responseDidEnd(of: transfer, latency: tcp.loop.now - requestedAt, keepsAlive: false)
      close()
    }
    guard let body = transfer.body else {
      transfer.fail(.closed, TransferFailure.closedInHead)
      return
    }
    let endsWithConnection = if case .end? = try? parser.endOfInput() { true } else { false }
    // A body without a declared length ends when the connection closes. Over TLS, the close must come with a
    // close_notify alert, since an attacker could otherwise truncate the body unnoticed (RFC 9112, section 9.8).
    // Truncation does not matter if the caller wants none of the body or only its start (`isDropped`).
    guard body.isDropped || endsWithConnection && error == nil && tcp.isCleanEOF else {
      let reason = error.map(Self.reason) ?? (endsWithConnection ? "no TLS close_notify" : "the body is incomplete")
      transfer.fail(.closed, TransferFailure.closedInBody(after: body.byteCount, reason))
      return
    }
    transfer.client.reentrancy.withEngineOnStack { body.finishNow(atConnectionEnd: true) }
    if isEarlyResponse { finish(transfer, isReusable: false) } else { transfer.responseDidEnd(timing(of: transfer)) }
  }

  private static func reason(_ error: LoopError) -> String { error.tls?.text ?? LoopError.text(of: error.errno) }
}
