import Certificates
import Clockwork
import HTTP
import Loop
import TLS
import Testing

@testable import Net

@Suite("HTTP client TLS handshakes")
struct ClientHandshakeTests {
  @Test("the HTTP/1.1 engine supports TLS, reuses the connection, and resumes the session on the next one")
  func ownEngine() async throws {
    let authority = TestAuthority()
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.caBundle = authority.certificate
      #expect(try await client.fetch(request).body == Array("hello".utf8))
      #expect(try await client.fetch(request).timing.tls == .zero)
      #expect(server.streams.map(\.isResumed) == [false])
      request.url = server.url("/last")
      #expect(try await client.fetch(request).status == 200)
      let response = try await client.fetch(request)
      #expect(response.timing.tls > response.timing.connect && response.timing.connect > .zero)
      #expect(server.streams.map(\.isResumed) == [false, true])
      #expect(!client.curl.isStarted)
    }
  }

  @Test("requests with different TLS verification settings, CAs or client certificates share no connection")
  func demands() async throws {
    let authority = TestAuthority()
    let other = TestAuthority("other")
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.verifiesTLS = false
      #expect(try await client.fetch(request).status == 200)
      request.verifiesTLS = true
      request.caBundle = other.certificate
      let error = try await failure(of: request, on: client)
      #expect(error.code == .tls && error.isKnownUnprocessed, "\(error)")
      request.caBundle = authority.certificate
      request.clientCertificate = other.issue(subject: "me").text
      #expect(try await client.fetch(request).status == 200)
      #expect(server.streams.count == 3)
    }
  }

  @Test("a server that supports only HTTP/2 falls back to libcurl, and the HTTP/1.1 engine is not tried again")
  func onlyHTTP2() async throws {
    let authority = TestAuthority()
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue(), protocols: ["h2"])
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.verifiesTLS = false
      // The server does not implement HTTP/2, so both requests fail. Only the ALPN results matter here.
      for _ in 0..<2 { _ = try await failure(of: request, on: client) }
      #expect(server.streams.map(\.applicationProtocol) == [nil, "h2", "h2"])
    }
  }

  @Test("a CA setting that is not PEM is rejected before connecting, and the error names the missing PEM header")
  func badTexts() async throws {
    try await withClient { loop, client in
      var request = HTTPClientRequest("https://127.0.0.1:1/")
      request.caBundle = "ca.pem"
      let error = try await failure(of: request, on: client)
      #expect(error.code == .badRequest && error.message.contains("-----BEGIN CERTIFICATE-----"), "\(error)")
    }
  }

  @Test("a silent peer causes a connect timeout, and a peer that closes during the handshake causes a TLS error")
  func silentPeer() async throws {
    try await withClient { loop, client in
      var held: [TCPConnection] = []
      let silent = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { held.append($0) }
      defer {
        silent.close()
        for connection in held { connection.close() }
      }
      var request = HTTPClientRequest("https://127.0.0.1:\(silent.localAddress.port)/")
      request.connectTimeout = .milliseconds(50)
      let error = try await failure(of: request, on: client)
      #expect(
        error.code == .connect && error.isKnownUnprocessed && error.message.contains("TLS handshake did not finish"),
        "\(error)")
      let closing = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { $0.close() }
      defer { closing.close() }
      let cut = try await failure(of: HTTPClientRequest("https://127.0.0.1:\(closing.localAddress.port)/"), on: client)
      #expect(cut.code == .tls && cut.isKnownUnprocessed && cut.message.contains("during the TLS handshake"), "\(cut)")
    }
  }

  @Test("without a CA bundle, a verifying request fails with a hint and does not leak its connection slot")
  func noAuthorities() async throws {
    var configuration = HTTPClientConfiguration()
    configuration.caFile = nil
    configuration.maxConnectionsPerHost = 2
    try await withClient(.both, configuration) { loop, client in
      let server = try TLSServer(loop, TestAuthority().issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      for _ in 0..<5 {
        let error = try await failure(of: request, on: client)
        #expect(error.code == .tls && error.isKnownUnprocessed && error.message.contains("SSL_CERT_FILE"), "\(error)")
      }
      request.verifiesTLS = false
      #expect(try await client.fetch(request).status == 200)
    }
  }

  @Test(
    "a missing client certificate that the server requires is a TLS error that is safe to retry",
    arguments: Engines.allCases)
  func missingCertificate(engines: Engines) async throws {
    let authority = TestAuthority()
    let clients = TestAuthority("clients")
    try await withClient(engines) { loop, client in
      let server = try TLSServer(loop, authority.issue(), trusting: TLSTrustStore(pem: clients.certificate))
      defer { server.close() }
      var request = HTTPClientRequest(server.url(), method: "POST", body: .bytes([1]))
      request.caBundle = authority.certificate
      let error = try await failure(of: request, on: client)
      #expect(error.code == .tls && error.isKnownUnprocessed && error.certificate == .client, "\(error)")
      #expect(error.message.contains("client certificate"), "\(error)")
    }
  }

  @Test("a response over TLS that only libcurl can decode is relayed to it decrypted")
  func relayed() async throws {
    let authority = TestAuthority()
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/br"))
      request.caBundle = authority.certificate
      request.acceptsCompression = true
      #expect(try await client.fetch(request).body == Array("hello".utf8))
      #expect(server.streams.count == 1)
    }
  }

  @Test("a connection that closes while the transfer is paused still delivers the whole response")
  func pausedEnd() async throws {
    let authority = TestAuthority()
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/last"))
      request.caBundle = authority.certificate
      var body: [UInt8] = []
      var result: Result<HTTPClientTiming, HTTPClientError>?
      var transfer: HTTPTransfer?
      transfer = client.start(
        request,
        onHead: { _ in
          let begun = transfer
          begun?.pause()
          loop.execute { begun?.resume() }
        }, onBody: { body += $0 }, onEnd: { result = $0 })
      try await eventually(loop, "it ends") { result != nil }
      #expect((try? result?.get()) != nil && body == Array("hello".utf8), "\(String(describing: result))")
    }
  }

  @Test("a close-delimited response over TLS is complete only if it ends with close_notify")
  func unprovenEnd() async throws {
    let authority = TestAuthority()
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/to-the-end"))
      request.caBundle = authority.certificate
      #expect(try await client.fetch(request).body == Array("hello".utf8))
      request.url = server.url("/cut")
      let error = try await failure(of: request, on: client)
      #expect(error.code == .closed && error.message.contains("no TLS close_notify"), "\(error)")
    }
  }
}

/// An HTTPS server whose response is selected by the request's path.
private final class TLSServer: TCPConnectionDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private(set) var streams: [TLSStream] = []
  private var connections: [TCPConnection] = []
  private var listener: TCPListener!

  init(
    _ loop: EventLoop, _ issued: TestAuthority.Issued, trusting clients: TLSTrustStore? = nil,
    protocols: [String] = ["http/1.1"]
  ) throws {
    let context = try TLSContext.server(as: TLSIdentity(pem: issued.text), trusting: clients, protocols: protocols)
    listener = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { [unowned self] in
      let stream = TLSStream(accepting: context)
      streams.append(stream)
      connections.append($0)
      $0.delegate = self
      $0.startTLS(with: stream)
      $0.startReading()
    }
  }

  func url(_ path: String = "/") -> String { "https://127.0.0.1:\(listener.localAddress.port)\(path)" }

  func close() {
    listener.close()
    for connection in connections { connection.close() }
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    let request = String(decoding: bytes.withUnsafeBufferPointer { Array($0) }, as: UTF8.self)
    guard request.hasPrefix("GET ") else { return connection.close() }
    let path = String(request.split(separator: " ")[1])
    if path == "/br" {
      connection.write(Array("HTTP/1.1 200 OK\r\nContent-Encoding: br\r\nContent-Length: 10\r\n\r\n".utf8))
      return connection.write([0x21, 0x10, 0, 0x04, 0x68, 0x65, 0x6c, 0x6c, 0x6f, 0x03])
    }
    let length = path == "/to-the-end" || path == "/cut" ? "" : "Content-Length: 5\r\n"
    let close = path == "/" ? "" : "Connection: close\r\n"
    connection.write(Array("HTTP/1.1 200 OK\r\n\(length)\(close)\r\nhello".utf8))
    switch path {
    case "/": break
    case "/cut": connection.endWithoutWord()
    default: connection.closeAfterFlush()
    }
  }

  func connectionDrained(_ connection: TCPConnection) {}
  func connection(_ connection: TCPConnection, endedWith error: LoopError?) { connection.close() }
}
