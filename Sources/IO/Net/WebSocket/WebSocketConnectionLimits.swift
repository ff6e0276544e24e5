package import HTTP

/// The limits and timeouts of a server's WebSocket connections. `message` bounds the input. Queued output is bounded by
/// backpressure: no messages are read from a peer while its connection's `isCongested` is true.
package struct WebSocketConnectionLimits: Sendable {
  /// The size limits for frames and messages (close code 1009).
  package var message = WebSocketLimits.standard
  /// How long the peer may be idle before it is pinged.
  package var pingInterval: Duration = .seconds(30)
  /// How long the peer may send nothing after a ping before it is disconnected (close code 1008).
  package var pongTimeout: Duration = .seconds(30)
  /// The maximum time to receive the rest of a partly received message while reading is not paused (close code 1008).
  /// An incomplete message uses memory from the budget that all connections share.
  package var messageTimeout: Duration = .seconds(60)
  /// How long the peer may read none of the queued output before it is disconnected. Progress is checked periodically,
  /// so with the defaults this can take up to 1.5 times as long.
  package var writeTimeout: Duration = .seconds(60)
  /// How long the peer has to respond to a Close frame after that frame has been sent.
  package var closeTimeout: Duration = .seconds(5)

  package init() {}
}
