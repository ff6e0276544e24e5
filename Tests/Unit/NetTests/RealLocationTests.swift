import HTTP
import Loop
import Testing

@testable import Net

/// Tests of `Location` headers from real sites that other HTTP clients mishandled, according to their users' reports.
@Suite("Redirects of real sites")
struct RealLocationTests {
  @Test("Location headers from real sites resolve to the same targets as in a browser", arguments: Engines.allCases)
  func locations(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      var location: [UInt8] = []
      let server = try ScriptedServer(loop) { connection, request in
        guard request.target == "/old/page" else { return connection.send(body: "here") }
        let head = "HTTP/1.1 302 Found\r\nContent-Length: 0\r\nLocation: "
        connection.tcp.write(Array(head.utf8) + location + Array("\r\n\r\n".utf8))
      }
      defer { server.close() }
      let host = "127.0.0.1:\(server.port)"
      let sent: [(location: String, target: String)] = [
        // Existing percent-encoding is preserved exactly, because signatures and the identity of pages depend on it.
        ("/t?next=http%3A//e.example/", "/t?next=http%3A//e.example/"),
        ("/file/foo%27bar%2Etxt", "/file/foo%27bar%2Etxt"),
        ("/?sign=qZ0%2BPP2g%3D&type=application%2Fgzip", "/?sign=qZ0%2BPP2g%3D&type=application%2Fgzip"),
        ("/wiki/A_%26_B:_The_Spider(fly)", "/wiki/A_%26_B:_The_Spider(fly)"), ("/a%2Fb%25", "/a%2Fb%25"),
        ("/?id=584&makers[]=524", "/?id=584&makers[]=524"),
        // Unencoded characters are percent-encoded once, byte by byte.
        ("/josé?from=1", "/jos%C3%A9?from=1"), ("/ブログ/", "/%E3%83%96%E3%83%AD%E3%82%B0/"), ("//\(host)/?Š", "/?%C5%A0"),
        ("/aida-JFC_7 0080S", "/aida-JFC_7%200080S"),
        ("/oauth?scope=openid profile&id=a", "/oauth?scope=openid%20profile&id=a"),
        ("/a\tb", "/ab"),
        // These locations have extra or missing slashes.
        ("http:///\(host)/x", "/x"), ("///\(host)/x", "/x"), ("http://\(host)?test=1", "/?test=1"), ("\\x\\y", "/x/y"),
        ("//\(host)", "/"), ("next", "/old/next"), ("../next#part", "/next"), ("?page=2", "/old/page?page=2"),
      ]
      for (written, target) in sent {
        location = Array(written.utf8)
        _ = try await client.fetch(HTTPClientRequest(server.url("/old/page")))
        #expect(server.requests.last?.target == target, "\(written)")
      }
      #expect(server.requests.count == 2 * sent.count)
    }
  }

  @Test("an invalid Location is an error if redirects are followed, and is returned unchanged if they are not")
  func unreadable() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        connection.send(status: "302 Found", headers: "Location: https://:443/\r\n")
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      let error = try await failure(of: request, on: client)
      #expect(
        error.message.hasSuffix("the server redirects to \"https://:443/\", which is not a valid URL: it has no host"))
      request.followsRedirects = false
      #expect(try await client.fetch(request).headers["location"] == "https://:443/")
    }
  }

  @Test("a custom Host header is kept on a same-origin redirect and dropped on a cross-origin one")
  func ownHost() async throws {
    try await withClient { loop, client in
      let other = try ScriptedServer(loop) { connection, _ in connection.send(body: "other") }
      defer { other.close() }
      let server = try ScriptedServer(loop) { connection, request in
        let location = request.target == "/" ? "/in" : other.url()
        connection.send(status: "302 Found", headers: "Location: \(location)\r\n")
      }
      defer { server.close() }
      _ = try await client.fetch(HTTPClientRequest(server.url(), headers: ["Host": "shop.example"]))
      #expect(server.requests.map { $0.header("host") } == ["shop.example", "shop.example"])
      #expect(other.requests.map { $0.header("host") } == ["127.0.0.1:\(other.port)"])
    }
  }

  @Test("a fragment is preserved across redirects, unless a Location has its own")
  func fragment() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        let locations = ["/a": "/b", "/b": "/c", "/own": "/c#own"]
        guard let location = locations[request.target] else { return connection.send(body: "x") }
        connection.send(status: "302 Found", headers: "Location: \(location)\r\n")
      }
      defer { server.close() }
      #expect(try await client.fetch(HTTPClientRequest(server.url("/a#part"))).url == server.url("/c#part"))
      #expect(try await client.fetch(HTTPClientRequest(server.url("/own#part"))).url == server.url("/c#own"))
    }
  }
}
