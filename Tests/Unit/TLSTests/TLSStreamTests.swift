import COpenSSL
import Certificates
import Testing

@testable import TLS

@Suite("TLS streams over in-memory buffers")
struct TLSStreamTests {
  @Test("the handshake completes and data flows in both directions, however the bytes are split")
  func exchange() throws {
    for piece in [1, 7, 1000, 65_536] {
      var pair = try Pair(to: "localhost")
      pair.piece = piece
      try pair.shakeHands()
      #expect(pair.client.isHandshakeComplete && pair.server.isHandshakeComplete)
      #expect(pair.client.version == "TLSv1.3")
      #expect(pair.client.applicationProtocol == "http/1.1")
      #expect(try pair.send(Array("GET / HTTP/1.1".utf8)) == Array("GET / HTTP/1.1".utf8))
      let large = (0..<200_000).map { UInt8(truncatingIfNeeded: $0 / 7) }
      #expect(try pair.respond(large) == large)
    }
  }

  @Test("a later connection resumes the session with a ticket")
  func resumption() throws {
    var first = try Pair(to: "localhost")
    try first.shakeHands()
    // The server sends its session tickets after the handshake, so they arrive with the first application data.
    #expect(try first.respond([1]) == [1])
    let ticket = try #require(first.client.tickets.last)
    #expect(!first.client.isResumed)
    var second = try Pair(to: "localhost", contexts: first.contexts, resuming: ticket)
    try second.shakeHands()
    #expect(second.client.isResumed)
  }

  @Test("close_notify is reported to the peer, so that it distinguishes a complete response from a truncated one")
  func end() throws {
    var pair = try Pair(to: "localhost")
    try pair.shakeHands()
    #expect(!pair.client.receivedCloseNotify)
    pair.server.sendCloseNotify()
    _ = try pair.deliver(to: pair.client, from: pair.server)
    #expect(pair.client.receivedCloseNotify)
  }

  @Test(
    "an invalid server certificate fails the handshake with the cause",
    arguments: [
      (Flaw.expired, "expired"), (.notYetValid, "not yet valid"), (.otherName, "is for other.example, *.other.example"),
      (.noIssuer, "unable to get local issuer"), (.selfSigned, "self-signed"),
    ])
  func refused(_ flaw: Flaw, _ words: String) throws {
    let authority = TestAuthority()
    let between = TestAuthority("between", under: authority)
    let issued =
      switch flaw {
      case .expired: authority.issue(from: -7200, to: -3600)
      case .notYetValid: authority.issue(from: 3600)
      case .otherName: authority.issue(["DNS:other.example", "DNS:*.other.example"])
      case .noIssuer: between.issue(includesIntermediates: false)
      case .selfSigned: TestAuthority("alone").issue()
      }
    var pair = try Pair(to: "localhost", issued, trusting: flaw == .selfSigned ? TestAuthority() : authority)
    let failure = #expect(throws: TLSFailure.self) { try pair.shakeHands() }
    if flaw != .selfSigned { #expect(failure?.text.contains(words) == true, "\(failure?.text ?? "")") }
    guard case .certificate = failure?.cause else {
      Issue.record("the cause is \(String(describing: failure))")
      return
    }
  }

  enum Flaw { case expired, notYetValid, otherName, noIssuer, selfSigned }

  @Test("a cached certificate chain is accepted again for the same host, but not for another host")
  func shownAgain() throws {
    let authority = TestAuthority()
    let contexts = try (
      TLSContext.client(trusting: TLSTrustStore(pem: authority.certificate)),
      TLSContext.server(as: TLSIdentity(pem: authority.issue(["DNS:localhost"]).text))
    )
    for _ in 0..<2 {
      var pair = try Pair(to: "localhost", contexts: contexts)
      try pair.shakeHands()
      #expect(pair.client.isHandshakeComplete)
      var other = try Pair(to: "127.0.0.1", contexts: contexts)
      #expect(throws: TLSFailure.self) { try other.shakeHands() }
    }
  }

  @Test("host names match DNS names and wildcards, and IP addresses match IP entries or the common name")
  func names() throws {
    let authority = TestAuthority()
    func isAccepted(_ host: String, _ names: [String], subject: String = "server") throws -> Bool {
      var pair = try Pair(to: host, authority.issue(names, subject: subject), trusting: authority)
      do { try pair.shakeHands() } catch { return false }
      return true
    }
    #expect(try isAccepted("b.a.example", ["DNS:*.a.example"]) == true)
    #expect(try isAccepted("A.example.", ["DNS:a.example"]) == true)
    #expect(try isAccepted("c.b.a.example", ["DNS:*.a.example"]) == false)
    #expect(try isAccepted("127.0.0.1", ["DNS:127.0.0.1"]) == false)
    #expect(try isAccepted("127.0.0.1", ["IP:127.0.0.1"]) == true)
    #expect(try isAccepted("::1", ["IP:::1"]) == true)
    #expect(try isAccepted("127.0.0.1", [], subject: "127.0.0.1") == true)
    #expect(try isAccepted("127.0.0.1", [], subject: "127.0.0.2") == false)
  }

  @Test("a fatal alert is an error, not a clean shutdown")
  func alert() throws {
    var pair = try Pair(to: "localhost")
    try pair.shakeHands()
    let failure = #expect(throws: TLSFailure.self) {
      // The server cannot decrypt this record and responds with an alert.
      _ = try? pair.receive([23, 3, 3, 0, 32] + [UInt8](repeating: 1, count: 32), pair.server)
      _ = try pair.deliver(to: pair.client, from: pair.server)
    }
    #expect(failure?.cause == .alert(20) && !pair.client.receivedCloseNotify)
  }

  @Test("an intermediate CA or a self-signed server certificate can be used as a trust anchor")
  func partialChains() throws {
    let between = TestAuthority("between", under: TestAuthority())
    var pair = try Pair(to: "localhost", between.issue(includesIntermediates: false), trusting: between)
    try pair.shakeHands()
    let alone = TestAuthority.issueSelfSigned(["DNS:localhost"])
    var own = try Pair(
      to: "localhost",
      contexts: (.client(trusting: TLSTrustStore(pem: alone.chain)), .server(as: TLSIdentity(pem: alone.text))))
    try own.shakeHands()
    #expect(pair.client.isHandshakeComplete && own.client.isHandshakeComplete)
  }

  @Test("SNI is sent without a trailing dot, and not at all for an IP address")
  func serverName() throws {
    for (host, name) in [("localhost.", "localhost"), ("localhost", "localhost"), ("127.0.0.1", nil)] {
      var pair = try Pair(to: host)
      try pair.shakeHands()
      let serverName = SSL_get_servername(pair.server.ssl, Int32(TLSEXT_NAMETYPE_host_name))
      #expect(serverName.map { String(cString: $0) } == name)
    }
  }

  @Test("a TLS 1.2 server may renegotiate to request a client certificate, but only a limited number of times")
  func lateCertificates() throws {
    let authority = TestAuthority()
    let server = try TLSContext.server(as: TLSIdentity(pem: authority.issue().text))
    SSL_CTX_ctrl(server.pointer, SSL_CTRL_SET_MAX_PROTO_VERSION, Int(TLS1_2_VERSION), nil)
    SSL_CTX_clear_options(server.pointer, 1 << 30)  // `SSL_OP_NO_RENEGOTIATION`
    SSL_CTX_set_options(server.pointer, 1 << 16)  // `SSL_OP_NO_SESSION_RESUMPTION_ON_RENEGOTIATION`
    let me = try TLSIdentity(pem: TestAuthority("clients").issue(subject: "me").text)
    var pair = try Pair(
      to: "localhost", contexts: (.client(trusting: TLSTrustStore(pem: authority.certificate), as: me), server))
    try pair.shakeHands()
    #expect(pair.client.version == "TLSv1.2" && SSL_get0_peer_certificate(pair.server.ssl) == nil)
    SSL_set_verify(pair.server.ssl, SSL_VERIFY_PEER) { _, _ in 1 }
    func askAnew() throws {
      SSL_renegotiate(pair.server.ssl)
      SSL_do_handshake(pair.server.ssl)
      _ = try pair.deliver(to: pair.client, from: pair.server)
      // Application data cannot be sent during a renegotiation.
      #expect(try pair.client.encrypt([1].span.bytes) == false)
      for _ in 0..<3 {
        _ = try pair.deliver(to: pair.server, from: pair.client)
        _ = try pair.deliver(to: pair.client, from: pair.server)
      }
    }
    try askAnew()
    #expect(SSL_get0_peer_certificate(pair.server.ssl) != nil)
    #expect(try pair.send([1, 2]) == [1, 2])
    #expect(throws: TLSFailure.self) { for _ in 0..<5 { try askAnew() } }
  }

  @Test("a peer that sends plaintext HTTP causes a notTLS error")
  func plainPeer() throws {
    let pair = try Pair(to: "localhost")
    let failure = #expect(throws: TLSFailure.self) {
      try pair.receive(Array("HTTP/1.1 400 Bad Request\r\n\r\n".utf8), pair.client)
    }
    #expect(failure?.cause == .notTLS)
    let request = #expect(throws: TLSFailure.self) {
      try pair.receive(Array("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n".utf8), pair.server)
    }
    #expect(request?.cause == .notTLS)
  }

  @Test("an mTLS server accepts only clients with a certificate signed by a CA that it trusts")
  func clientCertificates() throws {
    let authority = TestAuthority()
    let clients = TestAuthority("clients")
    let server = try TLSContext.server(
      as: TLSIdentity(pem: authority.issue().text), trusting: TLSTrustStore(pem: clients.certificate))
    func isLetIn(_ identity: TLSIdentity?) throws -> Bool {
      let client = try TLSContext.client(trusting: TLSTrustStore(pem: authority.certificate), as: identity)
      var pair = try Pair(to: "localhost", contexts: (client, server))
      do {
        try pair.shakeHands()
        return try pair.respond([1]) == [1]
      } catch { return false }
    }
    #expect(try isLetIn(TLSIdentity(pem: clients.issue(subject: "me").text)) == true)
    #expect(try isLetIn(TLSIdentity(pem: authority.issue(subject: "me").text)) == false)
    #expect(try isLetIn(nil) == false)
  }

  @Test("a client certificate is sent when the server requests post-handshake authentication")
  func postHandshakeAuthentication() throws {
    let authority = TestAuthority()
    let trusted = try TLSTrustStore(pem: authority.certificate)
    let client = try TLSContext.client(trusting: trusted, as: TLSIdentity(pem: authority.issue(subject: "me").text))
    let server = try TLSContext.server(as: TLSIdentity(pem: authority.issue().text), trusting: trusted)
    var pair = try Pair(to: "localhost", contexts: (client, server))
    SSL_set_verify(pair.server.ssl, SSL_VERIFY_PEER | SSL_VERIFY_POST_HANDSHAKE, nil)
    try pair.shakeHands()
    #expect(try pair.send([1]) == [1] && pair.server.peerNames == nil)
    try #require(SSL_verify_client_post_handshake(pair.server.ssl) == 1 && SSL_do_handshake(pair.server.ssl) == 1)
    _ = try pair.deliver(to: pair.client, from: pair.server)
    #expect(try pair.respond([2]) == [2] && pair.server.peerNames != nil)
  }

  @Test("an invalid PEM identity is rejected with an error that says what is wrong")
  func badTexts() throws {
    let one = TestAuthority().issue()
    let other = TestAuthority().issue()
    let cases = [
      ("", "-----BEGIN CERTIFICATE-----"), ("/etc/certificate.pem", "-----BEGIN CERTIFICATE-----"),
      (one.chain, "private key"), (one.chain + other.key, "do not match"),
      (one.chain.replacing("MII", with: "???"), "cannot be read"),
    ]
    for (text, words) in cases {
      let failure = #expect(throws: TLSFailure.self) { try TLSIdentity(pem: text) }
      #expect(failure?.text.contains(words) == true, "\(failure?.text ?? "")")
    }
  }
}

/// A TLS client and server whose bytes the test passes between them in memory.
private struct Pair {
  let contexts: (client: TLSContext, server: TLSContext)
  let client: TLSStream
  let server: TLSStream
  /// The number of bytes delivered at a time.
  var piece = 65_536

  init(to host: String, _ issued: TestAuthority.Issued? = nil, trusting authority: TestAuthority = TestAuthority())
    throws
  {
    let issued = issued ?? authority.issue()
    try self.init(
      to: host,
      contexts: (
        .client(trusting: TLSTrustStore(pem: authority.certificate)), .server(as: TLSIdentity(pem: issued.text))
      ))
  }

  init(to host: String, contexts: (TLSContext, TLSContext), resuming ticket: TLSTicket? = nil) throws {
    self.contexts = contexts
    client = TLSStream(to: host, contexts.0, resuming: ticket)
    server = TLSStream(accepting: contexts.1)
  }

  mutating func shakeHands() throws {
    while !(client.isHandshakeComplete && server.isHandshakeComplete) {
      _ = try deliver(to: server, from: client)
      _ = try deliver(to: client, from: server)
    }
  }

  func send(_ bytes: [UInt8]) throws -> [UInt8] {
    try client.encrypt(bytes.span.bytes)
    return try deliver(to: server, from: client)
  }

  func respond(_ bytes: [UInt8]) throws -> [UInt8] {
    _ = try deliver(to: server, from: client)
    try server.encrypt(bytes.span.bytes)
    return try deliver(to: client, from: server)
  }

  func deliver(to: TLSStream, from: TLSStream) throws -> [UInt8] {
    let bytes = from.pendingOutput
    from.pendingOutput = []
    var clear: [UInt8] = []
    for start in stride(from: 0, to: bytes.count, by: piece) {
      clear += try receive(Array(bytes[start..<min(start + piece, bytes.count)]), to)
    }
    return clear
  }

  @discardableResult
  func receive(_ bytes: [UInt8], _ stream: TLSStream) throws -> [UInt8] {
    var clear = [UInt8](repeating: 0, count: bytes.count + TLSStream.maxRecordBytes)
    let count = try clear.withUnsafeMutableBytes { clear in
      try bytes.withUnsafeBytes { try stream.receive($0, into: clear) }
    }
    return Array(clear[..<count])
  }
}
