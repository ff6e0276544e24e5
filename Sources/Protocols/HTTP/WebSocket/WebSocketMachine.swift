/// The sans-I/O state machine for one endpoint of an open WebSocket. It parses input, responds to pings and performs
/// the closing handshake (RFC 6455, sections 5.5 and 7.1).
///
///     var offset = 0
///     while let event = machine.next(in: received.span, at: &offset, output: &output) { … }
///     // Send `output`, then continue reading.
///
/// Outgoing frames are appended to `output`. After the `closed` event, the machine discards input and produces no more
/// output. The caller should then flush `output` and close the connection.
///
/// The machine has no timers. If the peer does not respond in time to `close(_:output:)`, the caller must close the
/// connection itself.
package struct WebSocketMachine: Sendable {
  package enum Event: Equatable, Sendable {
    /// A complete text message, validated as UTF-8.
    case text([UInt8])
    case binary([UInt8])
    case pong([UInt8])
    /// The WebSocket has closed. Normally the code and reason come from the peer's Close frame, and the code is 1005 if
    /// that frame had none. If the WebSocket closed because the peer violated the protocol or exceeded a limit, the
    /// code and reason describe that violation.
    case closed(WebSocketCloseCode, reason: String)
  }

  private enum State: Sendable {
    case open
    /// This endpoint has sent its Close frame and is waiting for the peer's. Messages that arrive in the meantime are
    /// still delivered.
    case closing
    case closed
  }

  private var state = State.open
  private var role: WebSocketRole
  private var reader: WebSocketReader

  package init(role: WebSocketRole, limits: WebSocketLimits = .standard) {
    self.role = role
    reader = WebSocketReader(role: role, limits: limits)
  }

  /// The number of bytes buffered for an incomplete message, or nil if no message is in progress.
  package var partialMessageBytes: Int? { reader.partialMessageBytes }

  /// Whether messages may still be sent.
  package var isOpen: Bool {
    if case .open = state { return true }
    return false
  }

  /// Returns the next event, or nil if all input is consumed and more is needed.
  package mutating func next(in span: Span<UInt8>, at offset: inout Int, output: inout [UInt8]) -> Event? {
    if case .closed = state {
      offset = span.count
      return nil
    }
    do throws(WebSocketError) {
      while let event = try reader.next(in: span, at: &offset) {
        switch event {
        case .text(let bytes): return .text(bytes)
        case .binary(let bytes): return .binary(bytes)
        case .pong(let bytes): return .pong(bytes)
        case .ping(let bytes): WebSocketWire.appendPong(bytes, maskingKey: role.nextMaskingKey(), to: &output)
        case .close(let close):
          // Echo the peer's status code (section 5.5.1), unless this endpoint has already sent its Close frame.
          finish(with: close, output: &output)
          return .closed(close.code ?? .none, reason: close.reason)
        }
      }
      return nil
    } catch {
      offset = span.count
      finish(with: WebSocketClose(code: error.code, reason: error.reason), output: &output)
      return .closed(error.code, reason: error.reason)
    }
  }

  /// If a complete ping or pong frame starts at `offset`, returns the offset at which it ends. Returns nil for any
  /// other input, or if the machine is in the middle of a frame. Consumes nothing.
  package func endOfPingOrPong(in span: Span<UInt8>, at offset: Int) -> Int? {
    guard reader.isBetweenFrames, span.count - offset >= 2 else { return nil }
    // The low 4 bits of the first byte are the opcode. The second byte holds the mask bit (0x80) and the payload length
    // (0x7f). If the mask bit is set, a 4-byte masking key follows the 2-byte header.
    let opcode = span[offset] & 0x0f
    let length = span[offset + 1]
    guard opcode == WebSocketFrameHeader.Opcode.ping.rawValue || opcode == WebSocketFrameHeader.Opcode.pong.rawValue,
      length & 0x7f <= WebSocketFrameHeader.maxControlPayloadBytes
    else { return nil }
    let end = offset + 2 + (length & 0x80 == 0 ? 0 : 4) + Int(length & 0x7f)
    return end <= span.count ? end : nil
  }

  /// Appends a text message, which must be valid UTF-8. Returns false and appends nothing if a Close frame has been
  /// sent or received.
  @discardableResult
  package mutating func send(text: some Collection<UInt8>, output: inout [UInt8]) -> Bool {
    guard isOpen else { return false }
    WebSocketWire.appendText(text, maskingKey: role.nextMaskingKey(), to: &output)
    return true
  }

  @discardableResult
  package mutating func send(binary: some Collection<UInt8>, output: inout [UInt8]) -> Bool {
    guard isOpen else { return false }
    WebSocketWire.appendBinary(binary, maskingKey: role.nextMaskingKey(), to: &output)
    return true
  }

  /// Appends a ping, to check that the peer is alive. The payload must not exceed 125 bytes. Returns false and appends
  /// nothing unless `isOpen`.
  @discardableResult
  package mutating func ping(_ payload: some Collection<UInt8> = [], output: inout [UInt8]) -> Bool {
    guard isOpen else { return false }
    WebSocketWire.appendPing(payload, maskingKey: role.nextMaskingKey(), to: &output)
    return true
  }

  /// Starts the closing handshake by appending a Close frame. `next` returns the `closed` event when the peer responds.
  /// Does nothing unless `isOpen`.
  package mutating func close(_ close: WebSocketClose, output: inout [UInt8]) {
    guard isOpen else { return }
    state = .closing
    WebSocketWire.appendClose(close, maskingKey: role.nextMaskingKey(), to: &output)
  }

  /// Enters the closed state. Appends `close` as a Close frame unless this endpoint has already sent one.
  private mutating func finish(with close: WebSocketClose, output: inout [UInt8]) {
    if isOpen { WebSocketWire.appendClose(close, maskingKey: role.nextMaskingKey(), to: &output) }
    state = .closed
  }
}
