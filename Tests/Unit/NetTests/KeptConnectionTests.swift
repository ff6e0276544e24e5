import HTTP
import Loop
import Testing

@testable import Net

@Suite("HTTP client and connections that rest")
struct KeptConnectionTests {
  @Test("what comes while nobody asks is no answer, and ends the connection", arguments: Engines.allCases)
  func lateAnswer(engines: Engines) async throws {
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

  @Test("no POST is lost on connections that their server closes without a word", arguments: Engines.allCases)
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
    "a POST takes a connection that rests where the server is known to keep them", arguments: Engines.allCases)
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

  @Test("where only POSTs are sent, a server is found to keep its connections, too", arguments: Engines.allCases)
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
