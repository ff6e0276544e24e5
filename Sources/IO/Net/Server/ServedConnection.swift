import Loop

/// The interface between `HTTPServer` and each of its connections, whether HTTP or WebSocket.
protocol ServedConnection: AnyObject {
  var peer: SocketAddress { get }
  /// The authenticated client of the current request or WebSocket. Nil if no request is in progress, or if no
  /// authentication was required.
  var caller: Caller? { get }
  /// The number of bytes that are queued but not yet sent.
  var queuedBytes: Int { get }
  /// Whether a response or message has been started but not completely sent.
  var hasUnsentResponse: Bool { get }
  /// Whether the connection is idle, so that a server at its connection limit may close it to accept a new one.
  var isEvictable: Bool { get }
  /// Closes the connection for a graceful shutdown as soon as nothing remains to be sent, which may be immediately.
  func closeWhenIdle()
  /// Closes the connection immediately, and notifies the request in progress (`HTTPExchange`) or the
  /// `WebSocketDelegate`.
  func abort()
}

extension ServedConnection {
  var isEvictable: Bool { false }
}
