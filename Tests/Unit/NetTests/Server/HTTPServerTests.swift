import HTTP
import Loop
import Net
import Testing

@Suite(.timeLimit(.minutes(1))) struct HTTPServerTests {
  @Test("a connection is kept alive, and pipelined requests get their responses in order")
  func pipelining() async throws {
    try await withServer(echo) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send("GET /one HTTP/1.1\r\nHost: a\r\n\r\n")
      let first = await client.take(endingWith: "GET /one !")
      #expect(first.hasPrefix("HTTP/1.1 200 OK\r\n"))
      #expect(first.contains("\r\nDate: ") && first.contains("\r\nContent-Length: 10\r\n"))
      client.send("POST /two HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabcGET /three HTTP/1.1\r\nHost: a\r\n\r\n")
      let rest = await client.take(endingWith: "GET /three !")
      #expect(rest.contains("POST /two abc!HTTP/1.1 200 OK"))
      #expect(server.connectionCount == 1)
    }
  }

  @Test("a request that arrives one byte at a time is handled normally")
  func trickle() async throws {
    try await withServer(echo) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      let request =
        "POST /slow HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n"
      for character in request {
        client.send(String(character))
        await loop.yield()
      }
      #expect(await client.take(endingWith: "abcde!").contains("POST /slow abcde!"))
    }
  }

  @Test("100 Continue is sent only if the handler reads the body")
  func expectContinue() async throws {
    let head = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n"
    try await withServer(echo) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send(head)
      #expect(await client.take(endingWith: "\r\n\r\n") == "HTTP/1.1 100 Continue\r\n\r\n")
      client.send("ok")
      #expect(await client.take(endingWith: "POST / ok!").hasPrefix("HTTP/1.1 200"))
    }
    try await withServer({ $0.respond(.notFound("/")) }) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send(head)
      let response = await client.takeAll()
      #expect(response.hasPrefix("HTTP/1.1 404") && response.contains("\r\nConnection: close\r\n"))
    }
  }

  @Test("an HTTP/1.0 client gets a streamed response without chunked encoding, delimited by the close")
  func oldClient() async throws {
    let stream: @Sendable (HTTPExchange) -> Void = { exchange in
      exchange.startStream(status: 200)
      exchange.write(Array("plain".utf8))
      exchange.finish()
    }
    try await withServer(stream) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send("GET / HTTP/1.0\r\n\r\n")
      let response = await client.takeAll()
      #expect(response.hasSuffix("\r\n\r\nplain") && !response.contains("chunked"))
    }
  }

  @Test("a response to HEAD has a Content-Length and no body")
  func head() async throws {
    try await withServer(echo) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send("HEAD /x HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
      let response = await client.takeAll()
      #expect(response.contains("\r\nContent-Length: 9\r\n") && response.hasSuffix("\r\n\r\n"))
    }
  }

  /// A malformed request and the expected response status.
  struct Malformed: CustomTestStringConvertible {
    let testDescription: String
    let status: Int
    let request: String

    init(_ name: String, _ status: Int, _ request: String) {
      testDescription = name
      self.status = status
      self.request = request
    }

    static let all = [
      Malformed("TLS", 400, "\u{16}\u{3}\u{1}garbage\r\n\r\n"),
      Malformed("space before the colon", 400, "GET / HTTP/1.1\r\nHost : a\r\n\r\n"),
      Malformed("no Host", 400, "GET / HTTP/1.1\r\n\r\n"),
      Malformed("HTTP/3.0", 505, "GET / HTTP/3.0\r\nHost: a\r\n\r\n"),
      Malformed("long target", 414, "GET /" + String(repeating: "x", count: 9000) + " HTTP/1.1\r\nHost: a\r\n\r\n"),
      Malformed(
        "long field", 431, "GET / HTTP/1.1\r\nHost: a\r\nA: " + String(repeating: "x", count: 70_000) + "\r\n\r\n"),
      Malformed("chunk size", 400, "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n"),
      Malformed(
        "two framings", 400,
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"),
    ]
  }

  @Test(
    "a malformed request gets an error status with problem details, and its connection is closed",
    arguments: Malformed.all)
  func malformed(_ malformed: Malformed) async throws {
    try await withServer(echo) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send(malformed.request)
      let response = await client.takeAll()
      #expect(response.hasPrefix("HTTP/1.1 \(malformed.status) "))
      #expect(response.contains("application/problem+json") && response.contains("\"detail\":\""))
      #expect(response.contains("\r\nConnection: close\r\n"))
      while server.connectionCount > 0 { await loop.yield() }
      let other = try await RawClient.connect(server.localAddress, loop)
      other.send("GET /well HTTP/1.1\r\nHost: a\r\n\r\n")
      #expect(await other.take(endingWith: "GET /well !").hasPrefix("HTTP/1.1 200"))
    }
  }

  @Test("a body over the handler's limit gets 413, whether it has a Content-Length or is chunked")
  func tooLarge() async throws {
    try await withServer(echo) { server, loop in
      let announced = try await RawClient.connect(server.localAddress, loop)
      announced.send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 200000\r\n\r\n")
      let early = await announced.take(endingWith: "}")
      #expect(early.hasPrefix("HTTP/1.1 413 ") && !early.contains("Connection: close"))
      // If the body is too long to read and discard, the server closes the connection and says so in the response.
      let longer = try await RawClient.connect(server.localAddress, loop)
      longer.send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2000000\r\n\r\n")
      #expect(await longer.take(endingWith: "}").contains("\r\nConnection: close\r\n"))
      let streamed = try await RawClient.connect(server.localAddress, loop)
      streamed.send("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n")
      for _ in 0..<100 { streamed.send("4000\r\n" + String(repeating: "x", count: 0x4000) + "\r\n") }
      let response = await streamed.takeAll()
      #expect(response.hasPrefix("HTTP/1.1 413 ") && response.contains("100000 bytes"))
    }
  }

  @Test("a truncated body is an error for its handler and does not affect other connections")
  func truncatedBody() async throws {
    let notes = Notes()
    let reader: @Sendable (HTTPExchange) -> Void = { exchange in
      notes.exchanges.append(exchange)
      exchange.collectBody(upTo: 1000) { result in
        if case .failure = result { notes.events.append("failed") }
        if exchange.isOpen { exchange.respond(status: 200, body: Array("well".utf8)) }
      }
    }
    try await withServer(reader) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nff\r\nabc")
      while notes.exchanges.isEmpty { await loop.yield() }
      client.close()
      while notes.events.isEmpty || server.connectionCount > 0 { await loop.yield() }
      #expect(notes.events == ["failed"])
      let other = try await RawClient.connect(server.localAddress, loop)
      other.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n")
      #expect(await other.take(endingWith: "well").hasPrefix("HTTP/1.1 200"))
    }
  }

  @Test("a handler is notified when its client disconnects during the response, and later writes are dropped")
  func abort() async throws {
    let notes = Notes()
    try await withServer({ exchange in
      exchange.startStream(status: 200)
      exchange.write(Array("begun".utf8))
      exchange.onAbort {
        notes.events.append(exchange.isOpen ? "open" : "gone")
        exchange.write(Array("in vain".utf8))
        exchange.finish()
      }
    }) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n")
      _ = await client.take(endingWith: "5\r\nbegun\r\n")
      client.reset()
      while notes.events.isEmpty || server.connectionCount > 0 { await loop.yield() }
      #expect(notes.events == ["gone"])
    }
  }

  @Test("a head or body that times out gets 408, and an idle connection is closed without a response")
  func deadlines() async throws {
    var limits = HTTPServerLimits()
    limits.headTimeout = .milliseconds(20)
    limits.bodyTimeout = .milliseconds(20)
    limits.idleTimeout = .milliseconds(50)
    try await withServer(limits: limits, echo) { server, loop in
      let slow = try await RawClient.connect(server.localAddress, loop)
      slow.send("GET / HTT")
      #expect(await slow.takeAll().hasPrefix("HTTP/1.1 408 "))
      let body = try await RawClient.connect(server.localAddress, loop)
      body.send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nabc")
      #expect(await body.takeAll().hasPrefix("HTTP/1.1 408 "))
      let idle = try await RawClient.connect(server.localAddress, loop)
      #expect(await idle.takeAll() == "")
    }
  }

  @Test("a head or body that trickles in gets 408 even though data keeps arriving")
  func trickles() async throws {
    var limits = HTTPServerLimits()
    limits.headTimeout = .milliseconds(60)
    limits.bodyTimeout = .milliseconds(60)
    try await withServer(limits: limits, echo) { server, loop in
      for beginning in ["GET / HTTP/1.1\r\nX: ", "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 10000\r\n\r\n"] {
        let slow = try await RawClient.connect(server.localAddress, loop)
        slow.send(beginning)
        let feeding = loop.spawn {
          while (try? await loop.sleep(for: .milliseconds(2))) != nil { slow.send("x") }
        }
        #expect(await slow.takeAll().hasPrefix("HTTP/1.1 408 "))
        feeding.cancel()
      }
    }
  }

  @Test("a connection over the limit gets 503, and connections with a request in progress stay open")
  func connectionLimit() async throws {
    var limits = HTTPServerLimits()
    limits.maxConnections = 1
    limits.acceptTimeout = .zero
    try await withServer(limits: limits, echo) { server, loop in
      let first = try await RawClient.connect(server.localAddress, loop)
      first.send("GET /1 HTTP/1.1\r\nHost: a\r\n\r\nGET /2 HTTP/1.1\r\n")
      _ = await first.take(endingWith: "GET /1 !")
      let second = try await RawClient.connect(server.localAddress, loop)
      let response = await second.takeAll()
      #expect(response.hasPrefix("HTTP/1.1 503 ") && response.contains("\r\nRetry-After: 1\r\n"))
      first.send("Host: a\r\n\r\n")
      #expect(await first.take(endingWith: "GET /2 !").hasPrefix("HTTP/1.1 200"))
    }
  }

  @Test("a new connection waits while all connections are busy, and is then served")
  func timeout() async throws {
    var limits = HTTPServerLimits()
    limits.maxConnections = 2
    limits.acceptTimeout = .seconds(30)
    let notes = Notes()
    try await withServer(limits: limits, { notes.exchanges.append($0) }) { server, loop in
      var clients: [RawClient] = []
      for number in 0..<5 {
        let client = try await RawClient.connect(server.localAddress, loop)
        client.send("GET /\(number) HTTP/1.1\r\nHost: a\r\n\r\n")
        clients.append(client)
      }
      for number in 0..<5 {
        while notes.exchanges.count <= number { await loop.yield() }
        #expect(server.connectionCount <= 2)
        notes.exchanges[number].respond(status: 200, body: Array("served".utf8))
      }
      for client in clients { #expect(await client.take(endingWith: "served").hasPrefix("HTTP/1.1 200")) }
    }
  }

  @Test("at the connection limit, idle connections are closed for a new one, least recently used first")
  func capacityForTheNext() async throws {
    var limits = HTTPServerLimits()
    limits.maxConnections = 20
    try await withServer(limits: limits, echo) { server, loop in
      var kept: [RawClient] = []
      for number in 0..<20 {
        let client = try await RawClient.connect(server.localAddress, loop)
        client.send("GET /\(number) HTTP/1.1\r\nHost: a\r\n\r\n")
        _ = await client.take(endingWith: "GET /\(number) !")
        kept.append(client)
      }
      kept[0].send("GET /again HTTP/1.1\r\nHost: a\r\n\r\n")
      _ = await kept[0].take(endingWith: "GET /again !")
      let new = try await RawClient.connect(server.localAddress, loop)
      new.send("GET /new HTTP/1.1\r\nHost: a\r\n\r\n")
      #expect(await new.take(endingWith: "GET /new !").hasPrefix("HTTP/1.1 200"))
      for client in kept[1...16] { #expect(await client.takeAll() == "") }
      #expect(server.connectionCount == 5)
      #expect(!kept[0].isEnded)
    }
  }

  @Test("a draining server frees its port, ends idle connections and finishes what is in progress")
  func drain() async throws {
    try await withServer(echo) { server, loop in
      let idle = try await RawClient.connect(server.localAddress, loop)
      idle.send("GET /1 HTTP/1.1\r\nHost: a\r\n\r\n")
      _ = await idle.take(endingWith: "GET /1 !")
      let busy = try await RawClient.connect(server.localAddress, loop)
      busy.send("POST /2 HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\na")
      while server.connectionCount < 2 { await loop.yield() }
      for _ in 0..<10 { await loop.yield() }
      server.stopAccepting()
      #expect(await idle.takeAll() == "")
      busy.send("b")
      let response = await busy.takeAll()
      #expect(response.contains("\r\nConnection: close\r\n") && response.hasSuffix("POST /2 ab!"))
    }
  }
}
