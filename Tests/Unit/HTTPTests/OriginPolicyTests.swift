import Testing

@testable import HTTP

@Suite("Origin and Host checks for browser requests")
struct OriginPolicyTests {
  private func refusal(
    host: String, origins: [String], target: String = "/socket", ownNames: Set<String> = ["node.example", "a.example"]
  ) throws -> HTTPError? {
    let lines = ["GET \(target) HTTP/1.1", "Host: \(host)"] + origins.map { "Origin: \($0)" }
    let head = try head(lines.joined(separator: "\r\n") + "\r\n\r\n")
    do throws(HTTPError) {
      try OriginPolicy.checkOrigin(head, allowedHosts: ownNames)
      return nil
    } catch {
      return error
    }
  }

  @Test("a request without an Origin field is allowed")
  func program() throws {
    #expect(try refusal(host: "127.0.0.1:55568", origins: []) == nil)
  }

  @Test(
    "an Origin with the same host and port is allowed, ignoring case and default ports",
    arguments: [
      ("127.0.0.1:55568", "http://127.0.0.1:55568"), ("node.example", "http://node.example"),
      ("node.example:80", "http://node.example"), ("node.example", "https://node.example:443"),
      ("Node.Example", "HTTPS://node.example"), ("[::1]:55568", "http://[::1]:55568"),
    ])
  func sameSite(host: String, origin: String) throws {
    #expect(try refusal(host: host, origins: [origin]) == nil)
  }

  @Test(
    "behind a proxy that replaces Host, an Origin needs Sec-Fetch-Site: same-origin and an allowed host name",
    arguments: [
      ("https://a.example", "same-origin", true), ("https://a.example", "same-site", false),
      ("http://127.0.0.1:8000", "cross-site", false), ("https://b.example", "same-origin", false),
      ("null", "same-origin", false),
    ])
  func replacedHost(origin: String, site: String, isAllowed: Bool) throws {
    let head = try head("POST / HTTP/1.0\r\nHost: 127.0.0.1:1\r\nOrigin: \(origin)\r\nSec-Fetch-Site: \(site)\r\n\r\n")
    #expect(((try? OriginPolicy.checkOrigin(head, allowedHosts: ["a.example"])) != nil) == isAllowed)
  }

  @Test("the Origin is compared with the host of an absolute-form target, not with the Host field")
  func absoluteTarget() throws {
    let target = "http://a.example/socket"
    #expect(try refusal(host: "b.example", origins: ["http://a.example"], target: target) == nil)
    #expect(try refusal(host: "b.example", origins: ["http://b.example"], target: target)?.status == 403)
  }

  @Test(
    "any other Origin is rejected with 403 and a reason that names the origin and the host",
    arguments: [
      "http://evil.example", "http://evil.example:55568", "http://127.0.0.1", "http://127.0.0.1:55569",
      "https://127.0.0.1", "http://localhost:55568", "null", "file://", "", "http://", "ftp://127.0.0.1:55568",
      "http://127.0.0.1:55568/", "http://127.0.0.1:55568@evil.example", "http://127.0.0.1:55568.evil.example",
      "moz-extension://0a1b", "127.0.0.1:55568", "http://127.0.0.1:55568 http://evil.example",
    ])
  func otherSite(origin: String) throws {
    let refused = try #require(try refusal(host: "127.0.0.1:55568", origins: [origin]))
    #expect(refused.status == 403)
    #expect(refused.reason.contains(origin) && refused.reason.contains("127.0.0.1:55568"))
  }

  @Test(
    "a browser's Host must be an IP address, localhost or an allowed name; other clients may use any Host",
    arguments: [
      ("127.0.0.1:55568", "Mozilla/5.0 (X11)", true), ("localhost:1", "Mozilla/5.0 (X11)", true),
      ("[::1]:1", "Mozilla/5.0 (X11)", true), ("Node.Example:1", "Mozilla/5.0 (X11)", true),
      ("LOCALHOST.:1", "Mozilla/5.0 (X11)", true), ("node.example.", "Mozilla/5.0 (X11)", true),
      ("page.example.", "Mozilla/5.0 (X11)", false),
      ("page.example:1", "Mozilla/5.0 (X11)", false), ("page.example", "Mozilla/5.0 (X11)", false),
      ("page.example:1", "curl/8.5.0", true), ("page.example:1", "", true),
    ])
  func hosts(host: String, agent: String, isFine: Bool) throws {
    let head = try head("GET /batches HTTP/1.1\r\nHost: \(host)\r\nUser-Agent: \(agent)\r\n\r\n")
    var refusal: HTTPError?
    do throws(HTTPError) { try OriginPolicy.checkHost(head, allowedHosts: ["node.example"]) } catch { refusal = error }
    #expect((refusal == nil) == isFine)
    if let refusal { #expect(refusal.status == 403 && refusal.reason.contains("--allow-host page.example")) }
  }

  @Test("only a browser is refused for a Host that cannot be parsed", arguments: ["a$b.example", "a+b.example:55555"])
  func unparsedHost(host: String) throws {
    func check(_ agent: String) throws {
      let head = try head("GET /batches HTTP/1.1\r\nHost: \(host)\r\nUser-Agent: \(agent)\r\n\r\n")
      try OriginPolicy.checkHost(head, allowedHosts: [])
    }
    #expect(#expect(throws: HTTPError.self) { try check("Mozilla/5.0 (X11)") }?.status == 403)
    try check("curl/8.5.0")
  }

  @Test(
    "a Sec-Fetch- field marks a browser, whatever its User-Agent says",
    arguments: [("Sec-Fetch-Site", false), ("sec-fetch-mode", false), ("Sec-Fetc", true), ("X-Sec-Fetch-Site", true)])
  func fetchMetadata(field: String, isFine: Bool) throws {
    let head = try head("GET / HTTP/1.1\r\nHost: page.example\r\nUser-Agent: curl/8\r\n\(field): none\r\n\r\n")
    var refusal: HTTPError?
    do throws(HTTPError) { try OriginPolicy.checkHost(head, allowedHosts: []) } catch { refusal = error }
    #expect((refusal == nil) == isFine)
  }

  @Test("two Origin fields are rejected, even if both match")
  func two() throws {
    let origin = "http://127.0.0.1:55568"
    #expect(try refusal(host: "127.0.0.1:55568", origins: [origin, origin])?.status == 403)
  }

  @Test("an empty Host does not match an Origin")
  func emptyHost() throws {
    #expect(try refusal(host: "", origins: ["http://127.0.0.1"])?.status == 403)
  }

  @Test(
    "a matching Origin is rejected if its host name is not allowed, which prevents DNS rebinding",
    arguments: [
      "evil.example:55568", "evil.example", "localhost.evil.example", "127.0.0.1.evil.example", "evillocalhost",
      "node.example.evil", "1.2.3", "256.0.0.1",
    ])
  func rebound(host: String) throws {
    let refused = try #require(try refusal(host: host, origins: ["http://\(host)"]))
    #expect(refused.status == 403 && refused.reason.contains("--allow-host"))
  }

  @Test(
    "a matching Origin is allowed if its host is an IP address, localhost or an allowed name",
    arguments: [
      "localhost:55568", "LocalHost", "node1.localhost:8", "10.0.0.7:55568", "[fe80::1]:55568", "node.example:9",
    ])
  func own(host: String) throws {
    #expect(try refusal(host: host, origins: ["http://\(host)"]) == nil)
  }
}
