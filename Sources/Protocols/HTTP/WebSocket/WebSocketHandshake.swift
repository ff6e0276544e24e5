import Digests

/// The server side of the WebSocket opening handshake (RFC 6455, section 4.2).
package enum WebSocketHandshake {
  /// The error for a request that is not an acceptable opening handshake.
  package struct Rejection: Error, Equatable, Sendable {
    package let error: HTTPError
    /// Additional header fields for the error response.
    package let headers: HTTPHeaders

    package init(_ error: HTTPError, _ headers: HTTPHeaders = [:]) {
      self.error = error
      self.headers = headers
    }

    init(_ status: Int, _ reason: String, _ headers: HTTPHeaders = [:]) {
      self.init(HTTPError(status: status, reason: reason), headers)
    }
  }

  /// Validates the handshake request and returns the header fields for the 101 response. WebSocket frames follow that
  /// response immediately. This function does not check `Origin`; `OriginPolicy` does.
  package static func accept(_ head: HTTPRequestHead) throws(Rejection) -> HTTPHeaders {
    guard head.methodIs("GET") else {
      throw Rejection(405, "a WebSocket is opened with GET, not \(head.method)", ["Allow": "GET"])
    }
    guard head.headers.contains("Upgrade", token: "websocket"), head.version == .http11 else {
      throw Rejection(426, "this is a WebSocket endpoint: send Upgrade: websocket over HTTP/1.1", upgradeHeaders)
    }
    guard head.headers.contains("Connection", token: "upgrade") else {
      throw Rejection(400, "the Connection header does not include Upgrade")
    }
    guard head.framing == .none else { throw Rejection(400, "a WebSocket handshake must not have a body") }
    guard head.headers["Sec-WebSocket-Version"] == "13" else {
      var headers = upgradeHeaders
      headers.add("Sec-WebSocket-Version", "13")
      throw Rejection(426, "only WebSocket version 13 is supported", headers)
    }
    let keys = head.headers.values("Sec-WebSocket-Key")
    guard keys.count == 1, isValidKey(keys[0]) else {
      throw Rejection(400, "Sec-WebSocket-Key is not one value of 16 bytes in base64")
    }
    var headers = upgradeHeaders
    headers.add("Sec-WebSocket-Accept", acceptKey(for: keys[0]))
    return headers
  }

  /// Returns the `Sec-WebSocket-Accept` value for a `Sec-WebSocket-Key`. The GUID is a constant from RFC 6455.
  package static func acceptKey(for key: String) -> String {
    Base64.encode(Digest.sha1(Array((key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").utf8)))
  }

  private static let upgradeHeaders: HTTPHeaders = ["Upgrade": "websocket", "Connection": "Upgrade"]

  /// Returns whether `text` is 16 bytes in base64: 22 characters and `==`.
  ///
  /// The unused low bits of the 22nd character may be nonzero, as in the example in RFC 6455, section 4.1, but
  /// `Base64.decode` rejects that. The padding is therefore replaced with `AA` (12 zero bits), after which a valid key
  /// decodes to 18 bytes.
  private static func isValidKey(_ text: String) -> Bool {
    text.hasSuffix("==") && Base64.decode(text.dropLast(2) + "AA")?.count == 18
  }
}
