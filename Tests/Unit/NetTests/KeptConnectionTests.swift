import HTTP
import Loop
import Testing

@testable import Net

@Suite("HTTP client and idle keep-alive connections")
struct KeptConnectionTests {
  @Test("unsolicited data on an idle connection is discarded and closes the connection", arguments: Engines.allCases)
  func lateResponse(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        connection.send(body: request.target)
        guard request.target == "/first" else { return }
        loop.schedule(after: .milliseconds(1)) { connection.send(body: "forged") }
      }
      defer { server.close() }
      #expect(try await client.fetch(HTTPClientRequest(server.url("/first"))).body == Array("/first".utf8))
      try await eventually(loop, "the connection is closed") { server.connections[0].peerHasClosed }
      #expect(try await client.fetch(HTTPClientRequest(server.url("/second"))).body == Array("/second".utf8))
      #expect(server.connections.count == 2)
    }
  }

  @Test(
    "no POST is lost when the server closes each connection without sending Connection: close",
    arguments: Engines.allCases)
  func closingServer(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(body: "x")
        connection.tcp.closeAfterFlush()
      }
      defer { server.close() }
      for _ in 0..<30 {
        #expect(try await client.fetch(HTTPClientRequest(server.url(), method: "POST")).status == 200)
      }
      #expect(server.requests.count == 30)
    }
  }

  @Test(
    "a POST reuses an idle connection if the server is known to keep connections alive", arguments: Engines.allCases)
  func trustedServer(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in connection.send(body: "x") }
      defer { server.close() }
      _ = try await client.fetch(HTTPClientRequest(server.url()))
      client.trustConnections(to: server.url())
      for _ in 0..<3 { _ = try await client.fetch(HTTPClientRequest(server.url(), method: "POST")) }
      #expect(server.connections.count == 1)
    }
  }

  @Test(
    "the client learns that a server keeps connections alive even if it sends only POST requests",
    arguments: Engines.allCases)
  func provenByPosts(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in connection.send(body: "x") }
      defer { server.close() }
      for _ in 0..<2000 where !server.connections.contains(where: { $0.requestCount > 1 }) {
        _ = try await client.fetch(HTTPClientRequest(server.url(), method: "POST"))
        try await loop.sleep(for: .milliseconds(1))
      }
      #expect(server.connections.contains { $0.requestCount > 1 })
    }
  }
}
