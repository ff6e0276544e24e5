import Certificates
import Clockwork
import HTTP
import Loop
import Optimized
import TLS
import Testing

@testable import Net

@Suite("HTTP server over TLS")
struct SecureServerTests {
  @Test("request and response bodies of every size are transferred intact", arguments: Engines.allCases)
  func bodies(engines: Engines) async throws {
    let authority = TestAuthority()
    let security = try TLSContext.server(as: TLSIdentity(pem: authority.issue().text))
    try await withServer(security: security) { exchange in
      exchange.collectBody(upTo: 10_000_000) { result in
        exchange.respond(status: 200, body: (try? result.get()) ?? [])
      }
    } _: { (server, loop) async throws in
      var configuration = HTTPClientConfiguration()
      configuration.engines = engines
      let client = HTTPClient(loop: loop, configuration: configuration)
      defer { client.close() }
      for size in [0, 1, 16_384, 1_000_000, 5_000_000] {
        let body = [UInt8](count: size) { $0 * 31 }
        let url = "https://localhost:\(server.localAddress.port)/"
        var request = HTTPClientRequest(url, method: "PUT", body: .bytes(body))
        // A separate test covers custom CAs with libcurl.
        request.verifiesTLS = engines == .both
        request.caBundle = authority.certificate
        #expect(try await client.fetch(request).body == body)
      }
    }
  }

  @Test("clients that stall in the TLS handshake are disconnected and do not block other clients")
  func halfHandshakes() async throws {
    let authority = TestAuthority()
    let security = try TLSContext.server(as: TLSIdentity(pem: authority.issue().text))
    var limits = HTTPServerLimits()
    limits.headTimeout = .milliseconds(200)
    limits.maxConnections = 60
    try await withServer(limits: limits, security: security, echo) { (server, loop) async throws in
      let address = server.localAddress
      // Each of these clients sends only the first bytes of a ClientHello.
      var silent: [RawClient] = []
      for _ in 0..<50 {
        let client = try await RawClient.connect(address, loop)
        client.send([0x16, 0x03, 0x01, 0x02])
        silent.append(client)
      }
      let client = HTTPClient(loop: loop)
      defer { client.close() }
      var request = HTTPClientRequest("https://localhost:\(address.port)/x")
      request.caBundle = authority.certificate
      #expect(try await client.fetch(request).status == 200)
      let deadline = loop.now + .seconds(10)
      while server.connectionCount > 1, loop.now < deadline { try await loop.sleep(for: .milliseconds(10)) }
      #expect(server.connectionCount == 1)
      withExtendedLifetime(silent) {}
    }
  }

  @Test("a plaintext HTTP request to the TLS port fails instead of hanging")
  func plainClient() async throws {
    let security = try TLSContext.server(as: TLSIdentity(pem: TestAuthority().issue().text))
    try await withServer(security: security, echo) { (server, loop) async throws in
      let client = HTTPClient(loop: loop)
      defer { client.close() }
      let error = try await failure(of: HTTPClientRequest("http://localhost:\(server.localAddress.port)/"), on: client)
      #expect(error.code == .closed || error.code == .protocolError, "\(error)")
    }
  }
}
