import Certificates
import Foundation
import HTTP
import Loop
import TLS
import Testing

@testable import Net

/// Tests of the TLS errors that libcurl detects. The HTTP/1.1 engine detects the same errors with its own code.
@Suite("HTTP client over libcurl: causes of TLS errors")
struct ClientTLSCauseTests {
  private static let root = TestAuthority("root")

  enum Flaw: CaseIterable {
    case expired, early, otherName, unknownAuthority, missingLink, selfSigned

    /// Returns a certificate with this defect and its private key, in PEM format.
    func identity() throws -> String {
      switch self {
      case .expired: return root.issue(from: -7200, to: -3600).text
      case .early: return root.issue(from: 3600).text
      case .otherName: return root.issue(["DNS:shop.example", "DNS:*.shop.example", "IP:192.0.2.7"]).text
      case .unknownAuthority: return TestAuthority("stranger").issue().text
      case .missingLink: return TestAuthority("between", under: root).issue(includesIntermediates: false).text
      case .selfSigned:
        let files = try TestCertificate()
        return try [files.certificate, files.key].map { try String(contentsOfFile: $0, encoding: .utf8) }.joined()
      }
    }

    var words: String {
      switch self {
      case .expired: "its certificate has expired"
      case .early: "its certificate is not valid yet"
      case .otherName: "its certificate is for shop.example, *.shop.example, 192.0.2.7 only"
      case .unknownAuthority, .missingLink: "its certificate is signed by an unknown CA"
      case .selfSigned: "its certificate is self-signed"
      }
    }
  }

  @Test("each kind of certificate verification failure is reported with its cause", arguments: Flaw.allCases)
  func flaws(flaw: Flaw) async throws {
    try await withClient(.libcurl) { loop, client in
      let server = try TLSResponses(loop, flaw.identity())
      defer { server.close() }
      var request = HTTPClientRequest(server.url, method: "POST")
      request.caBundle = Self.root.certificate
      let error = try await failure(of: request, on: client)
      #expect(error.code == .tls && error.isKnownUnprocessed)
      #expect(error.message.contains(": \(flaw.words)"), "\(error)")
    }
  }

  @Test("a request's CA bundle is trusted, and its client certificate is presented")
  func ownCertificates() async throws {
    try await withClient(.libcurl) { loop, client in
      let server = try TLSResponses(loop, Self.root.issue().text, trusting: Self.root)
      defer { server.close() }
      var request = HTTPClientRequest(server.url)
      #expect(try await failure(of: request, on: client).code == .tls)
      request.caBundle = Self.root.certificate
      let error = try await failure(of: request, on: client)
      #expect(error.message.contains("requires a client certificate"), "\(error)")
      request.clientCertificate = Self.root.issue(subject: "me").text
      #expect(try await client.fetch(request).status == 200)
    }
  }

  @Test("an invalid CA bundle or a client certificate without a key is a request error, not a TLS error")
  func badTexts() async throws {
    try await withClient(.libcurl) { loop, client in
      let server = try TLSResponses(loop, Self.root.issue().text)
      defer { server.close() }
      var request = HTTPClientRequest(server.url)
      request.caBundle = "ca.pem"
      #expect(try await failure(of: request, on: client).code == .badRequest)
      request.caBundle = Self.root.certificate
      request.clientCertificate = Self.root.certificate
      let error = try await failure(of: request, on: client)
      #expect(error.code == .badRequest && error.message.contains("private key"), "\(error)")
    }
  }

  @Test("the error for a port that does not use TLS says so, and is safe to retry")
  func noTLS() async throws {
    try await withClient(.libcurl) { loop, client in
      let plain = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) {
        $0.write(Array("HTTP/1.1 400 Bad\r\nContent-Length: 0\r\n\r\n".utf8))
        $0.closeAfterFlush()
      }
      defer { plain.close() }
      let error = try await failure(of: HTTPClientRequest("https://127.0.0.1:\(plain.localAddress.port)/"), on: client)
      #expect(error.message.contains("not TLS") && error.isKnownUnprocessed, "\(error)")
    }
  }
}

/// An HTTPS server that responds with 200 to any data.
private final class TLSResponses: TCPConnectionDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private var connections: [TCPConnection] = []
  private var listener: TCPListener!

  init(_ loop: EventLoop, _ identity: String, trusting clients: TestAuthority? = nil) throws {
    let authorities = try clients.map { try TLSTrustStore(pem: $0.certificate) }
    let context = try TLSContext.server(as: TLSIdentity(pem: identity), trusting: authorities)
    listener = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { [unowned self] in
      connections.append($0)
      $0.delegate = self
      $0.startTLS(with: TLSStream(accepting: context))
      $0.startReading()
    }
  }

  var url: String { "https://localhost:\(listener.localAddress.port)/" }

  func close() {
    listener.close()
    for connection in connections { connection.close() }
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    connection.write(Array("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n".utf8))
  }

  func connectionDrained(_ connection: TCPConnection) {}
  func connection(_ connection: TCPConnection, endedWith error: LoopError?) { connection.close() }
}
