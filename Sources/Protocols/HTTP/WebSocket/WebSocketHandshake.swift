import Digests

/// The server's side of the opening handshake: RFC 6455, section 4.2.
package enum WebSocketHandshake {
  /// Why a request opens no WebSocket.
  package struct Refusal: Error, Equatable, Sendable {
    package let error: HTTPError
    /// What the answer must say besides.
    package let headers: HTTPHeaders

    package init(_ error: HTTPError, _ headers: HTTPHeaders = [:]) { (self.error, self.headers) = (error, headers) }

    init(_ status: Int, _ reason: String, _ headers: HTTPHeaders = [:]) {
      self.init(HTTPError(status: status, reason: reason), headers)
    }
  }

  /// The fields of the 101 answer, behind which frames follow at once. Whose page asks is not judged here but by
  /// `PageOrigin`.
  package static func accept(_ head: HTTPRequestHead) throws(Refusal) -> HTTPHeaders {
    guard head.methodIs("GET") else {
      throw Refusal(405, "a WebSocket is opened with GET, not \(head.method)", ["Allow": "GET"])
    }
    guard head.headers.contains("Upgrade", token: "websocket"), head.version == .http11 else {
      throw Refusal(426, "this is a WebSocket endpoint: send Upgrade: websocket over HTTP/1.1", upgrade)
    }
    guard head.headers.contains("Connection", token: "upgrade") else {
      throw Refusal(400, "the Connection header does not include Upgrade")
    }
    guard head.framing == .none else { throw Refusal(400, "a WebSocket handshake must not have a body") }
    guard head.headers["Sec-WebSocket-Version"] == "13" else {
      var headers = upgrade
      headers.add("Sec-WebSocket-Version", "13")
      throw Refusal(426, "only WebSocket version 13 is supported", headers)
    }
    let keys = head.headers.values("Sec-WebSocket-Key")
    guard keys.count == 1, isKey(keys[0]) else {
      throw Refusal(400, "Sec-WebSocket-Key is not one value of 16 bytes in base64")
    }
    var headers = upgrade
    headers.add("Sec-WebSocket-Accept", acceptKey(for: keys[0]))
    return headers
  }

  /// `Sec-WebSocket-Accept` for a `Sec-WebSocket-Key`.
  package static func acceptKey(for key: String) -> String {
    Base64.encode(Digest.sha1(Array((key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").utf8)))
  }

  private static let upgrade: HTTPHeaders = ["Upgrade": "websocket", "Connection": "Upgrade"]

  /// 16 bytes are 22 digits of base64 and two of padding. The last digit may have stray bits, as in the example of
  /// RFC 6455, section 4.1.
  private static func isKey(_ text: String) -> Bool {
    text.hasSuffix("==") && Base64.decode(text.dropLast(2) + "AA")?.count == 18
  }
}
