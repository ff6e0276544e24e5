import HTTP
import Loop
import Testing

@testable import Net

@Suite("Responses of many megabytes", .timeLimit(.minutes(1))) struct LongResponseTests {
  private static let body = (0..<96).flatMap { [UInt8](repeating: $0, count: 65_537) }

  private static let long: @Sendable (HTTPExchange) -> Void = { exchange in
    guard exchange.request.path == "/stream" else { return exchange.respond(status: 200, body: body) }
    exchange.startStream(status: 200)
    exchange.write(Array("first".utf8))
    exchange.write(body)
    exchange.write(Array("last".utf8))
    exchange.finish()
  }

  @Test("large responses arrive in full when they are read late, and when the client has half-closed")
  func halfClosed() async throws {
    try await withServer(Self.long) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.stopReading()
      client.send("GET / HTTP/1.1\r\nHost: a\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n")
      while !server.hasUnsentResponses { await loop.yield() }
      client.resumeReading()
      await client.wait { $0.isEnded || $0.received.count > 2 * Self.body.count && $0.received.ends(with: Self.body) }
      #expect(client.takeBytes().starts(with: "HTTP/1.1 200 ".utf8))
      client.send("GET / HTTP/1.1\r\nHost: a\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n")
      client.endSending()
      await client.wait { $0.isEnded }
      #expect(client.received.ends(with: Self.body))
      #expect(client.received.count > 2 * Self.body.count)
    }
  }

  @Test("a client that half-closes and then leaves frees its connection and its response")
  func leaves() async throws {
    try await withServer(Self.long) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.stopReading()
      client.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n")
      while !server.hasUnsentResponses { await loop.yield() }
      #expect(server.responseBudget.usedBytes == Self.body.count)
      client.endSending()
      for _ in 0..<10 { await loop.yield() }
      client.close()
      try await eventually(loop, "the connection is freed") { server.connectionCount == 0 }
      #expect(server.responseBudget.usedBytes == 0)
    }
  }

  @Test("a client that half-closes gets a response that is silent before its head, and between its chunks")
  func lateResponse() async throws {
    var limits = HTTPServerLimits()
    limits.halfCloseTimeout = .milliseconds(1)
    let notes = Notes()
    let handler: @Sendable (HTTPExchange) -> Void = { exchange in
      exchange.outlastsHalfClose = true
      if exchange.request.path == "/stream" { exchange.startStream(status: 200) }
      notes.exchanges.append(exchange)
    }
    try await withServer(limits: limits, handler) { server, loop in
      for (path, probe) in [("/late", "HTTP/1.1 100 Continue\r\n\r\n"), ("/stream", "0")] {
        let client = try await RawClient.connect(server.localAddress, loop)
        client.send("GET \(path) HTTP/1.1\r\nHost: a\r\n\r\n")
        client.endSending()
        _ = await client.take(endingWith: String(repeating: probe, count: HTTPServerLimits.maxHalfCloseProbes))
        let exchange = try #require(notes.exchanges.last)
        if path == "/late" { exchange.startStream(status: 200) }
        exchange.write(Array("late".utf8))
        exchange.finish()
        #expect(await client.takeAll().hasSuffix("4\r\nlate\r\n0\r\n\r\n"))
      }
    }
  }

  @Test(
    "a silent response is aborted when its client has left",
    arguments: ["/late HTTP/1.1", "/stream HTTP/1.1", "/late HTTP/1.0", "/stream HTTP/1.0"])
  func silentResponse(line: String) async throws {
    var limits = HTTPServerLimits()
    limits.halfCloseTimeout = .milliseconds(10)
    let (aborts, aborted) = AsyncStream<Void>.makeStream()
    let handler: @Sendable (HTTPExchange) -> Void = { exchange in
      exchange.outlastsHalfClose = true
      exchange.onAbort { aborted.yield() }
      if exchange.request.path == "/stream" { exchange.startStream(status: 200) }
    }
    try await withServer(limits: limits, handler) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send("GET \(line)\r\nHost: a\r\n\r\n")
      if line.hasPrefix("/stream") { _ = await client.take(endingWith: "\r\n\r\n") }
      client.endSending()
      client.close()
      #expect(await aborts.contains { _ in true })
    }
  }

  @Test("data written to a stream after a large write arrives after it")
  func stream() async throws {
    try await withServer(Self.long) { server, loop in
      let client = HTTPClient(loop: loop)
      defer { client.close() }
      let response = try await client.fetch(HTTPClientRequest("http://\(server.localAddress)/stream"))
      #expect(response.body == Array("first".utf8) + Self.body + Array("last".utf8))
    }
  }

  @Test("a large response is dequeued in order, in chunks of bounded size")
  func pieces() {
    var backlog = ResponseBacklog()
    backlog.append(Self.body[100...])
    backlog.append([1, 2, 3])
    var bytes: [UInt8] = []
    while let piece = backlog.next() {
      #expect(1...ResponseBacklog.maxChunkBytes ~= piece.count)
      bytes += piece
      #expect(backlog.byteCount == Self.body.count - 97 - bytes.count)
    }
    #expect(bytes == Self.body[100...] + [1, 2, 3] && backlog.isEmpty)
  }
}

extension [UInt8] {
  fileprivate func ends(with other: [UInt8]) -> Bool {
    count >= other.count && self[(count - other.count)...] == other[...]
  }
}
