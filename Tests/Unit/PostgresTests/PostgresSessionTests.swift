import Testing

@testable import Postgres

/// Tests the session with scripted input, for cases that a real server cannot be made to produce: protocol violations
/// and pauses between two messages.
@Suite struct PostgresSessionTests {
  private struct Script {
    var session: PostgresSession

    init(_ query: String = "", encryption: PostgresSession.Encryption = .none, isLoopback: Bool = false) throws {
      let url = try PostgresURL("postgres://u:pencil@h/d?\(query)", environment: [:])
      session = PostgresSession(url, encryption: encryption, isLoopback: isLoopback, nonce: [0, 0, 0])
      feed(.connected)
    }

    static func secured(_ query: String = "") throws -> Script {
      var script = try Script(query, encryption: .required)
      #expect(script.receive(Array("S".utf8)) == [.startTLS])
      script.feed(.tlsEstablished(certificateHash: [1]))
      return script
    }

    static func executing(_ statements: Int) throws -> Script {
      var script = try Script()
      script.receive(authentication(0) + ready)
      #expect(script.receive(row("off") + complete + ready) == [.ready])
      script.feed(.execute(Array(repeating: PostgresStatement("SELECT"), count: statements)))
      return script
    }

    @discardableResult mutating func feed(_ input: PostgresSession.Input) -> [PostgresSession.Effect] {
      var effects: [PostgresSession.Effect] = []
      session.handle(input, into: &effects)
      return effects
    }

    @discardableResult mutating func receive(_ bytes: [UInt8]) -> [PostgresSession.Effect] { feed(.received(bytes)) }

    /// Feeds `bytes` to the session. Returns the error message if a failure is the only effect, and "" otherwise.
    mutating func refusal(of bytes: [UInt8]) -> String {
      let effects = receive(bytes)
      guard effects.count == 1, case .failed(let error) = effects[0] else { return "" }
      return error.message
    }

    mutating func sent(after bytes: [UInt8]) -> String {
      guard case .send(let bytes)? = receive(bytes).first else { return "" }
      return String(decoding: bytes, as: UTF8.self)
    }
  }

  @Test("SCRAM reproduces the example of RFC 7677")
  func scramVector() throws {
    let exchange = SCRAMExchange(user: "user", nonce: "rOprNGfwEbeRWgbNEkqO", binding: .unused)
    let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
    let challenge = try exchange.challenge(
      "r=\(nonce),s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096", password: .init("pencil".utf8))
    let (message, signature) = exchange.finalMessage(for: challenge, key: challenge.derivation.run())
    #expect(message == "c=biws,r=\(nonce),p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
    try SCRAMExchange.verify("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", serverSignature: signature)
  }

  @Test("the reply to SSLRequest must be a single S or N, and N is fatal if TLS is required")
  func tlsReply() throws {
    for reply in ["SR", "NR", "E"] {
      var script = try Script(encryption: .ifOffered)
      #expect(script.refusal(of: Array(reply.utf8)).contains("TLS request"))
    }
    var script = try Script(encryption: .required)
    #expect(script.refusal(of: Array("N".utf8)).contains("does not offer TLS"))
  }

  @Test("a cleartext password goes only to loopback or a verified server")
  func cleartext() throws {
    for var script in [try Script(), try Script.secured()] {
      #expect(script.refusal(of: authentication(3)).contains("cleartext"))
    }
    for var script in [try Script(isLoopback: true), try Script.secured("sslmode=verify-full")] {
      #expect(script.sent(after: authentication(3)).contains("pencil"))
    }
  }

  @Test("channel_binding=require rejects unbound authentication, and prefer signals that binding was not offered")
  func downgrade() throws {
    let unbound = authentication(10, "SCRAM-SHA-256\0\0")
    for request in [authentication(0), authentication(3), authentication(5, "salt"), unbound] {
      var script = try Script.secured("channel_binding=require&sslmode=verify-full")
      #expect(script.refusal(of: request).contains("channel_binding"))
    }
    var script = try Script.secured()
    #expect(script.sent(after: unbound).hasSuffix("y,,n=,r=AAAA"))
  }

  @Test("a server cannot skip or forge its SCRAM signature")
  func impostor() throws {
    for (ending, cause) in [(authentication(0), "out of order"), (authentication(12, "v=AAAA"), "impostor")] {
      var script = try Script()
      script.receive(authentication(10, "SCRAM-SHA-256\0\0") + authentication(11, "r=AAAAB,s=c2FsdA==,i=1"))
      #expect(script.feed(.keyDerived([1])).count == 1)
      #expect(script.refusal(of: ending).contains(cause))
    }
  }

  @Test(
    "an invalid or too expensive SCRAM challenge is rejected before key derivation",
    arguments: [
      ("r=AAAAB,s=c2FsdA==,i=1000001", "iterations"), ("r=BBBBB,s=c2FsdA==,i=1", "nonce"),
      ("r=AAAAB,s=c2FsdA==,i=0", "malformed"), ("m=x,r=AAAAB,s=c2FsdA==,i=1", "malformed"),
    ])
  func challenge(text: String, cause: String) throws {
    var script = try Script()
    script.receive(authentication(10, "SCRAM-SHA-256\0\0"))
    #expect(script.refusal(of: authentication(11, text)).contains(cause))
  }

  @Test("messages with an invalid length and non-PostgreSQL data are rejected as soon as the header arrives")
  func bounds() throws {
    for header in [Array("HTTP/".utf8), [0x45] + int32(1 << 21), [0x45] + int32(3), [0x44] + int32(1 << 21)] {
      var script = try Script()
      #expect(script.refusal(of: header).contains("protocol error"))
    }
    var script = try Script.executing(1)
    #expect(script.refusal(of: [0x44] + int32(1 << 30)).contains("protocol error"))
  }

  @Test("a request completes only at ReadyForQuery, with the last statement's rows")
  func completion() throws {
    var script = try Script.executing(2)
    for byte in row("first") + complete + row("last") + complete + ready.dropLast() {
      #expect(script.receive([byte]) == [])
    }
    guard case .completed(let result)? = script.receive([ready.last!]).first else { throw CancellationError() }
    #expect(try result.get().rows.map { $0.text(0) } == ["last"])

    script = try Script.executing(2)
    #expect(script.refusal(of: complete + ready).contains("no response"))
  }
}

private func int32(_ value: Int) -> [UInt8] { [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: value >> $0) } }
private func message(_ type: String, _ body: [UInt8]) -> [UInt8] { Array(type.utf8) + int32(body.count + 4) + body }
private func authentication(_ code: Int, _ text: String = "") -> [UInt8] { message("R", int32(code) + text.utf8) }
private func row(_ text: String) -> [UInt8] { message("D", [0, 1] + int32(text.utf8.count) + Array(text.utf8)) }
private let complete = message("C", Array("SELECT 1\0".utf8))
private let ready = message("Z", Array("I".utf8))
