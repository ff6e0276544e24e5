import HTTP
import Loop
import Testing

@testable import Net

/// End-to-end tests of URLs as users write them, checked against the request that a server receives.
@Suite("HTTP client URLs")
struct ClientURLTests {
  @Test("URLs are normalized and percent-encoded as browsers do before they are requested")
  func asked() async throws {
    let written = [
      "/find?q=über": "/find?q=%C3%BCber", "/summer sale.html ": "/summer%20sale.html", "/page.html\r\n": "/page.html",
      "": "/", "?q=1": "/?q=1", "#top": "/", "/a#b?c": "/a", "/a/../b/./c": "/b/c", "\\a\\b": "/a/b",
      "/?a[]=1&b=x|y&c=1+2&d=100%&e=%26": "/?a[]=1&b=x|y&c=1+2&d=100%&e=%26", "/.well-known/x": "/.well-known/x",
      "/\u{1F600}": "/%F0%9F%98%80",
    ]
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in connection.send(body: "x") }
      defer { server.close() }
      let port = server.port
      for (rest, target) in written {
        for start in ["http://127.0.0.1:\(port)", " HTTP://127.0.0.1:0\(port)", "http:/127.1:\(port)"] {
          let response = try await client.fetch(HTTPClientRequest(start + rest))
          #expect(server.requests.last?.target == target)
          #expect(server.requests.last?.header("host") == "127.0.0.1:\(port)")
          #expect(try response.url == WebURL(start + rest).text)
        }
      }
      #expect(client.own.opened == 1)
    }
  }

  @Test("a URL's credentials are sent as Basic authentication, and are omitted from the response's URL")
  func credentials() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in connection.send(body: "x") }
      defer { server.close() }
      let url = "http://ann:open%20sesame@127.0.0.1:\(server.port)/x"
      #expect(try await client.fetch(HTTPClientRequest(url)).url == server.url("/x"))
      #expect(server.requests[0].header("authorization") == "Basic YW5uOm9wZW4gc2VzYW1l")
      // An explicit `Authorization` header takes precedence over the URL's credentials.
      _ = try await client.fetch(HTTPClientRequest(url, headers: ["Authorization": "Bearer own"]))
      #expect(server.requests[1].header("authorization") == "Bearer own")
      _ = try await client.fetch(HTTPClientRequest(server.url("/x")))
      #expect(server.requests[2].header("authorization") == nil && client.own.opened == 1)
    }
  }

  @Test("the error for a control character in a URL names the character and its position")
  func control() async throws {
    try await withClient { _, client in
      let error = try await failure(of: HTTPClientRequest("http://127.0.0.1/a\nb"), on: client)
      #expect(error.code == .badURL && error.message.contains("its character 19 is a line feed"), "\(error)")
    }
  }

  @Test("an Expect: 100-continue header is not sent, so a server cannot reject it with 417")
  func expectation() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        connection.send(status: request.header("expect") == nil ? "200 OK" : "417 Expectation Failed")
      }
      defer { server.close() }
      let headers: HTTPHeaders = ["Expect": "100-continue"]
      let request = HTTPClientRequest(server.url(), method: "PUT", headers: headers, body: .bytes(Array("text".utf8)))
      #expect(try await client.fetch(request).status == 200)
      #expect(server.requests.count == 1 && server.requests[0].body == Array("text".utf8))
    }
  }

  @Test("a proxy receives normalized URLs, and the name of a proxy without a port includes the default port")
  func proxy() async throws {
    try await withClient { loop, client in
      let proxy = try ScriptedServer(loop) { connection, _ in connection.send(body: "x") }
      defer { proxy.close() }
      var request = HTTPClientRequest("HTTP://Page.example/a b?q=ü#top")
      request.proxy = "127.0.0.1:\(proxy.port)"
      _ = try await client.fetch(request)
      #expect(proxy.requests[0].target == "http://page.example/a%20b?q=%C3%BC")
      let origin = try client.origins.origin(of: "http://page.example/", proxy: "http://127.0.0.1")
      #expect(origin.name == "127.0.0.1:1080")
    }
  }
}
