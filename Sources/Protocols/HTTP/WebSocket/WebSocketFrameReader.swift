/// An incremental parser for one WebSocket frame header. It reads byte by byte and throws at the first invalid byte.
struct WebSocketFrameReader: Sendable {
  /// The constraints that the connection's state puts on the next frame.
  struct Rules {
    let isMasked: Bool
    /// Whether a fragmented message is in progress, so that the only valid data frame is a continuation.
    let isInMessage: Bool
    let messageBytes: Int
    let limits: WebSocketLimits
  }

  private enum Stage: Sendable {
    case opcode
    case length(WebSocketFrame)
    /// Reading a 2- or 8-byte extended length: the bytes remaining, the total bytes, and the value so far.
    case extendedLength(WebSocketFrame, due: Int, of: Int, UInt64)
    case maskingKey(WebSocketFrame, due: Int, UInt32)
  }

  private var stage = Stage.opcode

  init() {}

  /// Whether no byte of the header has been read yet.
  var isNew: Bool { if case .opcode = stage { true } else { false } }

  /// Returns the header once it is complete, or nil if all input is consumed and more is needed.
  mutating func next(
    _ span: Span<UInt8>, _ place: inout Int, _ rules: Rules
  ) throws(WebSocketError) -> WebSocketFrame? {
    while place < span.count {
      let byte = span[place]
      place += 1
      if let frame = try take(byte, rules) { return frame }
    }
    return nil
  }

  private mutating func take(_ byte: UInt8, _ rules: Rules) throws(WebSocketError) -> WebSocketFrame? {
    switch stage {
    case .opcode:
      stage = .length(try Self.frame(byte, rules))
      return nil
    case .length(let frame): return try takeLength(frame, byte, rules)
    case .extendedLength(let frame, let due, let count, let high):
      guard due < 8 || byte & 0x80 == 0 else { throw .broken("a frame's length has its highest bit set") }
      let value = high << 8 | UInt64(byte)
      guard due == 1 else {
        stage = .extendedLength(frame, due: due - 1, of: count, value)
        return nil
      }
      guard value > (count == 2 ? 125 : 0xffff) else { throw .broken("a frame's length is not minimally encoded") }
      return try lengthIsKnown(frame, Int(value), rules)
    case .maskingKey(var frame, let due, let high):
      let key = high << 8 | UInt32(byte)
      if due > 1 {
        stage = .maskingKey(frame, due: due - 1, key)
        return nil
      }
      frame.maskingKey = key
      return frame
    }
  }

  private static func frame(_ byte: UInt8, _ rules: Rules) throws(WebSocketError) -> WebSocketFrame {
    guard byte & 0x70 == 0 else { throw .broken("a reserved bit is set, but no extension was negotiated") }
    guard let opcode = WebSocketFrame.Opcode(rawValue: byte & 0x0f) else {
      throw .broken("opcode \(byte & 0x0f) is reserved")
    }
    let isFinal = byte & 0x80 != 0
    switch opcode {
    case .close, .ping, .pong:
      guard isFinal else { throw .broken("a control frame is fragmented") }
    case .continuation:
      guard rules.isInMessage else { throw .broken("a continuation frame has no message to continue") }
    case .text, .binary:
      guard !rules.isInMessage else { throw .broken("a message starts before the previous one ends") }
    }
    return WebSocketFrame(opcode: opcode, isFinal: isFinal)
  }

  private mutating func takeLength(
    _ frame: WebSocketFrame, _ byte: UInt8, _ rules: Rules
  ) throws(WebSocketError) -> WebSocketFrame? {
    guard (byte & 0x80 != 0) == rules.isMasked else {
      throw .broken(rules.isMasked ? "a client's frame is not masked" : "a server's frame is masked")
    }
    let length = Int(byte & 0x7f)
    guard !frame.opcode.isControl || length <= WebSocketFrame.controlBytes else {
      throw .broken("a control frame is longer than \(WebSocketFrame.controlBytes) bytes")
    }
    guard length > 125 else { return try lengthIsKnown(frame, length, rules) }
    let count = length == 126 ? 2 : 8
    stage = .extendedLength(frame, due: count, of: count, 0)
    return nil
  }

  /// Checks the payload length against the limits, so that an oversized frame is rejected before its payload arrives.
  /// Returns the header unless a masking key follows.
  private mutating func lengthIsKnown(
    _ frame: WebSocketFrame, _ length: Int, _ rules: Rules
  ) throws(WebSocketError) -> WebSocketFrame? {
    if !frame.opcode.isControl {
      guard length <= rules.limits.frameBytes else {
        throw .tooBig("a frame is longer than \(rules.limits.frameBytes) bytes")
      }
      guard length <= rules.limits.messageBytes - rules.messageBytes else {
        throw .tooBig("a message is longer than \(rules.limits.messageBytes) bytes")
      }
    }
    var frame = frame
    frame.length = length
    guard rules.isMasked else { return frame }
    stage = .maskingKey(frame, due: 4, 0)
    return nil
  }
}
