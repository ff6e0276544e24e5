import HTTP
import Loop
import Testing

@testable import Net

@Suite("HTTP client Digest authentication")
struct ClientDigestTests {
  /// The expected digests by method, for the challenge in `server`, the user `me` and the password `secret` (RFC 7616,
  /// section 3.4). The challenge has no `qop`, so the digests are deterministic.
  private static let responses = [
    "GET": "97a1e59ec0667a9f77b096d390454801", "POST": "5dfae501ddcee275f02c2a53ea0d3729",
  ]

  @Test("a challenge leads to a second request, and both requests carry the body")
  func responded() async throws {
    try await withClient { loop, client in
      let server = try Self.server(loop)
      defer { server.close() }
      for method in ["POST", "GET"] {
        var request = HTTPClientRequest(server.url("/order"), method: method)
        if method == "POST" { request.body = .bytes(Array("one coffee".utf8)) }
        request.digestCredentials = HTTPClientRequest.Credentials(user: "me", password: "secret")
        var heads: [Int] = []
        var result: Result<HTTPClientTiming, HTTPClientError>?
        client.start(request, onHead: { heads.append($0.status) }, onBody: { _ in }, onEnd: { result = $0 })
        try await eventually(loop, "it has ended") { result != nil }
        #expect(throws: Never.self) { try result!.get() }
        #expect(heads == [200])
      }
      #expect(server.requests.map(\.body.count) == [10, 10, 0, 0])
      #expect(!client.curl.isStarted)
    }
  }

  @Test("a server that sends no challenge receives the body once, and its redirect is followed")
  func unasked() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        if request.target == "/order" {
          connection.send(status: "303 See Other", headers: "Location: /done\r\n", body: "")
        } else {
          connection.send(body: "thanks")
        }
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/order"), method: "POST", body: .bytes([1, 2, 3]))
      request.digestCredentials = HTTPClientRequest.Credentials(user: "me", password: "secret")
      #expect(try await client.fetch(request).body == Array("thanks".utf8))
      #expect(server.requests.map(\.body) == [[1, 2, 3], []])
    }
  }

  @Test(
    "requests that follow Digest-authenticated ones keep their bodies, directly and through a proxy",
    arguments: [true, false])
  func neighbours(throughProxy: Bool) async throws {
    try await withClient { loop, client in
      let server = try Self.server(loop)
      defer { server.close() }
      var ended = 0
      for place in 0..<40 {
        var request = HTTPClientRequest(
          throughProxy ? "http://shop.example/order" : server.url("/order"), method: "POST", body: .bytes([1, 2]))
        if throughProxy { request.proxy = "127.0.0.1:\(server.port)" }
        if place < 8 { request.digestCredentials = HTTPClientRequest.Credentials(user: "me", password: "secret") }
        client.start(request, onBody: { _ in }, onEnd: { _ in ended += 1 })
        if place == 7 { try await eventually(loop, "the first have ended") { ended == 8 } }
      }
      try await eventually(loop, "all have ended") { ended == 40 }
      #expect(server.requests.count == 48 && server.requests.allSatisfy { $0.body == [1, 2] })
    }
  }

  @Test("a stale nonce causes another attempt with the new nonce")
  func stale() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { [counter = Counter()] connection, request in
        counter.value += 1
        guard counter.value < 3 else { return connection.send(body: "welcome") }
        let stale = counter.value == 2 ? ", stale=true" : ""
        let question = "Digest realm=\"shop\", nonce=\"n\(counter.value)\", qop=\"auth\"\(stale)"
        connection.send(status: "401 No", headers: "WWW-Authenticate: \(question)\r\n", body: "who?")
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/a?b=c#d"))
      request.digestCredentials = HTTPClientRequest.Credentials(user: "me", password: "secret")
      #expect(try await client.fetch(request).status == 200)
      let authorizations = server.requests.map { $0.header("Authorization") ?? "" }
      #expect(authorizations[0].isEmpty && authorizations[1].contains("\"n1\"") && authorizations[2].contains("\"n2\""))
      #expect(authorizations[2].contains("uri=\"/a?b=c\""))
    }
  }

  private final class Counter: @unchecked Sendable {
    // Guarded by: the loop of the test.
    var value = 0
  }

  @Test("a streamed upload cannot be resent after a challenge, and the error says that authentication is required")
  func upload() async throws {
    try await withClient { loop, client in
      let server = try Self.server(loop)
      defer { server.close() }
      let upload = HTTPUpload(byteCount: 3)
      upload.write([1, 2, 3])
      upload.finish()
      var request = HTTPClientRequest(server.url("/order"), method: "POST", body: .upload(upload))
      request.digestCredentials = HTTPClientRequest.Credentials(user: "me", password: "secret")
      let error = try await failure(of: request, on: client)
      #expect(error.message.contains("requires authentication"))
    }
  }

  @Test("a wrong password returns the server's 401 after one attempt to authenticate")
  func refused() async throws {
    try await withClient { loop, client in
      let server = try Self.server(loop)
      defer { server.close() }
      for method in ["GET", "POST"] {
        var request = HTTPClientRequest(server.url("/order"), method: method, body: .none)
        request.digestCredentials = HTTPClientRequest.Credentials(user: "me", password: "wrong")
        let response = try await client.fetch(request)
        #expect(response.status == 401 && response.body == Array("who?".utf8))
      }
      #expect(server.requests.count == 4)
    }
  }

  @Test("no credentials are sent in response to a challenge with another scheme")
  func otherScheme() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(status: "401 No", headers: "WWW-Authenticate: Basic realm=\"shop\"\r\n", body: "who?")
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.digestCredentials = HTTPClientRequest.Credentials(user: "me", password: "secret")
      #expect(try await client.fetch(request).status == 401)
      #expect(server.requests.count == 1 && server.requests[0].header("Authorization") == nil)
    }
  }

  private static func server(_ loop: EventLoop) throws -> ScriptedServer {
    try ScriptedServer(loop) { connection, request in
      if let response = responses[request.method], request.header("Authorization")?.contains(response) == true {
        connection.send(body: "welcome")
      } else {
        connection.send(
          status: "401 No", headers: "WWW-Authenticate: Digest realm=\"shop\", nonce=\"n1\"\r\n", body: "who?")
      }
    }
  }
}
