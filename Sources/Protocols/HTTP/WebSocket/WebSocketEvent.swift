/// A message or control frame received from a WebSocket peer.
package enum WebSocketEvent: Equatable, Sendable {
  /// A complete text message, validated as UTF-8.
  case text([UInt8])
  case binary([UInt8])
  /// A ping with a payload of at most 125 bytes, which the pong must echo.
  case ping([UInt8])
  case pong([UInt8])
  /// A Close frame. No events follow it.
  case close(WebSocketClose)
}
