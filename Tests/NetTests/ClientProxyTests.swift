import Certificates
import HTTP
import TLS
import Testing

@testable import Loop
@testable import Net

@Suite("HTTP client through a proxy")
struct ClientProxyTests {
  /// A proxy that also plays the site at the other end of each tunnel.
  private static func proxy(
    _ loop: EventLoop, _ authority: TestAuthority = TestAuthority(),
    respond: @escaping (ScriptedConnection, ScriptedServer.Request) -> Void = { site, _ in site.send(body: "x") }
  ) throws -> ScriptedServer {
    let identity = try TLSIdentity(pem: authority.issue().text)
    let context = try TLSContext.server(as: identity, believing: nil, protocols: ["h2", "http/1.1"])
    return try ScriptedServer(loop) { connection, request in
      guard request.method == "CONNECT" else { return respond(connection, request) }
      connection.send("HTTP/1.1 200 OK\r\n\r\n")
      connection.tcp.flush()
      connection.tcp.secure(by: TLSStream(accepting: context))
    }
  }

  @Test("Proxy-Authorization reaches the proxy at every hop, and never the site", arguments: Engines.allCases)
  func credentials(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let proxy = try Self.proxy(loop) { site, request in
        site.send(status: request.target == "/" ? "200 OK" : "302 Found", headers: "Location: https://b.invalid/\r\n")
      }
      defer { proxy.close() }
      var request = HTTPClientRequest("http://a.invalid/", headers: ["Proxy-Authorization": "Basic eDp5"])
      (request.proxy, request.verifiesTLS, request.version) = (proxy.url(), false, .http1)
      #expect(try await client.fetch(request).status == 200)
      #expect(proxy.requests.map(\.target) == ["http://a.invalid/", "b.invalid:443", "/"])
      #expect(proxy.requests.map { $0.header("Proxy-Authorization") } == ["Basic eDp5", "Basic eDp5", nil])
    }
  }
}
