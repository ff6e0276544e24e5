import HTTP
import Loop
import Optimized
import Testing

@testable import Net

@Suite("HTTP client and discarded response bodies")
struct ClientBodyUseTests {
  @Test("the body size limit does not apply to a body that is dropped or only counted", arguments: Engines.allCases)
  func dropped(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        connection.send(body: String(filledWith: "x", count: request.target == "/small" ? 2000 : 3_000_000))
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/small"))
      request.maxBodyBytes = 1000
      request.bodyUse = .dropped
      for _ in 0..<2 {
        let response = try await client.fetch(request)
        #expect(response.status == 200 && response.body.isEmpty)
      }
      #expect(server.connections.count == 1)
      request.url = server.url("/large")
      #expect(try await client.fetch(request).status == 200)
      request.bodyUse = .counted
      let counted = try await client.fetch(request)
      #expect(counted.bodyBytes == 3_000_000 && counted.body.isEmpty)
      request.bodyUse = .kept
      #expect(try await failure(of: request, on: client).code == .tooLarge)
    }
  }

  @Test(
    "the body size limit does not apply to a redirect's body or to the Content-Length of a 304",
    arguments: Engines.allCases)
  func withoutBody(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        switch request.target {
        case "/moved":
          connection.send(status: "302 Found", headers: "Location: /\r\n", body: String(repeating: "x", count: 500_000))
        case "/unchanged": connection.send("HTTP/1.1 304 Not Modified\r\nContent-Length: 5000000\r\n\r\n")
        default: connection.send(body: "here")
        }
      }
      defer { server.close() }
      for (path, status) in [("/moved", 200), ("/unchanged", 304)] {
        var request = HTTPClientRequest(server.url(path))
        request.maxBodyBytes = 1000
        #expect(try await client.fetch(request).status == status)
      }
    }
  }
}
