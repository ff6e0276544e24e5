import HTTP
import Loop
import Net
import Testing

@Suite("Cross-origin requests from browsers", .timeLimit(.minutes(1))) struct ForeignPageTests {
  /// Returns a request with a body but no `Content-Type`, as a page's `fetch(url, {mode: "no-cors", body: new
  /// Blob([…])})` sends it.
  private func request(_ method: String, origin: String?) -> String {
    "\(method) /x HTTP/1.1\r\nHost: node.example:55568\r\n" + (origin.map { "Origin: \($0)\r\n" } ?? "")
      + "Content-Length: 2\r\n\r\nok"
  }

  @Test(
    "a cross-origin request with an unsafe method gets 403 with the reason, and never reaches the handler",
    arguments: ["POST", "PUT", "PATCH", "DELETE", "ODD"],
    ["http://evil.example", "http://node.example", "http://node.example:55569", "null"])
  func foreign(_ method: String, _ origin: String) async throws {
    let notes = Notes()
    let handler: @Sendable (HTTPExchange) -> Void = { notes.events.append($0.request.method) }
    try await withServer(names: ["Node.Example"], handler) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send(request(method, origin: origin))
      let response = await client.take(endingWith: "}")
      #expect(response.hasPrefix("HTTP/1.1 403 Forbidden\r\n"))
      #expect(response.contains("\r\nContent-Type: application/problem+json\r\n"))
      #expect(response.contains(#""type":"urn:ignareo:problem:foreign_origin""#))
      #expect(response.contains(origin) && response.contains("node.example:55568"))
      #expect(notes.events == [])
    }
  }

  @Test("same-origin requests, requests without Origin and cross-origin GET requests are allowed")
  func others() async throws {
    try await withServer(names: ["Node.Example"], echo) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      for method in ["POST", "PUT", "DELETE"] {
        for origin in [nil, "http://node.example:55568"] {
          client.send(request(method, origin: origin))
          #expect(await client.take(endingWith: "ok!").hasPrefix("HTTP/1.1 200"))
        }
      }
      client.send("GET /x HTTP/1.1\r\nHost: node.example:55568\r\nOrigin: http://evil.example\r\n\r\n")
      #expect(await client.take(endingWith: "GET /x !").hasPrefix("HTTP/1.1 200"))
    }
  }

  @Test("a connection serves the next request after a cross-origin request is rejected")
  func connectionStaysOpen() async throws {
    try await withServer(names: ["Node.Example"], echo) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send(request("POST", origin: "null") + request("POST", origin: nil))
      let responses = await client.take(endingWith: "POST /x ok!")
      #expect(responses.hasPrefix("HTTP/1.1 403") && responses.contains("}HTTP/1.1 200 OK"))
    }
  }

  @Test("DNS rebinding: a POST or WebSocket handshake from a page with an unknown host name gets 403")
  func rebound() async throws {
    let notes = Notes()
    let handler: @Sendable (HTTPExchange) -> Void = { notes.exchanges.append($0) }
    try await withServer(names: ["node.example"], handler) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      let fields = "Host: evil.example:55568\r\nOrigin: http://evil.example:55568\r\n"
      client.send("POST /x HTTP/1.1\r\n\(fields)Content-Length: 2\r\n\r\nok")
      let response = await client.take(endingWith: "}")
      #expect(response.hasPrefix("HTTP/1.1 403 Forbidden\r\n") && response.contains("--allow-host evil.example"))
      #expect(notes.exchanges.isEmpty)
    }
    let echoes = WebSocketEchoes()
    try await withServer(names: ["node.example"], { echoes.open($0) }) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      let handshake = String(decoding: WebSocketClient.handshake, as: UTF8.self)
      let page = "evil.example:55568"
      client.send(handshake.replacing("Host: a", with: "Host: \(page)\r\nOrigin: http://\(page)"))
      #expect(await client.take(endingWith: "}").hasPrefix("HTTP/1.1 403 "))
      #expect(echoes.all.isEmpty)
    }
  }
}
