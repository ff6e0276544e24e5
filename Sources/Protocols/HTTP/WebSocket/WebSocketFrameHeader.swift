/// A parsed WebSocket frame header (RFC 6455, section 5.2).
struct WebSocketFrameHeader: Sendable, Equatable {
  enum Opcode: UInt8, Sendable {
    case continuation = 0x0
    case text = 0x1
    case binary = 0x2
    case close = 0x8
    case ping = 0x9
    case pong = 0xa

    var isControl: Bool { rawValue & 0x8 != 0 }
  }

  /// The maximum payload length of a control frame.
  static let maxControlPayloadBytes = 125

  let opcode: Opcode
  /// The FIN bit: whether this is the last fragment of a message. Always true for a control frame.
  let isFinal: Bool
  /// The payload length in bytes.
  var length = 0
  /// The masking key, read as big-endian. Nil if the payload is not masked.
  var maskingKey: UInt32?
}
