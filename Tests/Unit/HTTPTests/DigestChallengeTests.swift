import Testing

@testable import HTTP

@Suite("Digest authentication challenges")
struct DigestChallengeTests {
  private func challenge(_ fields: String...) -> DigestChallenge? {
    var headers = HTTPHeaders()
    for field in fields { headers.add("WWW-Authenticate", field) }
    return DigestChallenge(headers)
  }

  /// Returns the `Authorization` value and each hash's algorithm and input. The stub hash returns the number of the
  /// call, because the hash functions themselves are not under test here.
  private func respond(_ challenge: DigestChallenge?, user: String = "me") -> (field: String, hashed: [String])? {
    var hashed: [String] = []
    let field = challenge?.authorization(
      user: user, password: "secret", method: "GET", target: "/a?b", clientNonce: "mine"
    ) {
      hashed.append("\($0.rawValue) \(String(decoding: $1, as: UTF8.self))")
      return [UInt8(hashed.count)]
    }
    return field.map { ($0, hashed) }
  }

  @Test("the Digest response is computed as specified in RFC 7616, section 3.4")
  func proof() throws {
    let asked = challenge(#"Digest realm="shop", qop="auth, auth-int", algorithm=SHA-256, nonce="n/1", opaque="o""#)
    let (field, hashed) = try #require(respond(asked))
    #expect(hashed == ["sha-256 me:shop:secret", "sha-256 GET:/a?b", "sha-256 01:n/1:00000001:mine:auth:02"])
    #expect(
      field == #"Digest username="me", realm="shop", nonce="n/1", uri="/a?b", cnonce="mine", nc=00000001, qop=auth, "#
        + #"response="03", opaque="o", algorithm=SHA-256"#)
  }

  @Test("challenges without qop, -sess algorithms, userhash and quotes in user names are supported")
  func kinds() throws {
    #expect(
      try #require(respond(challenge(#"Digest realm="shop", nonce="n""#))).hashed
        == ["md5 me:shop:secret", "md5 GET:/a?b", "md5 01:n:02"])
    let session = try #require(respond(challenge(#"Digest nonce=n,algorithm=MD5-sess"#)))
    #expect(session.hashed[1] == "md5 01:n:mine" && session.field.contains("cnonce"))
    let hidden = try #require(respond(challenge(#"Digest realm="r", nonce="n", userhash=true"#)))
    #expect(hidden.hashed.last == "md5 me:r" && hidden.field.hasSuffix("userhash=true"))
    #expect(try #require(respond(challenge("Digest nonce=n"), user: #"a"b"#)).field.contains(#"username="a\"b""#))
  }

  @Test("the first supported Digest challenge is chosen, in whichever field or position it is")
  func choice() {
    #expect(challenge(#"Basic realm="a, Digest nonce=x", Digest nonce="y""#)?.hash == .md5)
    #expect(challenge("Negotiate dGVzdA==", "digest nonce=n, algorithm=SHA-512-256, stale=TRUE")?.isStale == true)
    #expect(challenge("Digest nonce=a, algorithm=SHA-1", "Digest nonce=b, algorithm=SHA-256")?.hash == .sha256)
  }

  @Test(
    "unsupported or incomplete challenges are ignored, but an unterminated quoted nonce is accepted",
    arguments: [
      "", "Basic realm=x", "Digest", "Digest realm=x", "Digest nonce=n, qop=auth-int", "Digest nonce=\"n", ",",
    ])
  func unanswerable(field: String) {
    let isAnswerable = challenge(field) != nil
    #expect(isAnswerable == (field == "Digest nonce=\"n"))
  }
}
