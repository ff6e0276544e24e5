import Clockwork
package import HTTP
package import Loop

/// The server side of a WebSocket (RFC 6455) on an upgraded HTTP connection. It sends and delivers complete messages.
///
/// While the write queue is congested, no incoming messages are delivered to the delegate. A delegate that only replies
/// to messages can therefore overfill the queue by at most one reply. The `send` methods still accept messages during
/// congestion, so any other sender should check `isCongested` first.
///
/// This class sends pings and responds to the peer's pings by itself. It does so even during congestion, because a peer
/// that is receiving a lot of data over a slow link would otherwise time out.
package final class WebSocketConnection: TCPConnectionDelegate, ServedConnection, @unchecked Sendable {
  // Guarded by: the event loop's thread. Each entry point asserts it or is called by the TCP connection.
  private enum State {
    /// The delegate is being created.
    case opening
    case open(any WebSocketDelegate)
    /// The server has started the closing handshake and is waiting for the peer's Close frame. Messages received
    /// meanwhile are discarded.
    case closing(any WebSocketDelegate)
    case closed
  }

  /// The maximum size of a ping frame from a client: 2 bytes of header, 4 of masking key and 125 of payload.
  private static let maxPingFrameBytes = 131

  private let connection: TCPConnection
  private let server: HTTPServer
  /// The client that authenticated in the handshake request, or nil if no authentication was required.
  let caller: Caller?
  private var limits: WebSocketConnectionLimits { server.limits.webSocket }
  private var state = State.opening
  /// The protocol state machine, which parses and encodes frames and performs no I/O.
  private var machine: WebSocketMachine
  private var input = WebSocketInputBuffer()
  private var backlog = MessageBacklog()
  /// The Close frame to send once the backlog is empty.
  private var pendingClose: WebSocketClose?
  private var isPaused = false
  /// Whether the parser loop is running. The delegate is called from that loop and may call back into this object,
  /// which must not start the loop again.
  private var isParsing = false
  private var keepAlive: KeepAlive
  private var timer: LoopTimer?
  /// The number of bytes of incomplete or unprocessed messages that are charged to the server's memory budget.
  private var reservedBytes = 0
  /// The size of the message that the delegate was handling when it called `pause()`. It stays charged to the memory
  /// budget until `resume()`.
  private var pausedMessageBytes = 0
  /// The deadline for the rest of a partly received message.
  private var messageDeadline: Instant?
  /// The connection's `sentBytes` when the close timeout was last started. If more has been sent by the time it
  /// expires, the timeout starts again.
  private var sentBytesAtLastCheck = 0

  init(
    _ connection: TCPConnection, server: HTTPServer, of caller: Caller? = nil,
    _ delegate: (WebSocketConnection) -> any WebSocketDelegate
  ) {
    self.connection = connection
    self.server = server
    self.caller = caller
    machine = WebSocketMachine(role: .server, limits: server.limits.webSocket.message)
    keepAlive = KeepAlive(server.limits.webSocket, at: connection.loop.now)
    state = .open(delegate(self))
    connection.delegate = self
    checkTimeouts()
  }

  /// Starts reading frames.
  ///
  /// - Parameter bytes: the input that was received after the handshake request.
  func startReading(initialBytes bytes: [UInt8]) {
    if case .closed = state { return }
    input.append(bytes.span)
    processBufferedInput()
    if server.isDraining { closeWhenIdle() }
  }

  package var loop: EventLoop { connection.loop }
  package var peer: SocketAddress { connection.peer }
  package var isCongested: Bool { connection.isCongested || !backlog.isEmpty }
  package var queuedBytes: Int { connection.queuedBytes + backlog.bytes }

  /// Whether messages can still be sent, that is, neither side has started to close the socket.
  package var isOpen: Bool {
    switch state {
    case .opening, .open: true
    case .closing, .closed: false
    }
  }

  // MARK: Sending

  /// Queues a text message, which must be valid UTF-8. Messages queued in one iteration of the event loop are written
  /// together. The message is dropped if the socket is closing or closed.
  package func send(text: some Collection<UInt8>) { send(text, isText: true) }

  package func send(binary: some Collection<UInt8>) { send(binary, isText: false) }

  /// Queues one text message that is the concatenation of `parts`. If there are several parts, they are copied into the
  /// write queue gradually, as the peer reads. The message is dropped if the socket is closing or closed.
  package func send(textIn parts: [ArraySlice<UInt8>]) {
    guard parts.count > 1 else { return send(text: parts.first ?? []) }
    loop.assertCurrent()
    guard isOpen else { return }
    backlog.append(parts, isText: true)
    sendBacklog()
  }

  private func send(_ message: some Collection<UInt8>, isText: Bool) {
    loop.assertCurrent()
    guard isOpen else { return }
    if backlog.isEmpty, message.count <= MessageBacklog.maxFragmentBytes {
      connection.write { WebSocketWire.appendFragment(message, isText: isText, to: &$0) }
    } else {
      backlog.append([Array(message)[...]], isText: isText)
      sendBacklog()
    }
  }

  private func sendBacklog(ignoringCongestion: Bool = false) {
    while !backlog.isEmpty, ignoringCongestion || !connection.isCongested {
      connection.write { backlog.writeNext(to: &$0) }
    }
    guard backlog.isEmpty, let close = pendingClose.take() else { return }
    connection.write { machine.close(close, output: &$0) }
  }

  /// Starts the closing handshake. The Close frame is sent after the queued messages. The delegate is notified when the
  /// socket has closed; a peer that neither reads nor responds is disconnected after `closeTimeout`. Must not be called
  /// while the delegate is being created.
  package func close(_ code: WebSocketCloseCode = .normal, reason: String = "") {
    loop.assertCurrent()
    switch state {
    case .opening: preconditionFailure("a WebSocket is closed before it has its delegate")
    case .open(let delegate):
      pendingClose = WebSocketClose(code: code, reason: reason)
      sendBacklog()
      state = .closing(delegate)
      sentBytesAtLastCheck = connection.sentBytes
      armTimer(loop.now + limits.closeTimeout)
      resume()
    case .closing, .closed: break
    }
  }

  // MARK: Receiving

  /// Stops delivering messages until `resume()`.
  package func pause() {
    loop.assertCurrent()
    if case .open = state { isPaused = true }
  }

  package func resume() {
    loop.assertCurrent()
    isPaused = false
    pausedMessageBytes = 0
    processBufferedInput()
  }

  package func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    keepAlive.received(at: loop.now)
    let consumed = input.isEmpty ? parse(bytes) : 0
    if case .closed = state { return }
    input.append(bytes.extracting(consumed..<bytes.count))
    processBufferedInput()
  }

  package func connectionDrained(_ connection: TCPConnection) {
    sendBacklog()
    guard !isCongested else { return processBufferedInput() }
    if case .open(let delegate) = state { delegate.socketDrained(self) }
    processBufferedInput()
  }

  package func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    end(.abnormal, reason: error.map { "\($0)" } ?? "the connection ended without a Close frame", flushing: false)
  }

  /// Whether the state machine's next event can be consumed now.
  private var wantsInput: Bool {
    switch state {
    case .opening, .closed: false
    case .open, .closing: !isPaused && !isCongested
    }
  }

  /// Whether to keep reading while message delivery is paused, in order to respond to pings. Reading stops in two
  /// cases:
  /// - The unparsed input is too long to be an incomplete ping. It must then start with another kind of frame, which is
  ///   not parsed until delivery resumes.
  /// - The write queue has reached twice its high watermark. This keeps pongs from piling up for a peer that does not
  ///   read.
  private var shouldReadPings: Bool {
    input.range.count < Self.maxPingFrameBytes && connection.queuedBytes < 2 * LoopLimits.highWatermark
  }

  private func processBufferedInput() {
    guard !isParsing else { return }
    let buffered = input.bytes
    let range = input.range
    let consumed = range.isEmpty ? 0 : parse(buffered.span.extracting(range))
    if case .closed = state { return }
    input.drop(consumed)
    if wantsInput || shouldReadPings { connection.startReading() } else { connection.pauseReading() }
    updateMessageDeadline()
    updateReservedMemory()
  }

  /// Starts or clears the message timeout. The timeout runs only while a message is partly received and delivery is not
  /// paused, so a message that arrives all at once needs no timer.
  private func updateMessageDeadline() {
    guard wantsInput, case .open = state, machine.partialMessageBytes != nil else { return messageDeadline = nil }
    guard messageDeadline == nil else { return }
    messageDeadline = loop.now + limits.messageTimeout
    checkLiveness()
  }

  /// Charges buffered input to the memory budget that all sockets and request bodies share. If the budget is exceeded,
  /// closes the socket with code 1013 (Try Again Later).
  private func updateReservedMemory() {
    if case .closed = state { return }
    let buffered = input.range.count + pausedMessageBytes + (machine.partialMessageBytes ?? 0)
    guard buffered != reservedBytes else { return }
    do throws(HTTPError) {
      try server.reserveMemory(buffered - reservedBytes)
      reservedBytes = buffered
    } catch {
      fail(.tryAgainLater, reason: error.reason)
    }
  }

  /// Parses frames and delivers messages while the delegate can take them. Returns the number of bytes consumed.
  private func parse(_ bytes: Span<UInt8>) -> Int {
    isParsing = true
    defer { isParsing = false }
    var offset = 0
    while wantsInput {
      var output: [UInt8] = []
      let event = machine.next(in: bytes, at: &offset, output: &output)
      if !output.isEmpty { connection.write(output) }
      switch event {
      case .text(let text): deliver(.text(text))
      case .binary(let bytes): deliver(.binary(bytes))
      case .pong: break
      case .closed(let code, let reason): end(code, reason: reason, flushing: true)
      case nil: return offset
      }
    }
    respondToPings(in: bytes, &offset)
    return offset
  }

  /// Processes the pings and pongs at `offset` while message delivery is paused. Stops at any other frame, or when the
  /// write queue has reached twice its high watermark.
  private func respondToPings(in bytes: Span<UInt8>, _ offset: inout Int) {
    if case .closed = state { return }
    while connection.queuedBytes < 2 * LoopLimits.highWatermark,
      let end = machine.endOfPingOrPong(in: bytes, at: offset)
    {
      var output: [UInt8] = []
      _ = machine.next(in: bytes.extracting(..<end), at: &offset, output: &output)
      if !output.isEmpty { connection.write(output) }
    }
  }

  private func deliver(_ message: WebSocketMessage) {
    messageDeadline = nil
    guard case .open(let delegate) = state else { return }
    delegate.socket(self, received: message)
    pausedMessageBytes = isPaused ? message.bytes.count : 0
  }

  // MARK: Interface for the server

  var hasUnsentResponse: Bool {
    if case .closing = state { true } else { queuedBytes > 0 }
  }

  /// Asks the delegate to close the socket, because the server is shutting down.
  func closeWhenIdle() {
    if case .open(let delegate) = state { delegate.socketShouldClose(self) }
  }

  func abort() { end(.abnormal, reason: "the server closed", flushing: false) }

  // MARK: Closing

  /// Closes the TCP connection and notifies the delegate.
  ///
  /// - Parameter flushing: whether to flush the write queue first. False if the connection has failed or is being
  ///   aborted.
  private func end(_ code: WebSocketCloseCode, reason: String, flushing: Bool) {
    let delegate: any WebSocketDelegate
    switch state {
    case .open(let current), .closing(let current): delegate = current
    case .opening, .closed: return
    }
    state = .closed
    input = WebSocketInputBuffer()
    try? server.reserveMemory(-reservedBytes)
    reservedBytes = 0
    timer?.cancel()
    timer = nil
    if flushing {
      server.close(afterFlush: connection)
    } else {
      connection.close()
    }
    server.unregister(self)
    delegate.socket(self, endedWith: code, reason: reason)
  }

  /// Sends a Close frame and closes the connection without waiting for the peer's Close frame.
  private func fail(_ code: WebSocketCloseCode, reason: String) {
    sendBacklog(ignoringCongestion: true)
    connection.write { machine.close(WebSocketClose(code: code, reason: reason), output: &$0) }
    end(code, reason: reason, flushing: true)
  }

  // MARK: Deadlines

  /// Checks the timeouts and schedules the next check. Activity on the connection does not reschedule `timer`; the
  /// current deadlines are evaluated when it fires.
  private func checkTimeouts() {
    switch state {
    case .opening, .closed: break
    case .open: checkLiveness()
    case .closing:
      if connection.sentBytes == sentBytesAtLastCheck {
        return end(.abnormal, reason: "the peer did not respond to the Close frame in time", flushing: false)
      }
      sentBytesAtLastCheck = connection.sentBytes
      armTimer(loop.now + limits.closeTimeout)
    }
  }

  private func checkLiveness() {
    if let messageDeadline, messageDeadline <= loop.now {
      return fail(.policyViolation, reason: "a message was not complete within \(limits.messageTimeout.inSeconds) s")
    }
    let verdict = keepAlive.check(
      at: loop.now, sentBytes: connection.sentBytes, queuedBytes: queuedBytes, isReading: wantsInput)
    switch verdict {
    case .wait(let due): armTimer(min(due, messageDeadline ?? due))
    case .ping:
      connection.write { machine.ping(output: &$0) }
      checkLiveness()
    case .pongTimedOut:
      let reason = "no response to a ping within \(limits.pongTimeout.inSeconds) s"
      sendBacklog(ignoringCongestion: true)
      connection.write { machine.close(WebSocketClose(code: .policyViolation, reason: reason), output: &$0) }
      end(.abnormal, reason: reason, flushing: true)
    case .stalled:
      let reason = "the peer read none of \(queuedBytes) queued bytes for \(limits.writeTimeout.inSeconds) s"
      end(.abnormal, reason: reason, flushing: false)
    }
  }

  private func armTimer(_ due: Instant) {
    timer?.cancel()
    timer = loop.schedule(at: due) { [weak self] in self?.checkTimeouts() }
  }
}
