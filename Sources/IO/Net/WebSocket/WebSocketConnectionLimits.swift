package import HTTP

/// The limits and timeouts of a server's WebSocket connections. A close code in parentheses is the one sent when that
/// limit is exceeded.
///
/// There is no size limit for queued output. It is bounded by backpressure instead: no messages are read from a peer
/// while `WebSocketConnection.isCongested` is true.
package struct WebSocketConnectionLimits: Sendable {
  /// The size limits for frames and messages (close code 1009).
  package var message = WebSocketLimits.standard
  /// How long the peer may be idle before it is pinged.
  package var pingInterval: Duration = .seconds(30)
  /// How long the peer may send nothing after a ping before it is disconnected (close code 1008).
  package var pongTimeout: Duration = .seconds(30)
  /// The maximum time to receive the rest of a partly received message (close code 1008). It applies only while reading
  /// is not paused. Without it, an incomplete message could indefinitely hold memory from the budget that all
  /// connections share (`HTTPServerLimits.maxBufferedBytes`).
  package var messageTimeout: Duration = .seconds(60)
  /// How long the peer may read none of the queued output before it is disconnected. Progress is checked only
  /// periodically, so with the default limits the disconnect can come up to 90 seconds after the peer's last read.
  package var writeTimeout: Duration = .seconds(60)
  /// How long the peer has to respond to a Close frame after that frame has been sent.
  package var closeTimeout: Duration = .seconds(5)

  package init() {}
}
