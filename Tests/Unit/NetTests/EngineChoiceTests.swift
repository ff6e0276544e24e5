import HTTP
import Loop
import Testing

@testable import Net

/// Tests of which requests the HTTP/1.1 engine handles. The choice is not visible to the client's callers.
@Suite("The choice of an HTTP client engine")
struct EngineChoiceTests {
  @Test("the HTTP/1.1 engine handles non-normalized URLs and special header fields")
  func own() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in connection.send(body: "x") }
      defer { server.close() }
      var requests = ["/a/../b", "/a/./b", "/#part", "/a\\b", "/a b", "/ü"].map { HTTPClientRequest(server.url($0)) }
      requests.append(HTTPClientRequest("HTTP://127.0.0.1:\(server.port)/"))
      requests.append(HTTPClientRequest("http://me:secret@127.0.0.1:\(server.port)/"))
      requests.append(HTTPClientRequest("http://127.1:\(server.port)/"))
      for field in ["Host", "Connection", "TE", "Upgrade", "Expect", "Trailer", "Accept-Encoding"] {
        requests.append(HTTPClientRequest(server.url(), headers: HTTPHeaders(dictionaryLiteral: (field, "x"))))
      }
      for request in requests { #expect(try await client.fetch(request).status == 200) }
      #expect(client.own.opened == 1 && server.requests.count == requests.count)
    }
  }

  @Test(
    "a request that accepts only encodings that need libcurl is sent by libcurl from the start",
    arguments: ["br", "zstd;q=0.5, gzip;q=0"])
  func libcurls(codings: String) async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in connection.send(body: "x") }
      defer { server.close() }
      var request = HTTPClientRequest(server.url(), headers: ["Accept-Encoding": codings])
      request.acceptsCompression = true
      _ = try await client.fetch(request)
      #expect(client.own.opened == 0 && server.requests[0].header("accept-encoding") == codings)
      // A caller that decompresses the response itself gets the raw body, so the HTTP/1.1 engine can handle the
      // request.
      request.acceptsCompression = false
      _ = try await client.fetch(request)
      #expect(client.own.opened == 1 && server.requests[1].header("accept-encoding") == codings)
    }
  }

  @Test(
    "a browser's Accept-Encoding is reduced to the encodings that the HTTP/1.1 engine supports",
    arguments: [
      ("gzip, deflate, br, zstd", "gzip, deflate"), ("br;q=1.0, gzip;q=0.8, *;q=0.1", "gzip;q=0.8"),
      ("identity", "identity"),
    ])
  func browsersCodings(written: String, sent: String) async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in connection.send(body: "x") }
      defer { server.close() }
      var request = HTTPClientRequest(server.url(), headers: ["accept-encoding": written])
      request.acceptsCompression = true
      _ = try await client.fetch(request)
      #expect(client.own.opened == 1)
      let fields = server.requests[0].head.lowercased().split(separator: "\r\n").filter { $0.hasPrefix("accept-enc") }
      #expect(fields == ["accept-encoding: \(sent)"])
    }
  }
}
