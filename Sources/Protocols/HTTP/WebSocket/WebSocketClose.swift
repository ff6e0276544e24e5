/// The payload of a Close frame (RFC 6455, section 5.5.1).
package struct WebSocketClose: Equatable, Sendable {
  /// The status code, or nil if the payload was empty. It is never a code that RFC 6455 forbids in a Close frame, such
  /// as 1006.
  package let code: WebSocketCloseCode?
  /// A human-readable reason of at most 123 bytes. Empty if `code` is nil.
  package let reason: String

  /// The maximum length of the reason: a control frame's payload minus the two-byte status code.
  static let maxReasonBytes = WebSocketFrameHeader.maxControlPayloadBytes - 2

  /// Creates a payload to send. Traps if `code` is not allowed in a Close frame. A reason longer than `maxReasonBytes`
  /// is truncated at a code point boundary.
  package init(code: WebSocketCloseCode, reason: String = "") {
    precondition(code.mayBeSent, "\(code) may not stand in a Close frame")
    var truncated = reason.unicodeScalars
    while truncated.reduce(0, { $0 + UTF8.width($1) }) > Self.maxReasonBytes { truncated.removeLast() }
    self.code = code
    self.reason = String(truncated)
  }

  /// Parses the payload of a received Close frame.
  init(payload: [UInt8]) throws(WebSocketError) {
    guard !payload.isEmpty else {
      code = nil
      reason = ""
      return
    }
    guard payload.count >= 2 else { throw .protocolError("a close frame has a truncated status code") }
    let code = WebSocketCloseCode(rawValue: UInt16(payload[0]) << 8 | UInt16(payload[1]))
    guard code.mayBeSent else { throw .protocolError("the close code \(code) may not be sent") }
    guard let reason = String(validating: payload[2...], as: UTF8.self) else { throw .notUTF8 }
    self.code = code
    self.reason = reason
  }

  /// The encoded payload.
  var payload: [UInt8] {
    guard let code else { return [] }
    return [UInt8(code.rawValue >> 8), UInt8(code.rawValue & 0xff)] + reason.utf8
  }
}
