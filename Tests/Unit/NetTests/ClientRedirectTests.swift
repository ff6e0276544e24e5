import HTTP
import Loop
import Testing

@testable import Net

@Suite("HTTP client redirects")
struct ClientRedirectTests {
  @Test(
    "redirects are followed, including relative ones, and the caller sees only the final response",
    arguments: Engines.allCases)
  func followed(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        switch request.target {
        case "/a": connection.send(status: "302 Found", headers: "Location: b/c?d\r\n", body: "not shown")
        case "/b/c?d": connection.send(status: "308 Moved", headers: "Location: //127.0.0.1:\(connection.port)/end\r\n")
        default: connection.send(body: "end")
        }
      }
      defer { server.close() }
      var heads: [Int] = []
      var body: [UInt8] = []
      var result: Result<HTTPClientTiming, HTTPClientError>?
      client.start(
        HTTPClientRequest(server.url("/a")), onHead: { heads.append($0.status) }, onBody: { body += $0 },
        onEnd: { result = $0 })
      try await eventually(loop, "the end has come") { result != nil }
      #expect(heads == [200] && body == Array("end".utf8))
      #expect(server.requests.map(\.target) == ["/a", "/b/c?d", "/end"])
      #expect(server.connections.count == 1)
      let response = try await client.fetch(HTTPClientRequest(server.url("/a")))
      #expect(response.url == server.url("/end"))
    }
  }

  @Test("a redirect loop ends with an error that says how many were followed", arguments: Engines.allCases)
  func endless(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(status: "301 Moved", headers: "Location: /again\r\n")
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.maxRedirects = 4
      let error = try await failure(of: request, on: client)
      #expect(error.code == .tooManyRedirects)
      #expect(error.message.contains("more than 4 redirects"))
      #expect(server.requests.count == 5)
    }
  }

  @Test(
    "a redirect is returned as the response if following is disabled or it has no Location", arguments: Engines.allCases
  )
  func notFollowed(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        let location = request.target == "/none" ? "" : "Location: /x\r\n"
        connection.send(status: "302 Found", headers: location, body: "shown")
      }
      defer { server.close() }
      #expect(try await client.fetch(HTTPClientRequest(server.url("/none"))).body == Array("shown".utf8))
      var request = HTTPClientRequest(server.url("/a"))
      request.followsRedirects = false
      let response = try await client.fetch(request)
      #expect(response.status == 302 && response.headers["Location"] == "/x")
      #expect(response.body == Array("shown".utf8))
    }
  }

  @Test(
    "the method and the body change as RFC 9110 says",
    arguments: [
      (301, "POST", "GET"), (302, "POST", "GET"), (303, "POST", "GET"), (307, "POST", "POST"), (308, "POST", "POST"),
      (301, "PUT", "PUT"), (303, "PUT", "GET"), (307, "PUT", "PUT"), (303, "HEAD", "HEAD"),
    ], Engines.allCases)
  func methods(redirect: (status: Int, before: String, after: String), engines: Engines) async throws {
    let (status, before, after) = redirect
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        guard request.target == "/a" else { return connection.send("HTTP/1.1 204 Done\r\n\r\n") }
        connection.send(status: "\(status) Go", headers: "Location: /b\r\n")
      }
      defer { server.close() }
      let body: HTTPClientRequest.Body = before == "HEAD" ? .none : .bytes(Array("data".utf8))
      let headers: HTTPHeaders = ["Content-Type": "text/plain", "X-Kept": "1"]
      let request = HTTPClientRequest(server.url("/a"), method: before, headers: headers, body: body)
      #expect(try await client.fetch(request).status == 204)
      let last = try #require(server.requests.last)
      #expect(last.method == after && last.header("x-kept") == "1")
      let keepsBody = before == after && before != "HEAD"
      #expect(last.body == (keepsBody ? Array("data".utf8) : []))
      #expect((last.header("content-type") != nil) == (before == after))
    }
  }

  @Test(
    "credentials are not forwarded to another origin, and a redirect to a file: URL is rejected",
    arguments: Engines.allCases)
  func otherServer(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let other = try ScriptedServer(loop) { connection, _ in connection.send(body: "other") }
      defer { other.close() }
      let server = try ScriptedServer(loop) { connection, request in
        switch request.target {
        case "/file": connection.send(status: "302 Found", headers: "Location: file:///etc/passwd\r\n")
        case "/same": connection.send(status: "302 Found", headers: "Location: /x\r\n")
        case "/other": connection.send(status: "302 Found", headers: "Location: \(other.url())\r\n")
        default: connection.send(body: "same")
        }
      }
      defer { server.close() }
      let headers: HTTPHeaders = ["Authorization": "Bearer secret", "Cookie": "id=1", "X-Plain": "1"]
      _ = try await client.fetch(HTTPClientRequest(server.url("/other"), headers: headers))
      let seen = try #require(other.requests.first)
      #expect(seen.header("authorization") == nil && seen.header("cookie") == nil && seen.header("x-plain") == "1")
      _ = try await client.fetch(HTTPClientRequest(server.url("/same"), headers: headers))
      #expect(server.requests.last?.header("authorization") == "Bearer secret")
      let error = try await failure(of: HTTPClientRequest(server.url("/file")), on: client)
      #expect(error.code == .badURL && !error.isKnownUnprocessed)
      #expect(error.message.contains("the server redirects to \"file:///etc/passwd\", which is not a valid URL"))
    }
  }

  @Test(
    "a Location that is not UTF-8 is requested with its original bytes percent-encoded", arguments: Engines.allCases)
  func bytes(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        guard request.target == "/old" else { return connection.send(body: "here") }
        connection.tcp.write(
          Array("HTTP/1.1 302 Found\r\nContent-Length: 0\r\nLocation: /caf".utf8) + [0xe9] + Array(" noir\r\n\r\n".utf8)
        )
      }
      defer { server.close() }
      let response = try await client.fetch(HTTPClientRequest(server.url("/old")))
      #expect(server.requests.last?.target == "/caf%E9%20noir" && response.url == server.url("/caf%E9%20noir"))
    }
  }

  @Test("a URL's credentials follow relative and absolute redirects to the same origin, and to no other")
  func password() async throws {
    try await withClient { loop, client in
      let other = try ScriptedServer(loop) { connection, _ in connection.send(body: "other") }
      defer { other.close() }
      let server = try ScriptedServer(loop) { connection, request in
        let locations = [
          "/whole": "HTTP://127.0.0.1:\(connection.port)/in", "/path": "in", "/other": other.url("/in"),
          "/named": "http://bob:own@127.0.0.1:\(connection.port)/in",
        ]
        guard let location = locations[request.target] else { return connection.send(body: "in") }
        connection.send(status: "302 Found", headers: "Location: \(location)\r\n")
      }
      defer { server.close() }
      func authorization(_ path: String) async throws -> String? {
        _ = try await client.fetch(HTTPClientRequest("http://ann:secret@127.0.0.1:\(server.port)\(path)"))
        return server.requests.last?.header("authorization")
      }
      #expect(try await authorization("/whole") == "Basic YW5uOnNlY3JldA==")
      #expect(try await authorization("/path") == "Basic YW5uOnNlY3JldA==")
      #expect(try await authorization("/named") == "Basic Ym9iOm93bg==")
      _ = try await authorization("/other")
      #expect(other.requests.map { $0.header("authorization") } == [nil])
    }
  }

  @Test("credentials follow an upgrade to TLS on one host, and no other change of origin")
  func upgrade() {
    func keeps(_ source: String, _ target: String) -> Bool { Redirect.keepsCredentials(from: source, to: target) }
    #expect(keeps("http://shop.example/", "https://shop.example/"))
    #expect(keeps("http://shop.example/", "http://SHOP.example:80/"))
    #expect(keeps("http://shop.example:8080/", "https://shop.example:8443/"))
    #expect(!keeps("https://shop.example/", "http://shop.example/"))
    #expect(!keeps("https://shop.example/", "https://shop.example:8443/"))
    #expect(!keeps("http://shop.example/", "https://www.shop.example/"))
  }

  @Test("the error for a redirect to an invalid URL omits that URL's credentials and query")
  func secretsInLocation() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(status: "302 Found", headers: "Location: ftp://me:secret@h/x?token=secret\r\n")
      }
      defer { server.close() }
      let error = try await failure(of: HTTPClientRequest(server.url()), on: client)
      #expect(error.message.contains("\"ftp://…@h/x\"") && !error.message.contains("secret"), "\(error)")
    }
  }
}

extension ScriptedConnection {
  fileprivate var port: UInt16 { tcp.localAddress?.port ?? 0 }
}
