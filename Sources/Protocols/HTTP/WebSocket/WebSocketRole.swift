package import Clockwork

/// The role of a WebSocket endpoint. A client masks the frames that it sends, and a server does not (RFC 6455, section
/// 5.1).
package enum WebSocketRole: Sendable {
  case server
  /// A client, with the generator of its masking keys. Section 10.3 requires unpredictable keys when untrusted content
  /// passes through proxies. In that case, seed the generator from the system's random source.
  case client(maskingKeys: SplitMix64)

  /// Whether the frames that this endpoint receives must be masked.
  var readsMasked: Bool {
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
