/// The encoder for WebSocket frames (RFC 6455, section 5.2).
///
/// A client passes a fresh masking key for each frame, and a server passes none. Payload lengths use the minimal
/// encoding.
package enum WebSocketWire {
  /// Appends an unfragmented text message, which must be valid UTF-8.
  package static func appendText(
    _ text: some Collection<UInt8>, maskingKey: UInt32? = nil, to bytes: inout [UInt8]
  ) {
    append(.text, text, maskingKey: maskingKey, to: &bytes)
  }

  package static func appendBinary(
    _ payload: some Collection<UInt8>, maskingKey: UInt32? = nil, to bytes: inout [UInt8]
  ) {
    append(.binary, payload, maskingKey: maskingKey, to: &bytes)
  }

  /// Appends an unmasked (server) data frame, which is either a fragment or a whole message.
  package static func appendFragment(
    _ payload: some Collection<UInt8>, isText: Bool, isFirst: Bool = true, isLast: Bool = true, to bytes: inout [UInt8]
  ) {
    let opcode: WebSocketFrameHeader.Opcode = !isFirst ? .continuation : isText ? .text : .binary
    append(opcode, isFinal: isLast, payload, maskingKey: nil, to: &bytes)
  }

  /// Appends a ping. The payload must not exceed 125 bytes.
  package static func appendPing(
    _ payload: some Collection<UInt8> = [], maskingKey: UInt32? = nil, to bytes: inout [UInt8]
  ) {
    append(.ping, payload, maskingKey: maskingKey, to: &bytes)
  }

  /// Appends a pong. The payload must echo that of the ping.
  package static func appendPong(
    _ payload: some Collection<UInt8>, maskingKey: UInt32? = nil, to bytes: inout [UInt8]
  ) {
    append(.pong, payload, maskingKey: maskingKey, to: &bytes)
  }

  /// Appends a Close frame. No frame may follow it.
  package static func appendClose(_ close: WebSocketClose, maskingKey: UInt32? = nil, to bytes: inout [UInt8]) {
    append(.close, close.payload, maskingKey: maskingKey, to: &bytes)
  }

  static func append(
    _ opcode: WebSocketFrameHeader.Opcode, isFinal: Bool = true, _ payload: some Collection<UInt8>, maskingKey: UInt32?,
    to bytes: inout [UInt8]
  ) {
    let count = payload.count
    precondition(
      !opcode.isControl || count <= WebSocketFrameHeader.maxControlPayloadBytes,
      "a control frame of \(count) bytes; 125 fit")
    // Capacity is deliberately not reserved. `bytes` may be a queue of many frames, and reserving the exact size each
    // time would copy them all on every append.
    // The first byte holds the FIN bit (0x80) and the opcode. The second holds the mask bit (0x80) and the length, or
    // 126 or 127 if a 2-byte or 8-byte length follows.
    bytes.append(opcode.rawValue | (isFinal ? 0x80 : 0))
    let mask: UInt8 = maskingKey == nil ? 0 : 0x80
    if count <= 125 {
      bytes.append(mask | UInt8(count))
    } else if count <= 0xffff {
      bytes.append(mask | 126)
      appendBigEndian(UInt64(count), count: 2, to: &bytes)
    } else {
      bytes.append(mask | 127)
      appendBigEndian(UInt64(count), count: 8, to: &bytes)
    }
    if let maskingKey { appendBigEndian(UInt64(maskingKey), count: 4, to: &bytes) }
    let start = bytes.count
    bytes.append(contentsOf: payload)
    WebSocketMask.apply(maskingKey, to: &bytes, from: start, payloadStart: start)
  }

  private static func appendBigEndian(_ number: UInt64, count: Int, to bytes: inout [UInt8]) {
    for index in (0..<count).reversed() { bytes.append(UInt8(truncatingIfNeeded: number >> UInt64(8 * index))) }
  }
}
