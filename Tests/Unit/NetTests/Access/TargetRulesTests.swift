import HTTP
import Loop
import Testing

@testable import Net

@Suite("Target rules for tasks (SSRF protection)") struct TargetRulesTests {
  private func rules(allow: [String] = [], deny: [String] = [], guardsInner: Bool = false) throws -> TargetRules {
    var rules = TargetRules()
    rules.allowed = try allow.flatMap { try #require(TargetRules.Pattern.parse($0), "\($0)") }
    rules.denied = try deny.flatMap { try #require(TargetRules.Pattern.parse($0), "\($0)") }
    rules.deniesLocalTargets = guardsInner
    return rules
  }

  private func isDenied(_ rules: TargetRules, _ host: String, _ ip: String, isMembers: Bool = false) -> Bool {
    rules.denial(of: host, at: SocketAddress(ip: ip, port: 80)!, isMemberAddress: isMembers) != nil
  }

  @Test("a secured member's tasks cannot reach loopback, link-local, cloud metadata or cluster addresses")
  func inner() throws {
    let rules = try rules(guardsInner: true)
    for ip in [
      "127.0.0.1", "127.9.9.9", "::1", "0.0.0.0", "::", "169.254.169.254", "fe80::1", "fd00:ec2::254",
      "::ffff:127.0.0.1", "64:ff9b::169.254.169.254", "::127.0.0.1",
    ] {
      #expect(isDenied(rules, "shop.example", ip), "\(ip)")
    }
    for ip in ["10.0.0.7", "192.0.2.1", "2001:db8::1", "fd00::1", "169.253.1.1"] {
      #expect(!isDenied(rules, "shop.example", ip), "\(ip)")
    }
    #expect(isDenied(rules, "n1", "10.0.0.7", isMembers: true))
    #expect(rules.denial(ofUnresolved: "metadata.google.internal.") != nil)
    #expect(rules.denial(ofUnresolved: "a.localhost") != nil && rules.denial(ofUnresolved: "shop.example") == nil)
  }

  @Test("an internal address can be allowed by its address or as localhost, but not by another host name")
  func allowed() throws {
    #expect(!isDenied(try rules(allow: ["127.0.0.0/8"], guardsInner: true), "x", "127.0.0.1"))
    #expect(!isDenied(try rules(allow: ["localhost"], guardsInner: true), "localhost", "::1"))
    #expect(isDenied(try rules(allow: ["shop.example"], guardsInner: true), "shop.example", "127.0.0.1"))
    #expect(!isDenied(try rules(allow: ["10.0.0.7"], guardsInner: true), "n1", "10.0.0.7", isMembers: true))
  }

  @Test("deny rules match by CIDR range, host name or wildcard, and allow rules make exceptions")
  func denied() throws {
    let some = try rules(deny: ["10.0.0.0/9", "*.intra.example", "bad.example"])
    #expect(isDenied(some, "a", "10.127.0.1") && !isDenied(some, "a", "10.128.0.1"))
    #expect(isDenied(some, "x.intra.example", "192.0.2.1") && !isDenied(some, "intra.example", "192.0.2.1"))
    #expect(isDenied(some, "bad.example", "192.0.2.1") && !isDenied(some, "notbad.example", "192.0.2.1"))
    #expect(isDenied(some, "bad.example.", "192.0.2.1"))
    #expect(isDenied(try rules(deny: ["64:ff9b::/96"]), "a", "64:ff9b::c000:201"))
    let only = try rules(allow: ["shop.example", "*.shop.example"], deny: ["*"])
    #expect(!isDenied(only, "shop.example", "192.0.2.1") && !isDenied(only, "www.shop.example", "192.0.2.1"))
    #expect(isDenied(only, "other.example", "192.0.2.1"))
    #expect(!isDenied(try rules(allow: ["shop.example"], deny: ["0.0.0.0/0"]), "shop.example", "192.0.2.1"))
  }

  @Test(
    "a malformed rule is rejected",
    arguments: ["", "10.0.0.0/33", "a b", "http://x", "10.0.0.0/", "*.", "a/b", "10.77.16.300"])
  func malformed(_ text: String) { #expect(TargetRules.Pattern.parse(text) == nil) }

  @Test(
    "both engines refuse a denied target, also after a redirect, and the error names the flag",
    arguments: Engines.allCases)
  func client(engines: Engines) async throws {
    try await withServer { exchange in
      let next = exchange.request.query["to"] ?? ""
      exchange.respond(status: next.isEmpty ? 200 : 302, headers: next.isEmpty ? [:] : ["Location": next])
    } _: { (server, loop) async throws in
      let port = server.localAddress.port
      var guarded = TargetRules()
      guarded.denied = TargetRules.Pattern.parse("localhost")!
      guarded.allowed = TargetRules.Pattern.parse("127.0.0.1")!
      var configuration = HTTPClientConfiguration()
      configuration.engines = engines
      configuration.targetGuard = TargetGuard(guarded)
      let client = HTTPClient(loop: loop, configuration: configuration)
      defer { client.close() }
      #expect(try await client.fetch(HTTPClientRequest("http://127.0.0.1:\(port)/")).status == 200)
      for url in ["http://[::1]:\(port)/", "http://127.0.0.1:\(port)/?to=http%3A%2F%2F%5B%3A%3A1%5D%3A\(port)%2F"] {
        let error = try await failure(of: HTTPClientRequest(url), on: client)
        #expect(error.code == .forbidden && error.message.contains("--deny-target"), "\(error)")
      }
      // The target rules do not apply to the cluster's internal requests.
      var own = HTTPClientRequest("http://localhost:\(port)/")
      own.isClusterInternal = true
      #expect(try await client.fetch(own).status == 200)
    }
  }
}
