import Certificates
import Clockwork
import HTTP
import Loop
import TLS
import Testing

@testable import Net

@Suite("A server that requires authentication", .timeLimit(.minutes(1))) struct RequestAuthenticatorTests {
  private static let tokens = AccessRole.allCases.map { (role: $0, token: AccessToken.generate()) }

  private static func token(_ role: AccessRole) -> String { tokens.first { $0.role == role }!.token.text }

  private static func list() throws -> TokenList {
    try TokenList(tokens.map { TokenList.line($0.token, name: "my-\($0.role)", role: $0.role) }.joined())
  }

  /// Runs `body` against a server that requires a token and responds with the caller's name. Its handler declares no
  /// roles, so every request needs the default role, `operate`.
  private func withLock(
    _ body: @escaping @Sendable (_ url: String, HTTPClient, HTTPServer) async throws -> Void
  ) async throws {
    try await withServer { exchange in
      exchange.respond(status: 200, body: Array((exchange.caller?.name ?? "nobody").utf8))
    } _: { (server, loop) async throws in
      server.security.authenticator = RequestAuthenticator(tokens: try Self.list(), log: .silent)
      let client = HTTPClient(loop: loop)
      defer { client.close() }
      try await body("http://127.0.0.1:\(server.localAddress.port)", client, server)
    }
  }

  @Test("a request gets 401 without a bearer token, 403 with an insufficient role, and 200 with the required one")
  func roles() async throws {
    try await withLock { url, client, _ in
      var request = HTTPClientRequest(url + "/")
      let nobody = try await client.fetch(request)
      #expect(nobody.status == 401 && nobody.headers["WWW-Authenticate"]?.hasPrefix("Bearer") == true)
      request.headers["Authorization"] = "Bearer \(Self.token(.submit))"
      #expect(try await client.fetch(request).status == 403)
      request.headers["Authorization"] = "bearer  \(Self.token(.operate))"
      let response = try await client.fetch(request)
      #expect(response.status == 200 && response.body == Array("my-operate".utf8))
      request.headers["Authorization"] = "Basic \(Self.token(.operate))"
      #expect(try await client.fetch(request).status == 401)
    }
  }

  @Test("a browser gets a login page, exchanges its token for an HttpOnly cookie, and is redirected back")
  func login() async throws {
    try await withLock { url, client, _ in
      var page = HTTPClientRequest(url + "/batches?x=%3Cb%3E", headers: ["Accept": "text/html"])
      let asked = try await client.fetch(page)
      let text = String(decoding: asked.body, as: UTF8.self)
      #expect(
        asked.status == 401 && text.contains("action=\"./login\"") && text.contains("value=\"/batches?x=%3Cb%3E\""))
      #expect(asked.headers["Content-Security-Policy"]?.contains("frame-ancestors 'none'") == true)
      #expect(asked.headers["X-Content-Type-Options"] == "nosniff")
      // With `no-referrer`, browsers send the form with `Origin: null`.
      #expect(asked.headers["Referrer-Policy"] == "same-origin")
      func logIn(_ form: String) async throws -> HTTPClientResponse {
        var login = HTTPClientRequest(url + "/login", method: "POST", body: .bytes(Array(form.utf8)))
        login.followsRedirects = false
        return try await client.fetch(login)
      }
      #expect(try await logIn("token=ign_wrong").status == 401)
      let done = try await logIn("token=\(Self.token(.operate))&next=%2Fbatches")
      let cookie = try #require(done.headers["Set-Cookie"])
      #expect(done.status == 303 && done.headers["Location"] == "./batches")
      #expect(cookie.contains("HttpOnly") && cookie.contains("SameSite=Strict") && !cookie.contains("Secure"))
      for elsewhere in ["%2F%2Fevil.example", "https%3A%2F%2Fevil.example", "%2F%5Cevil.example"] {
        let sent = try await logIn("token=\(Self.token(.read))&next=\(elsewhere)")
        #expect(sent.headers["Location"] == "./", "\(elsewhere)")
      }
      page.headers["Cookie"] = "a=b; " + String(cookie.prefix { $0 != ";" })
      #expect(try await client.fetch(page).status == 200)
    }
  }

  @Test("repeated authentication failures from one address are delayed with capped backoff, and others are not")
  func guesses() {
    var failures = AuthenticationThrottle()
    let address = SocketAddress(ip: "192.0.2.1", port: 1)!
    let now = Instant.zero + .seconds(1000)
    let pauses = (0..<12).map { _ in failures.recordFailure(address, at: now).delay }
    #expect(pauses[..<3].allSatisfy { $0 == .zero } && pauses[3] == .milliseconds(100))
    #expect(zip(pauses, pauses.dropFirst()).allSatisfy { $0 <= $1 } && pauses.last == .seconds(5))
    #expect(failures.recordFailure(SocketAddress(ip: "192.0.2.2", port: 1)!, at: now).delay == .zero)
    #expect(failures.recordFailure(address, at: now + .seconds(601)).delay == .zero)
    // IPv6 failures are counted per network prefix, because a client usually controls its whole prefix.
    for host in 1...4 { _ = failures.recordFailure(SocketAddress(ip: "2001:db8::\(host)", port: 1)!, at: now) }
    #expect(failures.recordFailure(SocketAddress(ip: "2001:db8::99", port: 1)!, at: now).delay > .zero)
  }

  @Test("an error in a tokens file reports the line number and does not reveal a secret on that line")
  func mistakes() throws {
    let good = TokenList.line(AccessToken("a"), name: "ci", role: .submit)
    #expect(try TokenList("# note\n\n" + good).count == 1)
    for (text, words) in [
      ("", "no token"), ("sumbit ci \(String(repeating: "a", count: 64))", "line 1"),
      (good + "read x ign_secret", "line 2"), (good + good, "line 2"), ("read x", "line 1"),
    ] {
      let flaw = #expect(throws: TokenList.TokenFileError.self) { try TokenList(text) }
      #expect(flaw?.text.contains(words) == true && flaw?.text.contains("secret") == false, "\(flaw?.text ?? "")")
    }
  }

  @Test("members authenticate each other with mTLS, and a certificate from another CA fails the handshake")
  func members() async throws {
    let authority = try CertificateAuthority(named: "mine")
    let node = try authority.issue(to: "node-*", hosts: ["localhost"])
    let boss = try authority.issue(to: "boss", hosts: [])
    let trusted = try TLSTrustStore(pem: authority.certificate)
    try await withServer { exchange in
      exchange.respond(status: 200, body: Array((exchange.caller?.name ?? "nobody").utf8))
    } _: { (server, loop) async throws in
      let identity = try TLSIdentity(pem: node.certificate + node.key)
      server.security = ServerSecurity(
        tls: try TLSContext.server(
          as: identity, trusting: trusted, requiresClientCertificate: false,
          plaintextResponse: Array("HTTP/1.1 400 No\r\n\r\n".utf8)),
        authenticator: RequestAuthenticator(tokens: try Self.list(), log: .silent) { _ in .operate })
      let client = HTTPClient(loop: loop)
      defer { client.close() }
      let port = server.localAddress.port
      var request = HTTPClientRequest("https://127.0.0.1:\(port)/")
      request.caBundle = authority.certificate
      request.memberName = "node-7"
      #expect(try await client.fetch(request).status == 401)
      request.clientCertificate = boss.certificate + boss.key
      for _ in 0..<2 {
        let response = try await client.fetch(request)
        #expect(response.status == 200 && response.body == Array("boss".utf8))
      }
      request.memberName = "other"
      let refused = try await failure(of: request, on: client)
      #expect(refused.code == .tls && refused.message.contains("not for the member other"), "\(refused)")
      request.memberName = "node-7"
      let stranger = try CertificateAuthority(named: "theirs").issue(to: "boss", hosts: [])
      request.clientCertificate = stranger.certificate + stranger.key
      #expect(try await failure(of: request, on: client).code == .tls)
      // A plaintext client gets an HTTP error response.
      let plain = try await client.fetch(HTTPClientRequest("http://127.0.0.1:\(port)/"))
      #expect(plain.status == 400)
    }
  }

  @Test("after a CA rotation, members with certificates from the old and the new CA can connect to each other")
  func rotation() throws {
    let old = try CertificateAuthority(named: "1")
    let new = try CertificateAuthority(named: "2")
    let crossSigned = try old.crossSign(for: new)
    let before = try old.issue(to: "a", hosts: ["localhost"])
    let after = try new.issue(to: "a", hosts: ["localhost"])
    for (shown, trusted) in [
      (after.certificate + crossSigned + after.key, old.certificate),
      (after.certificate + crossSigned + after.key, new.certificate + old.certificate),
      (before.certificate + before.key, new.certificate + old.certificate),
    ] {
      let server = TLSStream(accepting: try TLSContext.server(as: TLSIdentity(pem: shown)))
      let client = TLSStream(
        to: "h", try TLSContext.client(trusting: TLSTrustStore(pem: trusted)), member: "a")
      var clear = [UInt8](repeating: 0, count: 64 << 10)
      for _ in 0..<4 {
        for (from, to) in [(client, server), (server, client)] {
          let bytes = from.pendingOutput
          from.pendingOutput = []
          _ = try clear.withUnsafeMutableBytes { clear in try bytes.withUnsafeBytes { try to.receive($0, into: clear) }
          }
        }
      }
      #expect(client.isHandshakeComplete && server.isHandshakeComplete)
    }
  }
}
