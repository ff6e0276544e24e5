import Clockwork
import HTTP
import Loop
import Testing

@testable import Net

@Suite("HTTP client failures")
struct ClientFailureTests {
  @Test("a refused connection is a connect error that names the host and is safe to retry", arguments: Engines.allCases)
  func refused(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop)
      let url = server.url()
      let port = server.port
      server.close()
      let error = try await failure(of: HTTPClientRequest(url, method: "POST"), on: client)
      #expect(error.code == .connect)
      #expect(error.host == "127.0.0.1:\(port)")
      #expect(error.message == "127.0.0.1:\(port): connect: connection refused")
      #expect(error.isKnownUnprocessed)
    }
  }

  @Test("a host name that does not exist is a DNS error that includes the name")
  func unknownName() async throws {
    try await withClient { _, client in
      let error = try await failure(of: HTTPClientRequest("http://nosuchhost.invalid/"), on: client)
      #expect(error.code == .dns)
      #expect(error.message.hasPrefix("nosuchhost.invalid:80: resolve nosuchhost.invalid: "))
      #expect(error.isKnownUnprocessed)
    }
  }

  @Test(
    "an invalid or unsupported URL is rejected before anything is sent",
    arguments: [
      "", "nonsense", "ftp://127.0.0.1/", "file:///etc/passwd", "http://", "http://?x", "http://127.0.0.1:99999/",
      "http://[::1/", "http://a b/", "http://127.0.0.1/\u{1}", "http://127.0.0.1/a\0b",
    ])
  func badURL(url: String) async throws {
    try await withClient { _, client in
      let error = try await failure(of: HTTPClientRequest(url), on: client)
      #expect(error.code == .badURL, "\(error)")
      #expect(error.isKnownUnprocessed)
    }
  }

  @Test("a password in a URL stays out of the error")
  func passwordIsHidden() async throws {
    try await withClient { _, client in
      let error = try await failure(of: HTTPClientRequest("ftp://me:secret@127.0.0.1/?token=secret"), on: client)
      #expect(!error.message.contains("secret"))
    }
  }

  @Test("a method that is not a valid token and a HEAD request with a body are rejected")
  func badRequest() async throws {
    try await withClient { _, client in
      for method in ["", "GET /x HTTP/1.1\r\nX: y", "GE T"] {
        let error = try await failure(of: HTTPClientRequest("http://127.0.0.1:1/", method: method), on: client)
        #expect(error.code == .badRequest)
      }
      let head = HTTPClientRequest("http://127.0.0.1:1/", method: "HEAD", body: .bytes([1]))
      #expect(try await failure(of: head, on: client).code == .badRequest)
    }
  }

  @Test(
    "a truncated response fails with the error code closed, wherever it is cut off",
    arguments: [
      "", "HTTP/1.1 200 OK\r\nContent-Le", "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nabc",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nab",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n",
    ], Engines.allCases)
  func brokenOff(response: String, engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(response)
        connection.tcp.closeAfterFlush()
      }
      defer { server.close() }
      let error = try await failure(of: HTTPClientRequest(server.url()), on: client)
      #expect(error.code == .closed, "\(error)")
      #expect(!error.isKnownUnprocessed)
      #expect(error.message.hasPrefix("127.0.0.1:\(server.port): "))
    }
  }

  @Test(
    "a response that is not valid HTTP is a protocol error",
    arguments: [
      "garbage\r\n\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\nab\r\n0\r\n\r\n",
      "HTTP/1.1 2x0 OK\r\n\r\n", "\u{1}\u{2}\u{3}\r\n\r\n",
    ], Engines.allCases)
  func notHTTP(response: String, engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(response)
        connection.tcp.closeAfterFlush()
      }
      defer { server.close() }
      #expect(try await failure(of: HTTPClientRequest(server.url()), on: client).code == .protocolError)
    }
  }

  @Test("a response head over the size limit fails the request", arguments: Engines.allCases)
  func endlessHead(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(
          "HTTP/1.1 200 OK\r\n" + String(repeating: "X-Fill: \(String(repeating: "y", count: 90))\r\n", count: 4000))
      }
      defer { server.close() }
      #expect(try await failure(of: HTTPClientRequest(server.url()), on: client).code == .headTooLarge)
    }
  }

  @Test(
    "a body over the limit fails the transfer and closes the connection, with or without Content-Length",
    arguments: Engines.allCases
  )
  func tooLarge(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        if request.target == "/announced" {
          connection.send("HTTP/1.1 200 OK\r\nContent-Length: 1001\r\n\r\n")
        } else {
          connection.send("HTTP/1.1 200 OK\r\n\r\n" + String(repeating: "x", count: 5000))
        }
      }
      defer { server.close() }
      for (index, path) in ["/announced", "/endless"].enumerated() {
        var request = HTTPClientRequest(server.url(path))
        request.maxBodyBytes = 1000
        let error = try await failure(of: request, on: client)
        #expect(error.code == .tooLarge)
        #expect(error.message.contains("1000 bytes"))
        try await eventually(loop, "the server sees the close") { server.connections[index].peerHasClosed }
      }
    }
  }

  @Test("a body of exactly the size limit is accepted", arguments: Engines.allCases)
  func exactlyLarge(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(body: String(repeating: "x", count: 1000))
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.maxBodyBytes = 1000
      #expect(try await client.fetch(request).body.count == 1000)
    }
  }

  @Test(
    "when a reused connection closes, an idempotent request is resent and a POST is not",
    arguments: Engines.allCases)
  func notSentTwice(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        // The server responds to the first request on a connection, and closes the connection on the second.
        if connection.requestCount == 1 { connection.send(body: "x") } else { connection.tcp.close() }
      }
      defer { server.close() }
      _ = try await client.fetch(HTTPClientRequest(server.url()))
      client.trustConnections(to: server.url())
      let error = try await failure(of: HTTPClientRequest(server.url("/order"), method: "POST"), on: client)
      #expect(error.code == .closed)
      #expect(error.message.contains("POST is not sent twice"))
      #expect(!error.isKnownUnprocessed)
      #expect(server.requests.count { $0.target == "/order" } == 1)
      _ = try await client.fetch(HTTPClientRequest(server.url()))
      #expect(try await client.fetch(HTTPClientRequest(server.url("/safe"))).status == 200)
      #expect(server.requests.count { $0.target == "/safe" } == 2)
    }
  }

  @Test(
    "a request on a reused connection that closes may have taken effect, even if reconnecting is refused",
    arguments: Engines.allCases, ["POST", "PUT", "DELETE"])
  func diesForGood(engines: Engines, method: String) async throws {
    try await withClient(engines) { loop, client in
      var server: ScriptedServer?
      server = try ScriptedServer(loop) { connection, _ in
        // The server responds to the first request, and shuts down on the second.
        if connection.requestCount == 1 { connection.send(body: "x") } else { server?.close() }
      }
      let url = try #require(server).url("/order")
      _ = try await client.fetch(HTTPClientRequest(url))
      client.trustConnections(to: url)
      let error = try await failure(of: HTTPClientRequest(url, method: method), on: client)
      #expect(!error.isKnownUnprocessed && error.code == (method == "POST" ? .closed : .connect), "\(error)")
      #expect(server?.requests.count == 2)
      // The server is gone, so this request cannot have been sent.
      let refused = try await failure(of: HTTPClientRequest(url, method: method), on: client)
      #expect(refused.code == .connect && refused.isKnownUnprocessed)
    }
  }

  @Test("an upload that ends before its declared length fails the request", arguments: Engines.allCases)
  func shortUpload(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop)
      defer { server.close() }
      let upload = HTTPUpload(byteCount: 10)
      upload.write([1, 2, 3])
      upload.finish()
      let request = HTTPClientRequest(server.url(), method: "PUT", body: .upload(upload))
      let error = try await failure(of: request, on: client)
      #expect(error.code == .badRequest && error.message.hasSuffix("the upload ended after 3 of 10 bytes"))
    }
  }
}
