import Certificates
import Clockwork
import HTTP
import Loop
import TLS
import Testing

@testable import Net

@Suite("HTTP client and what happens at a TLS handshake")
struct ClientHandshakeTests {
  @Test("the loop's own engine speaks TLS, keeps the connection, and goes on with its session on the next one")
  func ownEngine() async throws {
    let authority = TestAuthority()
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.authorities = authority.certificate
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

  @Test("requests that trust others, or show another certificate, share no connection")
  func demands() async throws {
    let (authority, other) = (TestAuthority(), TestAuthority("other"))
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.verifiesTLS = false
      #expect(try await client.fetch(request).status == 200)
      request.verifiesTLS = true
      request.authorities = other.certificate
      let error = try await failure(of: request, on: client)
      #expect(error.code == .tls && error.surelyNoEffect, "\(error)")
      request.authorities = authority.certificate
      request.clientCertificate = other.issue(subject: "me").text
      #expect(try await client.fetch(request).status == 200)
      #expect(server.streams.count == 3)
    }
  }

  @Test("a server that speaks nothing but HTTP/2 is asked by libcurl, and not by the own engine again")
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

  @Test("texts that are no certificates are refused with what is missing, before anything is dialled")
  func badTexts() async throws {
    try await withClient { loop, client in
      var request = HTTPClientRequest("https://127.0.0.1:1/")
      request.authorities = "ca.pem"
      let error = try await failure(of: request, on: client)
      #expect(error.code == .badRequest && error.message.contains("-----BEGIN CERTIFICATE-----"), "\(error)")
    }
  }

  @Test("a peer that says nothing, or stops within the handshake, is given up in time")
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
        error.code == .connect && error.surelyNoEffect && error.message.contains("TLS handshake did not finish"),
        "\(error)")
      let closing = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { $0.close() }
      defer { closing.close() }
      let cut = try await failure(of: HTTPClientRequest("https://127.0.0.1:\(closing.localAddress.port)/"), on: client)
      #expect(cut.code == .tls && cut.surelyNoEffect && cut.message.contains("during the TLS handshake"), "\(cut)")
    }
  }

  @Test("where no authorities are, a request says so, and takes no place from those that ask for none")
  func noAuthorities() async throws {
    var configuration = HTTPClientConfiguration()
    (configuration.authoritiesFile, configuration.maxConnectionsPerHost) = (nil, 2)
    try await withClient(.both, configuration) { loop, client in
      let server = try TLSServer(loop, TestAuthority().issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      for _ in 0..<5 {
        let error = try await failure(of: request, on: client)
        #expect(error.code == .tls && error.surelyNoEffect && error.message.contains("SSL_CERT_FILE"), "\(error)")
      }
      request.verifiesTLS = false
      #expect(try await client.fetch(request).status == 200)
    }
  }

  @Test("who must show a certificate and has none is told so, and nothing has happened", arguments: Engines.allCases)
  func missingCertificate(engines: Engines) async throws {
    let (authority, clients) = (TestAuthority(), TestAuthority("clients"))
    try await withClient(engines) { loop, client in
      let server = try TLSServer(loop, authority.issue(), believing: TLSAuthorities(pem: clients.certificate))
      defer { server.close() }
      var request = HTTPClientRequest(server.url(), method: "POST", body: .bytes([1]))
      request.authorities = authority.certificate
      let error = try await failure(of: request, on: client)
      #expect(error.code == .tls && error.surelyNoEffect && error.certificate == .own, "\(error)")
      #expect(error.message.contains("client certificate"), "\(error)")
    }
  }

  @Test("an answer under TLS that only libcurl reads is handed over opened")
  func relayed() async throws {
    let authority = TestAuthority()
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/br"))
      (request.authorities, request.acceptsCompression) = (authority.certificate, true)
      #expect(try await client.fetch(request).body == Array("hello".utf8))
      #expect(server.streams.count == 1)
    }
  }

  @Test("an end that comes while nobody reads on waits for the rest of the answer")
  func pausedEnd() async throws {
    let authority = TestAuthority()
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/last"))
      request.authorities = authority.certificate
      var (body, result): ([UInt8], Result<HTTPClientTiming, HTTPClientError>?) = ([], nil)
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

  @Test("an end without a word is an answer's end only where its length was told")
  func unprovenEnd() async throws {
    let authority = TestAuthority()
    try await withClient { loop, client in
      let server = try TLSServer(loop, authority.issue())
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/to-the-end"))
      request.authorities = authority.certificate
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
    _ loop: EventLoop, _ issued: TestAuthority.Issued, believing clients: TLSAuthorities? = nil,
    protocols: [String] = ["http/1.1"]
  ) throws {
    let context = try TLSContext.server(as: TLSIdentity(pem: issued.text), believing: clients, protocols: protocols)
    listener = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { [unowned self] in
      let stream = TLSStream(accepting: context)
      streams.append(stream)
      connections.append($0)
      $0.delegate = self
      $0.secure(by: stream)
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
