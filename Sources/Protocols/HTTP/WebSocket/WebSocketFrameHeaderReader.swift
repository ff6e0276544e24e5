/// An incremental parser for one WebSocket frame header. It reads byte by byte and throws at the first invalid byte.
struct WebSocketFrameHeaderReader: Sendable {
  /// The constraints that the connection's state puts on the next frame.
  struct Rules {
    /// Whether the frame must be masked, as frames from a client are.
    let isMasked: Bool
    /// Whether a fragmented message is in progress, so that the only valid data frame is a continuation.
    let isInMessage: Bool
    /// The number of payload bytes already received for the message in progress.
    let receivedMessageBytes: Int
    let limits: WebSocketLimits
  }

  private enum Stage: Sendable {
    case opcode
    case length(WebSocketFrameHeader)
    /// A 2- or 8-byte extended length is being read. `remaining` is the number of its bytes still to read, `of` is its
    /// size (2 or 8), and the `UInt64` holds the bytes read so far.
    case extendedLength(WebSocketFrameHeader, remaining: Int, of: Int, UInt64)
    /// The 4-byte masking key is being read. `remaining` is the number of its bytes still to read, and the `UInt32`
    /// holds the bytes read so far.
    case maskingKey(WebSocketFrameHeader, remaining: Int, UInt32)
  }

  private var stage = Stage.opcode

  init() {}

  /// Whether no byte of the header has been read yet.
  var isAtStart: Bool { if case .opcode = stage { true } else { false } }

  /// Returns the header once it is complete, or nil if all input is consumed and more is needed.
  mutating func next(
    _ span: Span<UInt8>, _ offset: inout Int, _ rules: Rules
  ) throws(WebSocketError) -> WebSocketFrameHeader? {
    while offset < span.count {
      let byte = span[offset]
      offset += 1
      if let frame = try consume(byte, rules) { return frame }
    }
    return nil
  }

  private mutating func consume(_ byte: UInt8, _ rules: Rules) throws(WebSocketError) -> WebSocketFrameHeader? {
    switch stage {
    case .opcode:
      stage = .length(try Self.frame(byte, rules))
      return nil
    case .length(let frame): return try consumeLength(frame, byte, rules)
    case .extendedLength(let frame, let remaining, let count, let high):
      guard remaining < 8 || byte & 0x80 == 0 else { throw .protocolError("a frame's length has its highest bit set") }
      let value = high << 8 | UInt64(byte)
      guard remaining == 1 else {
        stage = .extendedLength(frame, remaining: remaining - 1, of: count, value)
        return nil
      }
      guard value > (count == 2 ? 125 : 0xffff) else {
        throw .protocolError("a frame's length is not minimally encoded")
      }
      return try finishLength(frame, Int(value), rules)
    case .maskingKey(var frame, let remaining, let high):
      let key = high << 8 | UInt32(byte)
      if remaining > 1 {
        stage = .maskingKey(frame, remaining: remaining - 1, key)
        return nil
      }
      frame.maskingKey = key
      return frame
    }
  }

  /// Parses the header's first byte: the FIN bit (0x80), three reserved bits (0x70) and the opcode (0x0f).
  private static func frame(_ byte: UInt8, _ rules: Rules) throws(WebSocketError) -> WebSocketFrameHeader {
    guard byte & 0x70 == 0 else { throw .protocolError("a reserved bit is set, but no extension was negotiated") }
    guard let opcode = WebSocketFrameHeader.Opcode(rawValue: byte & 0x0f) else {
      throw .protocolError("opcode \(byte & 0x0f) is reserved")
    }
    let isFinal = byte & 0x80 != 0
    switch opcode {
    case .close, .ping, .pong:
      guard isFinal else { throw .protocolError("a control frame is fragmented") }
    case .continuation:
      guard rules.isInMessage else { throw .protocolError("a continuation frame has no message to continue") }
    case .text, .binary:
      guard !rules.isInMessage else { throw .protocolError("a message starts before the previous one ends") }
    }
    return WebSocketFrameHeader(opcode: opcode, isFinal: isFinal)
  }

  /// Parses the header's second byte: the mask bit (0x80) and a 7-bit length, in which 126 and 127 mean that a 2-byte
  /// or 8-byte extended length follows.
  private mutating func consumeLength(
    _ frame: WebSocketFrameHeader, _ byte: UInt8, _ rules: Rules
  ) throws(WebSocketError) -> WebSocketFrameHeader? {
    guard (byte & 0x80 != 0) == rules.isMasked else {
      throw .protocolError(rules.isMasked ? "a client's frame is not masked" : "a server's frame is masked")
    }
    let length = Int(byte & 0x7f)
    guard !frame.opcode.isControl || length <= WebSocketFrameHeader.maxControlPayloadBytes else {
      throw .protocolError("a control frame is longer than \(WebSocketFrameHeader.maxControlPayloadBytes) bytes")
    }
    guard length > 125 else { return try finishLength(frame, length, rules) }
    let count = length == 126 ? 2 : 8
    stage = .extendedLength(frame, remaining: count, of: count, 0)
    return nil
  }

  /// Checks a data frame's payload length against the limits, so that an oversized frame is rejected before its payload
  /// arrives. Returns the completed header, or nil if a masking key must still be read.
  private mutating func finishLength(
    _ frame: WebSocketFrameHeader, _ length: Int, _ rules: Rules
  ) throws(WebSocketError) -> WebSocketFrameHeader? {
    if !frame.opcode.isControl {
      guard length <= rules.limits.maxFrameBytes else {
        throw .tooBig("a frame is longer than \(rules.limits.maxFrameBytes) bytes")
      }
      guard length <= rules.limits.maxMessageBytes - rules.receivedMessageBytes else {
        throw .tooBig("a message is longer than \(rules.limits.maxMessageBytes) bytes")
      }
    }
    var frame = frame
    frame.length = length
    guard rules.isMasked else { return frame }
    stage = .maskingKey(frame, remaining: 4, 0)
    return nil
  }
}
