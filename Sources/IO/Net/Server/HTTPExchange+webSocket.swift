package import HTTP

extension HTTPExchange {
  /// Responds to this exchange's request, a WebSocket opening handshake, with 101 and upgrades the connection. A
  /// request from a web page of a disallowed origin is rejected (`checkOrigin`).
  ///
  /// A client may send frames right after its request, without waiting for the response. The delegate may therefore
  /// receive messages before this method returns.
  ///
  /// - Parameter delegate: a closure that creates the WebSocket's delegate. It is not called if the client has
  ///   disconnected.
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
    // A rejection may set its own `Connection` header (`Upgrade`). If the connection will close after this response,
    // that header must list `close` too.
    if let connection = headers["Connection"], !request.keepsAlive { headers["Connection"] = connection + ", close" }
    respond(status: rejection.error.status, headers: headers, body: Problem(rejection.error).json())
  }
}
