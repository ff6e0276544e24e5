package import Clockwork

/// The role of a WebSocket endpoint. A client masks the frames that it sends, and a server does not (RFC 6455, section
/// 5.1).
package enum WebSocketRole: Sendable {
  case server
  /// A client, with the pseudorandom generator of its masking keys. If the client may send untrusted content through a
  /// proxy, seed the generator from the system's random source: predictable keys allow cache poisoning (RFC 6455,
  /// section 10.3).
  case client(maskingKeys: SplitMix64)

  /// Whether the frames that this endpoint receives must be masked.
  var expectsMaskedFrames: Bool {
    switch self {
    case .server: true
    case .client: false
    }
  }

  /// Returns the masking key for the next outgoing frame, or nil for a server.
  mutating func nextMaskingKey() -> UInt32? {
    guard case .client(var keys) = self else { return nil }
    let key = UInt32(truncatingIfNeeded: keys.next())
    self = .client(maskingKeys: keys)
    return key
  }
}
