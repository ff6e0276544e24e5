package import HTTP

/// A complete WebSocket message, reassembled from its fragments.
package enum WebSocketMessage: Equatable, Sendable {
  /// A text message, validated as UTF-8.
  case text([UInt8])
  case binary([UInt8])

  var bytes: [UInt8] {
    switch self {
    case .text(let bytes), .binary(let bytes): bytes
    }
  }
}

/// Receives the events of a `WebSocketConnection` on the event loop's thread. The socket retains its delegate until it
/// has closed.
package protocol WebSocketDelegate: AnyObject {
  func socket(_ socket: WebSocketConnection, received message: WebSocketMessage)
  /// Called when the socket's write queue has drained, if `socket.isCongested` was true before.
  func socketDrained(_ socket: WebSocketConnection)
  /// Called when the server is shutting down. The delegate should close the socket with code 1001 (going away) as soon
  /// as it has nothing more to send, which may be immediately.
  func socketShouldClose(_ socket: WebSocketConnection)
  /// Called once, when the socket has closed. Nothing can be sent afterward.
  ///
  /// - Parameter code: the close code that the peer sent. If this side closed the socket because of an error, it is
  ///   this side's code instead. It is 1005 for a Close frame without a code, and 1006 if the connection ended without
  ///   a Close frame.
  func socket(_ socket: WebSocketConnection, endedWith code: WebSocketCloseCode, reason: String)
}
