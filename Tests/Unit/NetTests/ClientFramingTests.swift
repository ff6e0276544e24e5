import Clockwork
import HTTP
import Loop
import Testing

@testable import Net

@Suite("HTTP client framing")
struct ClientFramingTests {
  @Test(
    "a response ends where its framing says, and the connection is reused only if the response allows it",
    arguments: [
      Framing("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc", "abc", isKept: true),
      Framing(
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n2;x=y\r\nbc\r\n0\r\nT: 1\r\n\r\n", "abc",
        isKept: true),
      Framing("HTTP/1.1 200 OK\r\ncontent-length:3\r\nConnection: close\r\n\r\nabc", "abc", isKept: false),
      Framing("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", "", isKept: true),
      Framing("HTTP/1.1 204 None\r\nContent-Length: 9\r\n\r\n", "", status: 204, isKept: true),
      Framing("HTTP/1.1 304 Same\r\nContent-Length: 9\r\n\r\n", "", status: 304, isKept: true),
      Framing("HTTP/1.0 200 OK\r\nContent-Length: 3\r\n\r\nabc", "abc", isKept: false),
      Framing("HTTP/1.0 200 OK\r\nContent-Length: 3\r\nConnection: keep-alive\r\n\r\nabc", "abc", isKept: true),
      Framing("HTTP/1.1 200\r\nContent-Length: 3\r\n\r\nabc", "abc", isKept: true),
      Framing("HTTP/1.1 200 OK\nContent-Length: 3\n\nabc", "abc", isKept: true),
      Framing("HTTP/1.1 200 OK\r\nContent-Length: 3, 3\r\nContent-Length: 3\r\n\r\nabc", "abc", isKept: true),
      // The framing of the next three responses is ambiguous, so their connections are not reused.
      Framing("HTTP/1.1 200 OK\r\nTransfer-Encoding: identity\r\nContent-Length: 3\r\n\r\nabc", "abc", isKept: false),
      Framing(
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Length: 9\r\n\r\n3  \r\nabc\r\n0\r\n\r\n", "abc",
        isKept: false),
      Framing(
        "HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n", "abc",
        isKept: false),
      Framing("HTTP/1.1 102 Wait\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc", "abc", isKept: true),
    ], Engines.allCases)
  func framings(_ framing: Framing, engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in connection.send(framing.rawResponse) }
      defer { server.close() }
      for _ in 0..<2 {
        let response = try await client.fetch(HTTPClientRequest(server.url()))
        #expect(response.status == framing.status)
        #expect(String(decoding: response.body, as: UTF8.self) == framing.body)
      }
      #expect(server.connections.count == (framing.isKept ? 1 : 2))
    }
  }

  struct Framing: Sendable, CustomTestStringConvertible {
    let rawResponse: String
    let body: String
    let status: Int
    let isKept: Bool

    init(_ rawResponse: String, _ body: String, status: Int = 200, isKept: Bool) {
      self.rawResponse = rawResponse
      self.body = body
      self.status = status
      self.isKept = isKept
    }

    var testDescription: String { rawResponse.split(whereSeparator: \.isNewline).prefix(2).joined(separator: " ") }
  }

  @Test(
    "both engines reject a response with ambiguous or invalid framing",
    arguments: [
      "Content-Length: 3\r\nContent-Length: 5",
      "Content-Length: +3", "Content-Length: -3", "Content-Length: abc", "Content-Length: 99999999999999999999",
      "Transfer-Encoding: chunked, chunked", "Transfer-Encoding: gzip, chunked",
    ])
  func doubtfulFraming(fields: String) async throws {
    for engines in Engines.allCases {
      try await withClient(engines) { loop, client in
        let server = try ScriptedServer(loop) { connection, _ in
          connection.send("HTTP/1.1 200 OK\r\n\(fields)\r\n\r\n3\r\nabc\r\n0\r\n\r\n")
        }
        defer { server.close() }
        let error = try await failure(of: HTTPClientRequest(server.url()), on: client)
        #expect(error.code == .protocolError && !error.isKnownUnprocessed, "\(error)")
        #expect(!error.message.contains("0.9"))
        try await eventually(loop, "its connection is closed") { client.connectionCounts.open == 0 }
      }
    }
  }

  @Test("both engines reject an HTTP/1.2 response", arguments: Engines.allCases)
  func laterVersion(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send("HTTP/1.2 200 OK\r\nContent-Length: 1\r\n\r\nx")
      }
      defer { server.close() }
      #expect(try await failure(of: HTTPClientRequest(server.url()), on: client).code == .protocolError)
    }
  }

  @Test("a body without a length ends with the connection", arguments: Engines.allCases)
  func closeDelimited(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send("HTTP/1.1 200 OK\r\n\r\nabc")
        loop.execute {
          connection.send("def")
          connection.tcp.closeAfterFlush()
        }
      }
      defer { server.close() }
      let response = try await client.fetch(HTTPClientRequest(server.url()))
      #expect(response.body == Array("abcdef".utf8))
    }
  }

  @Test(
    "responses that browsers tolerate are accepted: identity coding, ICY, bad header names, extra spaces",
    arguments: [
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: identity\r\n\r\nabc", "ICY 200 OK\r\n\r\nabc",
      "HTTP/1.1 200 OK\r\nX : y\r\nX(y): z\r\n\r\nabc", "HTTP/1.1  200  OK\r\n\r\nabc",
    ], Engines.allCases)
  func oddResponses(rawResponse: String, engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(rawResponse)
        connection.tcp.closeAfterFlush()
      }
      defer { server.close() }
      let response = try await client.fetch(HTTPClientRequest(server.url()))
      #expect(response.status == 200 && response.body == Array("abc".utf8))
      #expect(response.headers["X"] == (rawResponse.contains("X :") ? "y" : nil) && response.headers["X(y)"] == nil)
    }
  }

  @Test("malformed header lines are skipped, and the connection is not reused")
  func noFields() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send("HTTP/1.1 200 OK\r\nno field\r\nContent-Length: 3\r\n\r\nabc")
      }
      defer { server.close() }
      for _ in 0..<2 { #expect(try await client.fetch(HTTPClientRequest(server.url())).body == Array("abc".utf8)) }
      #expect(server.connections.count == 2 && !client.curl.isStarted)
    }
  }

  @Test("a response to HEAD has no body, even if its headers declare one", arguments: Engines.allCases)
  func head(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        connection.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
      }
      defer { server.close() }
      for _ in 0..<2 {
        #expect(try await client.fetch(HTTPClientRequest(server.url(), method: "HEAD")).body.isEmpty)
      }
      #expect(server.connections.count == 1)
    }
  }

  @Test("a body that a server wrongly sends for HEAD does not corrupt the next response", arguments: Engines.allCases)
  func headWithBody(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in connection.send(body: request.method) }
      defer { server.close() }
      for method in ["HEAD", "GET", "HEAD", "GET"] {
        let response = try await client.fetch(HTTPClientRequest(server.url(), method: method))
        #expect(response.status == 200 && response.body == (method == "GET" ? Array("GET".utf8) : []))
      }
    }
  }

  @Test("extra bytes after a response are discarded, and the connection is not reused", arguments: Engines.allCases)
  func unasked(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(
          "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nxHTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged")
      }
      defer { server.close() }
      for _ in 0..<3 { #expect(try await client.fetch(HTTPClientRequest(server.url())).body == Array("x".utf8)) }
      #expect(server.connections.count == 3)
    }
  }

  @Test("a request with Expect: 100-continue succeeds against a server that responds to that header with 417")
  func refusedExpectation() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        if request.header("Expect") == nil { return connection.send(body: "thanks") }
        connection.send(status: "417 Expectation Failed")
      }
      defer { server.close() }
      for size in [4, 100_000] {
        let body = HTTPClientRequest.Body.bytes([UInt8](repeating: 7, count: size))
        let request = HTTPClientRequest(
          server.url("/\(size)"), method: "PUT", headers: ["Expect": "100-continue"], body: body)
        #expect(try await client.fetch(request).body == Array("thanks".utf8))
        #expect(server.requests.filter { $0.header("Expect") == nil }.last?.body.count == size)
      }
      #expect(server.requests.count <= 4)
    }
  }

  @Test("too many interim (1xx) responses fail the request", arguments: Engines.allCases)
  func endlessInterim(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        let interim = "HTTP/1.1 103 Hint\r\nLink: \(String(repeating: "x", count: 1000))\r\n\r\n"
        connection.send(String(repeating: interim, count: 400))
      }
      defer { server.close() }
      #expect(try await failure(of: HTTPClientRequest(server.url()), on: client).code == .headTooLarge)
    }
  }

  @Test("a response that arrives before the whole request body is sent is delivered", arguments: Engines.allCases)
  func earlyResponse(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try EarlyServer(loop)
      defer { server.close() }
      let body = [UInt8](repeating: 7, count: 8 << 20)
      for _ in 0..<2 {
        let request = HTTPClientRequest(server.url, method: "PUT", body: .bytes(body))
        let response = try await client.fetch(request)
        #expect(response.status == 413 && response.body == Array("too much".utf8))
      }
      #expect(server.connectionCount == 2)
    }
  }

  @Test(
    "a response that arrives while a streamed upload is unfinished is delivered", arguments: Engines.allCases,
    [nil, 100])
  func earlyResponseToUpload(engines: Engines, byteCount: Int?) async throws {
    try await withClient(engines) { loop, client in
      let server = try EarlyServer(loop)
      defer { server.close() }
      let upload = HTTPUpload(byteCount: byteCount)
      upload.write([1])
      let response = try await client.fetch(HTTPClientRequest(server.url, method: "POST", body: .upload(upload)))
      #expect(response.status == 413 && response.body == Array("too much".utf8))
    }
  }

  @Test(
    "with libcurl, an early 2xx response fails a request that requires its whole body to be sent",
    arguments: Engines.allCases.filter { $0 != .both })
  func unfinishedUpload(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      // A long body that is dropped ends the transfer at the response's head.
      let server = try EarlyServer(loop)
      server.response = "HTTP/1.1 202 Accepted\r\nContent-Length: 1000000\r\n\r\n"
      defer { server.close() }
      let upload = HTTPUpload(byteCount: 100)
      upload.write([1])
      var request = HTTPClientRequest(server.url, method: "POST", body: .upload(upload))
      request.bodyUse = .dropped
      request.requiresCompleteUpload = true
      let error = try await failure(of: request, on: client)
      #expect(error.message.contains("whole request body") && !error.isKnownUnprocessed, "\(error)")
    }
  }

  @Test(
    "a paused response is read to its end after resuming, even if the server has closed the connection",
    arguments: Engines.allCases)
  func pausedPastTheEnd(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(body: String(repeating: "x", count: 300_000))
        connection.tcp.closeAfterFlush()
      }
      defer { server.close() }
      var received = 0
      var result: Result<HTTPClientTiming, HTTPClientError>?
      let transfer = client.start(
        HTTPClientRequest(server.url()), onBody: { received += $0.count }, onEnd: { result = $0 })
      transfer.pause()
      try await eventually(loop, "all is sent") { server.connections.first?.tcp.queuedBytes == 0 }
      try await loop.sleep(for: .milliseconds(20))
      #expect(received == 0 && result == nil)
      transfer.resume()
      try await eventually(loop, "the end has come") { result != nil }
      #expect(throws: Never.self) { try result!.get() }
      #expect(received == 300_000)
    }
  }

  @Test("a request to localhost reaches a server that listens only on IPv4", arguments: Engines.allCases)
  func localhost(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in connection.send(body: request.header("host") ?? "")
      }
      defer { server.close() }
      let response = try await client.fetch(HTTPClientRequest("http://localhost:\(server.port)/"))
      #expect(response.body == Array("localhost:\(server.port)".utf8))
    }
  }

  @Test(
    "the timings of a response's phases are in order, on a new and on a reused connection", arguments: Engines.allCases)
  func timing(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        loop.schedule(after: .milliseconds(2)) { connection.send(body: "x") }
      }
      defer { server.close() }
      let first = try await client.fetch(HTTPClientRequest(server.url())).timing
      #expect(first.dns <= first.connect && first.connect < first.firstByte && first.firstByte <= first.total)
      #expect(first.connect > .zero && first.tls == .zero)
      let second = try await client.fetch(HTTPClientRequest(server.url())).timing
      #expect(second.firstByte >= .milliseconds(2) && second.connect < second.firstByte)
    }
  }
}

/// A server that responds as soon as the first bytes of a request arrive, and then closes the connection.
private final class EarlyServer: TCPConnectionDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  var response = "HTTP/1.1 413 No\r\nConnection: close\r\nContent-Length: 8\r\n\r\ntoo much"
  private var listener: TCPListener!
  private var connections: [TCPConnection] = []

  init(_ loop: EventLoop) throws {
    listener = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { [unowned self] in
      connections.append($0)
      $0.delegate = self
      $0.startReading()
    }
  }

  var url: String { "http://127.0.0.1:\(listener.localAddress.port)/" }
  var connectionCount: Int { connections.count }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    connection.write(Array(response.utf8))
    connection.closeAfterFlush()
  }

  func connectionDrained(_ connection: TCPConnection) {}
  func connection(_ connection: TCPConnection, endedWith error: LoopError?) { connection.close() }

  func close() {
    listener.close()
    for connection in connections { connection.close() }
  }
}
