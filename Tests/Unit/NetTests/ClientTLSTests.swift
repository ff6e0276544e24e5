import Certificates
import Foundation
import HTTP
import Loop
import Testing

@testable import Net

@Suite("HTTP client over TLS")
struct ClientTLSTests {
  @Test("a self-signed certificate is rejected before anything is sent, unless the request disables verification")
  func selfSigned() async throws {
    let server = try TLSServer()
    try await withClient { _, client in
      var request = HTTPClientRequest("https://127.0.0.1:\(server.port)/", method: "POST")
      let error = try await failure(of: request, on: client)
      #expect(error.code == .tls && error.isKnownUnprocessed)
      #expect(error.message.hasPrefix("127.0.0.1:\(server.port): "))
      request.method = "GET"
      request.verifiesTLS = false
      let response = try await client.fetch(request)
      #expect(response.status == 200 && !response.body.isEmpty)
      #expect(response.timing.tls > .zero && response.timing.tls >= response.timing.connect)
    }
  }

  @Test("the client's configured CA file is trusted, but only for the names in the certificate")
  func ownAuthority() async throws {
    let server = try TLSServer()
    var configuration = HTTPClientConfiguration()
    configuration.caFile = server.certificate
    try await withClient(.both, configuration) { _, client in
      #expect(try await client.fetch(HTTPClientRequest("https://localhost:\(server.port)/")).status == 200)
      let other = try await failure(of: HTTPClientRequest("https://127.0.0.1:\(server.port)/"), on: client)
      #expect(other.code == .tls)
    }
  }

  @Test("an HTTPS request to a plaintext server is a TLS error")
  func plainServer() async throws {
    try await withClient { loop, client in
      let plain = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) {
        $0.write(Array("HTTP/1.1 400 Bad\r\nContent-Length: 0\r\n\r\n".utf8))
        $0.closeAfterFlush()
      }
      defer { plain.close() }
      let error = try await failure(of: HTTPClientRequest("https://127.0.0.1:\(plain.localAddress.port)/"), on: client)
      #expect(error.code == .tls && error.isKnownUnprocessed)
    }
  }
}

/// An `openssl s_server` process with a self-signed certificate. It is killed when this object is released.
private final class TLSServer: Sendable {
  let port: UInt16
  private let process = Process()
  private let files: TestCertificate

  var certificate: String { files.certificate }

  init() throws {
    files = try TestCertificate()
    process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
    process.arguments = [
      "openssl", "s_server", "-accept", "127.0.0.1:0", "-cert", files.certificate, "-key", files.key, "-www",
    ]
    let output = Pipe()
    process.standardInput = FileHandle.nullDevice
    process.standardOutput = output
    process.standardError = FileHandle.nullDevice
    try process.run()
    var text = ""
    while !text.contains("ACCEPT 127.0.0.1:") || !text.hasSuffix("\n") {
      let data = output.fileHandleForReading.availableData
      try #require(!data.isEmpty, "openssl s_server must say where it listens")
      text += String(decoding: data, as: UTF8.self)
    }
    let digits = text.split(separator: "ACCEPT 127.0.0.1:").last.map { $0.prefix(while: \.isNumber) }
    port = try #require(digits.flatMap { UInt16($0) })
  }

  deinit {
    // SIGTERM would not work: the process inherits a signal mask that blocks it from the thread that spawned it.
    kill(process.processIdentifier, SIGKILL)
  }
}
