import Clockwork
package import HTTP
package import Loop

/// The server side of a WebSocket (RFC 6455) on an upgraded HTTP connection. It sends and delivers complete messages.
///
/// While the write queue is congested, no messages are delivered, so replies can overfill the queue by at most the
/// reply to one message. The owner can still send, and should check `isCongested` first. This class sends and responds
/// to pings itself, even during congestion, because a peer that is receiving a lot of data over a slow link would
/// otherwise time out.
package final class WebSocketConnection: TCPConnectionDelegate, ServedConnection, @unchecked Sendable {
  // Guarded by: the event loop's thread. Each entry point asserts it or is called by the TCP connection.
  private enum State {
    /// The delegate is being created.
    case opening
    case open(any WebSocketDelegate)
    /// The server has started the closing handshake and is waiting for the peer's Close frame. Messages received
    /// meanwhile are discarded.
    case closing(any WebSocketDelegate)
    case over
  }

  /// The maximum size of a ping frame in bytes, including its header.
  private static let longestPing = 131

  private let connection: TCPConnection
  private let server: HTTPServer
  let caller: Caller?
  private var limits: WebSocketConnectionLimits { server.limits.webSocket }
  private var state = State.opening
  private var machine: WebSocketMachine
  private var input = HeldInput()
  private var backlog = MessageBacklog()
  /// The Close frame to send once the backlog is empty.
  private var closeToCome: WebSocketClose?
  private var isPaused = false
  private var isAdvancing = false
  private var keepAlive: KeepAlive
  private var timer: LoopTimer?
  /// The number of bytes of incomplete or unprocessed messages that are charged to the server's memory budget.
  private var heldBytes = 0
  /// The size of the message that the delegate was handling when it paused.
  private var pausedBytes = 0
  /// The deadline for the rest of a partly received message.
  private var messageDue: Instant?
  /// The connection's `sentBytes` at the last check of the close timeout, which is extended while writes make progress.
  private var sentAtLook = 0

  init(
    _ connection: TCPConnection, server: HTTPServer, of caller: Caller? = nil,
    _ delegate: (WebSocketConnection) -> any WebSocketDelegate
  ) {
    (self.connection, self.server, self.caller) = (connection, server, caller)
    machine = WebSocketMachine(role: .server, limits: server.limits.webSocket.message)
    keepAlive = KeepAlive(server.limits.webSocket, at: connection.loop.now)
    state = .open(delegate(self))
    connection.delegate = self
    look()
  }

  /// Starts reading frames.
  ///
  /// - Parameter bytes: the input that was received after the handshake request.
  func read(behind bytes: [UInt8]) {
    if case .over = state { return }
    input.append(bytes.span)
    advanceHeld()
    if server.isDraining { endOnceIdle() }
  }

  package var loop: EventLoop { connection.loop }
  package var peer: SocketAddress { connection.peer }
  package var isCongested: Bool { connection.isCongested || !backlog.isEmpty }
  package var queuedBytes: Int { connection.queuedBytes + backlog.bytes }

  /// Whether messages can still be sent, that is, neither side has started to close the socket.
  package var isOpen: Bool {
    switch state {
    case .opening, .open: true
    case .closing, .over: false
    }
  }

  // MARK: Sending

  /// Queues a text message, which must be valid UTF-8. Messages queued in one iteration of the event loop are written
  /// together. The message is dropped if the socket is closing or closed.
  package func send(text: some Collection<UInt8>) { send(text, isText: true) }

  package func send(binary: some Collection<UInt8>) { send(binary, isText: false) }

  /// Queues one text message that consists of `parts`. If there are several, they are copied only as the peer reads.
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
    if backlog.isEmpty, message.count <= MessageBacklog.pieceBytes {
      connection.write { WebSocketWire.appendPart(message, isText: isText, to: &$0) }
    } else {
      backlog.append([Array(message)[...]], isText: isText)
      sendBacklog()
    }
  }

  private func sendBacklog(atOnce: Bool = false) {
    while !backlog.isEmpty, atOnce || !connection.isCongested { connection.write { backlog.writeNext(to: &$0) } }
    guard backlog.isEmpty, let close = closeToCome.take() else { return }
    connection.write { machine.close(close, output: &$0) }
  }

  /// Starts the closing handshake after the queued messages. The delegate is notified when the socket has closed, which
  /// happens in bounded time. Must not be called while the delegate is being created.
  package func close(_ code: WebSocketCloseCode = .normal, reason: String = "") {
    loop.assertCurrent()
    switch state {
    case .opening: preconditionFailure("a WebSocket is closed before it has its delegate")
    case .open(let delegate):
      closeToCome = WebSocketClose(code: code, reason: reason)
      sendBacklog()
      state = .closing(delegate)
      sentAtLook = connection.sentBytes
      armTimer(loop.now + limits.closeTimeout)
      resume()
    case .closing, .over: break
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
    pausedBytes = 0
    advanceHeld()
  }

  package func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    keepAlive.heard(at: loop.now)
    let consumed = input.isEmpty ? advance(bytes) : 0
    if case .over = state { return }
    input.append(bytes.extracting(consumed..<bytes.count))
    advanceHeld()
  }

  package func connectionDrained(_ connection: TCPConnection) {
    sendBacklog()
    guard !isCongested else { return advanceHeld() }
    if case .open(let delegate) = state { delegate.socketDrained(self) }
    advanceHeld()
  }

  package func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    end(.abnormal, reason: error.map { "\($0)" } ?? "the connection ended without a Close frame", sendingTheRest: false)
  }

  /// Whether the state machine's next event can be consumed now.
  private var wantsInput: Bool {
    switch state {
    case .opening, .over: false
    case .open, .closing: !isPaused && !isCongested
    }
  }

  /// Whether to keep reading while delivery is paused, in order to respond to pings. Reading stops once more input is
  /// buffered than an incomplete ping could account for, or if the peer is not reading the pongs.
  private var looksForPings: Bool {
    input.range.count < Self.longestPing && connection.queuedBytes < 2 * LoopLimits.highWatermark
  }

  private func advanceHeld() {
    guard !isAdvancing else { return }
    let (held, range) = (input.bytes, input.range)
    let consumed = range.isEmpty ? 0 : advance(held.span.extracting(range))
    if case .over = state { return }
    input.drop(consumed)
    if wantsInput || looksForPings { connection.startReading() } else { connection.pauseReading() }
    timeMessage()
    countHeld()
  }

  /// Starts or clears the message timeout. It runs only while a partly received message is being read, so a message
  /// that arrives all at once needs no timer.
  private func timeMessage() {
    guard wantsInput, case .open = state, machine.openMessageBytes != nil else { return messageDue = nil }
    guard messageDue == nil else { return }
    messageDue = loop.now + limits.messageTimeout
    judge()
  }

  /// Charges buffered input to the memory budget that all sockets and request bodies share. Closes with 1013 if the
  /// budget is exceeded.
  private func countHeld() {
    if case .over = state { return }
    let held = input.range.count + pausedBytes + (machine.openMessageBytes ?? 0)
    guard held != heldBytes else { return }
    do throws(HTTPError) {
      try server.collect(held - heldBytes)
      heldBytes = held
    } catch {
      fail(.tryAgainLater, reason: error.reason)
    }
  }

  private func advance(_ bytes: Span<UInt8>) -> Int {
    isAdvancing = true
    defer { isAdvancing = false }
    var place = 0
    while wantsInput {
      var output: [UInt8] = []
      let event = machine.next(in: bytes, at: &place, output: &output)
      if !output.isEmpty { connection.write(output) }
      switch event {
      case .text(let text): deliver(.text(text))
      case .binary(let bytes): deliver(.binary(bytes))
      case .pong: break
      case .closed(let code, let reason): end(code, reason: reason, sendingTheRest: true)
      case nil: return place
      }
    }
    answerPings(in: bytes, &place)
    return place
  }

  private func answerPings(in bytes: Span<UInt8>, _ place: inout Int) {
    if case .over = state { return }
    while connection.queuedBytes < 2 * LoopLimits.highWatermark, let end = machine.endOfPing(in: bytes, at: place) {
      var output: [UInt8] = []
      _ = machine.next(in: bytes.extracting(..<end), at: &place, output: &output)
      if !output.isEmpty { connection.write(output) }
    }
  }

  private func deliver(_ message: WebSocketMessage) {
    messageDue = nil
    guard case .open(let delegate) = state else { return }
    delegate.socket(self, received: message)
    pausedBytes = isPaused ? message.bytes.count : 0
  }

  // MARK: Interface for the server

  var hasUnsentAnswer: Bool {
    if case .closing = state { true } else { queuedBytes > 0 }
  }

  func endOnceIdle() {
    if case .open(let delegate) = state { delegate.socketMustEnd(self) }
  }

  func abort() { end(.abnormal, reason: "the server closed", sendingTheRest: false) }

  // MARK: Closing

  /// Closes the TCP connection and notifies the delegate.
  ///
  /// - Parameter sendingTheRest: whether to flush the write queue first. False if the connection has failed or is being
  ///   aborted.
  private func end(_ code: WebSocketCloseCode, reason: String, sendingTheRest: Bool) {
    let delegate: any WebSocketDelegate
    switch state {
    case .open(let taker), .closing(let taker): delegate = taker
    case .opening, .over: return
    }
    state = .over
    input = HeldInput()
    try? server.collect(-heldBytes)
    heldBytes = 0
    timer?.cancel()
    timer = nil
    if sendingTheRest {
      server.close(afterFlush: connection)
    } else {
      connection.close()
    }
    server.forget(self)
    delegate.socket(self, endedWith: code, reason: reason)
  }

  /// Sends a Close frame and closes the connection without waiting for the peer's Close frame.
  private func fail(_ code: WebSocketCloseCode, reason: String) {
    sendBacklog(atOnce: true)
    connection.write { machine.close(WebSocketClose(code: code, reason: reason), output: &$0) }
    end(code, reason: reason, sendingTheRest: true)
  }

  // MARK: Deadlines

  /// Checks the timeouts and schedules the next check. The connection's single timer is not rescheduled on activity.
  /// The deadlines are evaluated when it fires.
  private func look() {
    switch state {
    case .opening, .over: break
    case .open: judge()
    case .closing:
      if connection.sentBytes == sentAtLook {
        return end(.abnormal, reason: "the peer did not respond to the Close frame in time", sendingTheRest: false)
      }
      sentAtLook = connection.sentBytes
      armTimer(loop.now + limits.closeTimeout)
    }
  }

  private func judge() {
    if let messageDue, messageDue <= loop.now {
      return fail(.policyViolation, reason: "a message was not complete within \(limits.messageTimeout.inSeconds) s")
    }
    let verdict = keepAlive.judge(
      at: loop.now, sentBytes: connection.sentBytes, queuedBytes: queuedBytes, isReading: wantsInput)
    switch verdict {
    case .wait(let due): armTimer(min(due, messageDue ?? due))
    case .ping:
      connection.write { machine.ping(output: &$0) }
      judge()
    case .silent:
      let reason = "no response to a ping within \(limits.pongTimeout.inSeconds) s"
      sendBacklog(atOnce: true)
      connection.write { machine.close(WebSocketClose(code: .policyViolation, reason: reason), output: &$0) }
      end(.abnormal, reason: reason, sendingTheRest: true)
    case .stalled:
      let reason = "the peer read none of \(queuedBytes) queued bytes for \(limits.writeTimeout.inSeconds) s"
      end(.abnormal, reason: reason, sendingTheRest: false)
    }
  }

  private func armTimer(_ due: Instant) {
    timer?.cancel()
    timer = loop.schedule(at: due) { [weak self] in self?.look() }
  }
}
