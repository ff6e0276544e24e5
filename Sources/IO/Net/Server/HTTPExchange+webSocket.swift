package import HTTP

extension HTTPExchange {
  /// Responds with 101 and upgrades the connection to a WebSocket. Any bytes that the client sent after the request,
  /// without waiting for the response, are read as WebSocket frames. Messages may be delivered before this returns.
  ///
  /// - Parameter delegate: creates the socket's delegate. It is not called if the client has disconnected.
  /// - Throws: the reason why the handshake is rejected. No response has been sent in that case, so the caller must
  ///   send one, for example by passing the error to `respond`.
  package func openWebSocket(
    _ delegate: (WebSocketConnection) -> any WebSocketDelegate
  ) throws(WebSocketHandshake.Rejection) {
    do throws(HTTPError) { try checkOrigin() } catch { throw WebSocketHandshake.Rejection(error) }
    let headers = try WebSocketHandshake.accept(request)
    switchProtocols(headers)?.upgradeToWebSocket(delegate)
  }

  package func respond(_ rejection: WebSocketHandshake.Rejection) {
    var headers = rejection.headers
    headers.add("Content-Type", "application/problem+json")
    // The rejection's `Connection` header lists `Upgrade`, so add `close` to it if the connection is not persistent.
    if let connection = headers["Connection"], !request.keepsAlive { headers["Connection"] = connection + ", close" }
    respond(status: rejection.error.status, headers: headers, body: Problem(rejection.error).json())
  }
}
