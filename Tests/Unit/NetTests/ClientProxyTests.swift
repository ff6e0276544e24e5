import Certificates
import HTTP
import TLS
import Testing

@testable import Loop
@testable import Net

@Suite("HTTP client through a proxy")
struct ClientProxyTests {
  /// Returns a proxy that also acts as the origin server at the other end of each tunnel.
  private static func proxy(
    _ loop: EventLoop, _ authority: TestAuthority = TestAuthority(),
    respond: @escaping (ScriptedConnection, ScriptedServer.Request) -> Void = { site, _ in site.send(body: "x") }
  ) throws -> ScriptedServer {
    let identity = try TLSIdentity(pem: authority.issue().text)
    let context = try TLSContext.server(as: identity, trusting: nil, protocols: ["h2", "http/1.1"])
    return try ScriptedServer(loop) { connection, request in
      guard request.method == "CONNECT" else { return respond(connection, request) }
      connection.send("HTTP/1.1 200 OK\r\n\r\n")
      connection.tcp.flush()
      connection.tcp.startTLS(with: TLSStream(accepting: context))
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
      request.proxy = proxy.url()
      request.verifiesTLS = false
      request.version = .http1
      #expect(try await client.fetch(request).status == 200)
      #expect(proxy.requests.map(\.target) == ["http://a.invalid/", "b.invalid:443", "/"])
      #expect(proxy.requests.map { $0.header("Proxy-Authorization") } == ["Basic eDp5", "Basic eDp5", nil])
    }
  }

  @Test("a CONNECT tunnel needs no libcurl, uses HTTP/1.1, and is reused only with the same credentials")
  func tunnels() async throws {
    try await withClient { loop, client in
      let proxy = try Self.proxy(loop)
      defer { proxy.close() }
      for user in ["ann", "ann", "bob"] {
        var request = HTTPClientRequest("https://a.invalid/")
        request.proxy = "http://\(user):tea@127.0.0.1:\(proxy.port)"
        request.verifiesTLS = false
        #expect(try await client.fetch(request).httpVersion == "1.1")
      }
      let credentials = proxy.requests.map { $0.header("Proxy-Authorization") }
      #expect(credentials == ["Basic YW5uOnRlYQ==", nil, nil, "Basic Ym9iOnRlYQ==", nil])
      #expect(proxy.connections.count == 2 && !client.curl.isStarted)
    }
  }

  @Test("the default version is HTTP/1.1 in libcurl's tunnels too")
  func versionInLibcurl() async throws {
    try await withClient(.libcurl) { loop, client in
      let proxy = try Self.proxy(loop)
      defer { proxy.close() }
      var request = HTTPClientRequest("https://a.invalid/")
      request.proxy = proxy.url()
      request.verifiesTLS = false
      #expect(try await client.fetch(request).httpVersion == "1.1")
    }
  }

  @Test("the certificate in a tunnel must be the site's, not the proxy's")
  func certificate() async throws {
    try await withClient { loop, client in
      let authority = TestAuthority()
      let proxy = try Self.proxy(loop, authority)
      defer { proxy.close() }
      var request = HTTPClientRequest("https://a.invalid/")
      request.proxy = proxy.url()
      request.caBundle = authority.certificate
      let error = try await failure(of: request, on: client)
      #expect(error.code == .tls && error.certificate == .server && error.isKnownUnprocessed)
    }
  }

  @Test("the limit per host applies to each site, not to the proxy", arguments: Engines.allCases)
  func hostLimit(engines: Engines) async throws {
    var configuration = HTTPClientConfiguration()
    configuration.maxConnectionsPerHost = 2
    try await withClient(engines, configuration) { loop, client in
      let proxy = try Self.proxy(loop) { site, request in
        if !request.target.contains("hangs") { site.send(body: "x") }
      }
      defer { proxy.close() }
      var request = HTTPClientRequest("http://hangs.invalid/")
      request.proxy = proxy.url()
      for _ in 0..<10 { client.start(request, onBody: { _ in }, onEnd: { _ in }) }
      try await eventually(loop, "the hanging site has its share") { proxy.requests.count == 2 }
      request.url = "http://healthy.invalid/"
      #expect(try await client.fetch(request).status == 200)
      #expect(proxy.requests.count == 3)
    }
  }

  @Test("cookie bytes that are not UTF-8 pass unchanged", arguments: Engines.allCases)
  func cookieBytes(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let cookie = Array("town=K".utf8) + [0xF6] + "ln".utf8
      let proxy = try Self.proxy(loop) { site, _ in
        site.tcp.write("HTTP/1.1 204 OK\r\nSet-Cookie: ".utf8 + cookie + "\r\n\r\n".utf8)
      }
      defer { proxy.close() }
      var request = HTTPClientRequest("http://a.invalid/")
      request.proxy = proxy.url()
      request.cookies = CookieJar()
      for _ in 0..<2 { _ = try await client.fetch(request) }
      #expect(proxy.connections.contains { $0.received.contains(cookie) })
    }
  }

  @Test("an encoding that was not requested is decoded")
  func brotli() async throws {
    try await withClient { loop, client in
      let proxy = try Self.proxy(loop) { site, _ in
        site.send("HTTP/1.1 200 OK\r\nContent-Encoding: br\r\nContent-Length: 9\r\n\r\n")
        site.tcp.write([0x0B, 0x02, 0x80] + "hello".utf8 + [0x03])
      }
      defer { proxy.close() }
      var request = HTTPClientRequest("http://a.invalid/")
      request.proxy = proxy.url()
      request.acceptsCompression = true
      #expect(try await client.fetch(request).body == Array("hello".utf8))
      #expect(proxy.requests.count == 1)
    }
  }

  @Test(
    "only the head of the response to CONNECT determines the result, however it is split",
    arguments: [
      ("HTTP/1.1 200 OK\r\n\r\n", TunnelHandshake.Progress.established),
      ("HTTP/1.0 200 Connection established\r\nContent-Length: 7\r\n\r\n", .established),
      ("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 OK\r\n\r\n", .established),
      ("HTTP/1.1 502 No\r\n\r\n", .failed("the proxy responded to CONNECT with status 502")),
    ])
  func handshake(response: String, expected: TunnelHandshake.Progress) {
    for split in 0..<response.utf8.count {
      var handshake = TunnelHandshake()
      let first = Array(response.utf8.prefix(split))
      let second = Array(response.utf8.dropFirst(split))
      let early = handshake.receive(first.span)
      let late = handshake.receive(second.span)
      #expect(early == .needsMore && late == expected)
    }
  }
}
