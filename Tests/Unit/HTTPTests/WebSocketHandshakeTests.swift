import Testing

@testable import HTTP

@Suite("The WebSocket opening handshake")
struct WebSocketHandshakeTests {
  private func respond(
    _ method: String = "GET", version: String = "1.1", without: String = "", adding more: [String] = []
  ) throws -> Result<HTTPHeaders, WebSocketHandshake.Rejection> {
    let fields = [
      "Host: h", "Upgrade: websocket", "Connection: keep-alive, Upgrade", "Sec-WebSocket-Version: 13",
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
    ]
    let lines = ["\(method) /socket HTTP/\(version)"] + fields.filter { !$0.hasPrefix(without + ":") } + more
    let head = try head(lines.joined(separator: "\r\n") + "\r\n\r\n")
    return Result { () throws(WebSocketHandshake.Rejection) in try WebSocketHandshake.accept(head) }
  }

  private func refusal(
    _ method: String = "GET", version: String = "1.1", without: String = "", adding more: [String] = []
  ) throws -> WebSocketHandshake.Rejection? {
    switch try respond(method, version: version, without: without, adding: more) {
    case .success: nil
    case .failure(let refusal): refusal
    }
  }

  @Test("the RFC's example is accepted with the RFC's accept key")
  func example() throws {
    let headers = try respond().get()
    #expect(headers["Sec-WebSocket-Accept"] == "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
    var bytes: [UInt8] = []
    HTTPWire.appendResponseHead(status: 101, headers: headers, framing: .none, keepsAlive: true, to: &bytes)
    #expect(
      String(decoding: bytes, as: UTF8.self)
        == "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        + "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")
  }

  @Test("Upgrade and Connection tokens are matched case-insensitively, also in lists")
  func tokens() throws {
    let more = ["upgrade: h2c, WebSocket", "connection: UPGRADE"]
    #expect(throws: Never.self) { try respond(without: "Upgrade", adding: ["Upgrade: h2c, WebSocket"]).get() }
    #expect(throws: Never.self) { try respond(without: "Connection", adding: ["Connection: UPGRADE"]).get() }
    #expect(throws: Never.self) { try respond(adding: more).get() }
  }

  @Test("a request that is not an HTTP/1.1 WebSocket upgrade gets 426 Upgrade Required")
  func noUpgrade() throws {
    let plain = try refusal(without: "Upgrade")
    #expect(plain?.error.status == 426)
    #expect(plain?.headers["Upgrade"] == "websocket")
    #expect(plain?.headers["Connection"] == "Upgrade")
    #expect(try refusal(without: "Upgrade", adding: ["Upgrade: websockets"])?.error.status == 426)
    #expect(try refusal(version: "1.0")?.error.status == 426)
  }

  @Test("a version other than 13 gets 426 with the supported version")
  func version() throws {
    for version in [[], ["Sec-WebSocket-Version: 8"], ["Sec-WebSocket-Version: 13", "Sec-WebSocket-Version: 8"]] {
      let refusal = try refusal(without: "Sec-WebSocket-Version", adding: version)
      #expect(refusal?.error.status == 426)
      #expect(refusal?.headers["Sec-WebSocket-Version"] == "13")
      #expect(refusal?.headers["Upgrade"] == "websocket")
    }
  }

  @Test("a method other than GET gets 405 with Allow: GET")
  func method() throws {
    let refusal = try refusal("POST")
    #expect(refusal?.error.status == 405)
    #expect(refusal?.headers["Allow"] == "GET")
  }

  @Test("a handshake without Connection: Upgrade, or with a body, gets 400")
  func malformed() throws {
    #expect(try refusal(without: "Connection", adding: ["Connection: keep-alive"])?.error.status == 400)
    #expect(try refusal(without: "Connection")?.error.status == 400)
    #expect(try refusal(adding: ["Content-Length: 5"])?.error.status == 400)
    #expect(try refusal(adding: ["Content-Length: 0"]) == nil)
  }

  @Test(
    "a key that is not 16 bytes in base64 is refused",
    arguments: [
      [], ["dGhlIHNhbXBsZSBub25jZQ"], ["dGhlIHNhbXBsZSBub25jZQ==="], ["dGhlIHNhbXBsZSBub25jZQA="],
      ["dGhlIHNhbXBsZSBub25j"], ["dGhlIHNhbXBsZSBub25jZ-=="], ["dGhlIHNhbXBsZSBub25jéQ=="], [""],
      ["dGhlIHNhbXBsZSBub25jZQ==", "dGhlIHNhbXBsZSBub25jZQ=="],
    ])
  func key(_ keys: [String]) throws {
    let refusal = try refusal(without: "Sec-WebSocket-Key", adding: keys.map { "Sec-WebSocket-Key: \($0)" })
    #expect(refusal?.error.status == 400)
  }
}
