import HTTP
import Loop
import Messages
import Testing

@testable import Net

@Suite("Redirects that lead inward") struct InwardRedirectTests {
  private static func address(_ text: String) -> SocketAddress? {
    Authority(text).flatMap { SocketAddress(ip: $0.host, port: $0.port) }
  }

  /// - Parameter chain: the addresses that have redirected the request, and then the target. `?` is an unknown one.
  private func denial(_ chain: String, host: String = "target.test", allowing allowed: String? = nil) throws -> String?
  {
    var rules = TargetRules()
    rules.allowed = allowed.flatMap(TargetRules.Pattern.parse) ?? []
    let targetGuard = TargetGuard(rules)
    targetGuard.update(members: ["127.0.0.1:1", "10.0.0.1:1", "10.0.0.2:1"].compactMap(Self.address))
    var addresses = chain.split(separator: " ").map { Self.address(String($0)) }
    let last = addresses.removeLast()
    let target = try #require(last)
    var trail = RedirectTrail()
    for address in addresses { trail.append(address) }
    return targetGuard.denial(ofRedirectTo: host, at: target, after: trail)
  }

  @Test(
    "only a member may redirect to a member, however its address is written",
    arguments: [
      "192.0.2.1:80 10.0.0.1:1", "10.0.0.1:80 10.0.0.1:1", "? 10.0.0.1:1", "127.0.0.1:80 127.0.0.1:1",
      "127.0.0.1:80 0.0.0.0:1", "127.0.0.1:80 [::1]:1", "127.0.0.1:80 127.0.0.9:1",
      "10.0.0.1:1 192.0.2.1:80 10.0.0.1:1",
    ])
  func member(chain: String) throws { #expect(try denial(chain)?.contains("a member of a cluster") == true) }

  @Test(
    "only a local address may redirect to a local one",
    arguments: [
      "192.0.2.1:80 127.0.0.1:80", "10.0.0.9:80 169.254.169.254:80", "? [::1]:80", "192.0.2.1:80 0.0.0.0:80",
      "192.0.2.1:80 [64:ff9b::127.0.0.1]:80", "10.0.0.1:1 127.0.0.1:80", "127.0.0.1:80 192.0.2.1:80 127.0.0.1:81",
    ])
  func local(chain: String) throws { #expect(try denial(chain)?.contains("loopback, link-local") == true) }

  @Test(
    "first requests, a standby's redirect, local sites and a return from a public login are allowed",
    arguments: [
      "127.0.0.1:1", "169.254.169.254:80", "10.0.0.2:1 10.0.0.1:1", "10.0.0.2:1 127.0.0.1:1", "127.0.0.1:80 [::1]:81",
      "192.0.2.1:80 10.0.0.1:80", "127.0.0.1:80 192.0.2.1:80", "127.0.0.1:80 192.0.2.1:80 127.0.0.1:80",
    ])
  func allowed(chain: String) throws { #expect(try denial(chain) == nil) }

  @Test("the --allow-target that the message names allows the redirect", arguments: ["127.0.0.1:1", "127.0.0.1:80"])
  func overruled(target: String) throws {
    let chain = "192.0.2.1:80 \(target)"
    #expect(try denial(chain, allowing: "other.test")?.hasSuffix("--allow-target target.test") == true)
    for rule in ["target.test", "127.0.0.0/8", "localhost"] { #expect(try denial(chain, allowing: rule) == nil) }
  }

  @Test(
    "both engines know who has redirected, and a POST with a refused redirect counts as processed",
    arguments: Engines.allCases)
  func client(engines: Engines) async throws {
    let redirecting: @Sendable (HTTPExchange) -> Void = { exchange in
      let next = exchange.request.query["to"] ?? ""
      exchange.respond(status: next.isEmpty ? 200 : 307, headers: next.isEmpty ? [:] : ["Location": next])
    }
    try await withServer(redirecting) { (site, _) async throws in
      let sitePort = site.localAddress.port
      try await withServer(redirecting) { (member, loop) async throws in
        let memberPort = member.localAddress.port
        var configuration = HTTPClientConfiguration()
        configuration.engines = engines
        configuration.targetGuard.update(members: [member.localAddress])
        let client = HTTPClient(loop: loop, configuration: configuration)
        defer { client.close() }
        func post(from source: UInt16, to target: UInt16) -> HTTPClientRequest {
          HTTPClientRequest("http://127.0.0.1:\(source)/?to=//localhost:\(target)/", method: "POST")
        }
        #expect(try await client.fetch(post(from: sitePort, to: sitePort)).status == 200)
        // This leaves an idle connection to the member, which the refused redirect must not use.
        #expect(try await client.fetch(post(from: memberPort, to: memberPort)).status == 200)
        let error = try await failure(of: post(from: sitePort, to: memberPort), on: client)
        #expect(error.code == .forbidden && !error.isKnownUnprocessed, "\(error)")
      }
    }
  }

  @Test("both engines send the mark, and report a member's refusal as forbidden", arguments: Engines.allCases)
  func unknownMember(engines: Engines) async throws {
    let member: @Sendable (HTTPExchange) -> Void = { exchange in
      guard exchange.request.headers.contains(RedirectMark.fieldName) else {
        return exchange.respond(status: 307, headers: ["Location": exchange.request.query["to"] ?? ""])
      }
      exchange.respond(RedirectMark.refusal)
    }
    try await withServer(member) { (server, loop) async throws in
      var configuration = HTTPClientConfiguration()
      configuration.engines = engines
      let client = HTTPClient(loop: loop, configuration: configuration)
      defer { client.close() }
      let port = server.localAddress.port
      let request = HTTPClientRequest("http://127.0.0.1:\(port)/?to=//localhost:\(port)/", method: "POST")
      let error = try await failure(of: request, on: client)
      #expect(error.code == .forbidden && !error.isKnownUnprocessed, "\(error)")
      #expect(error.message.hasSuffix("--allow-target localhost"))
    }
  }

  /// - Parameter chain: the first URL, and then each redirect's target.
  private func mark(_ chain: String, offered: String? = nil) -> String? {
    let urls = chain.split(separator: " ").map(String.init)
    var mark = RedirectMark()
    var request = HTTPClientRequest(urls[0])
    var headers = HTTPHeaders()
    headers[RedirectMark.fieldName] = offered
    for (source, target) in zip(urls, urls.dropFirst()) {
      request.url = target
      mark.update(&request, redirectedFrom: source, by: exchange(&headers, with: [:]))
    }
    return request.headers[RedirectMark.fieldName]
  }

  @Test("a request is marked while redirects have led it away from its first server")
  func marked() {
    for chain in [
      "http://a/ http://b/", "http://a/ http://a:1/", "http://a/ https://a:1/", "http://a/ http://b/ https://b/",
    ] {
      #expect(mark(chain) == "foreign", "\(chain)")
    }
    for chain in ["http://a/ http://a/x", "http://a/ https://a/", "https://a/ https://login/ https://a/x"] {
      #expect(mark(chain) == nil, "\(chain)")
    }
  }

  @Test("a standby's mark reaches only the origin that it redirects to, and a site cannot blank the mark")
  func offeredMark() {
    let journal = "0b0e8a52-6b1c-4f0e-9d55-3c1f6f1f2a77"
    #expect(mark("http://standby/ http://active/login http://active/", offered: journal) == journal)
    #expect(mark("http://standby/ http://active/ http://other/", offered: journal) == "foreign")
    for value in ["", "\u{b}", "refused"] { #expect(mark("http://a/ http://b/", offered: value) == "foreign") }
  }

  @Test("a long location is masked before it is cut")
  func redactedLocation() throws {
    func shown(_ location: String, _ secrets: [String] = []) throws -> String {
      let head = HTTPClientResponse.Head(status: 302, url: "", httpVersion: "1.1", headers: ["Location": location])
      return try #require(Redirect.Response(head)).redactedLocation(masking: [SecretMask(secrets)])
    }
    let padding = String(repeating: "p", count: 180)
    #expect(try shown("http://user:\(padding)\(padding)@shop.test/a?key=b") == "http://…@shop.test/a")
    #expect(try shown("/\(padding)/long%2fsecret%2fwith%2fslashes", ["long/secret/with/slashes"]) == "/\(padding)/…")
    let summary = HTTPClientRequest("user:\(padding)\(padding)@shop.test").summary(masking: [])
    #expect(summary == "GET …@shop.test")
  }
}
