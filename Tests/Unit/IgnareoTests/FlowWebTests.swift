import Clockwork
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

/// Runs one flow on a node and returns the finished task as JSON.
private func run(_ node: NodeBench, _ steps: String, returning value: String = "null") async throws -> JSONValue {
  let task = #"{"task":"flow","args":{"vars":{"q":"R&B #1 50%"},"steps":[\#(steps)],"return":\#(value)}}"#
  let response = try await node.ask("POST", "/tasks?wait=30", task)
  #expect(response.status == 200, "\(response.json)")
  return try #require(response.json.at(pointer: "/tasks/0"))
}

@Suite("Flows against real-world server behavior")
struct FlowWebTests {
  @Test("a poll continues after transient failures: busy servers, broken connections, timeouts and unexpected pages")
  func hiccups() async throws {
    try await withNode { node async throws in
      let site = try Website(node.loop) { site, exchange in
        switch site.requests.count {
        case 1: exchange.respond(status: 503, headers: ["Retry-After": "1"])
        case 2: exchange.abort()
        case 3: exchange.respond(status: 429)
        case 4: break
        case 5:
          exchange.startStream(status: 200, headers: ["Content-Length": "100"])
          exchange.write(Array(#"{"ready":"#.utf8))
          exchange.abort()
        case 6: exchange.respond(status: 200, headers: ["Content-Type": "text/html"], body: Array("<p>Soon".utf8))
        case 7: exchange.respond(status: 504)
        default: exchange.respond(json: Array(#"{"ready":true}"#.utf8))
        }
      }
      defer { site.close() }
      let poll = #"{"poll":{"get":"\#(site.url())","as":"page","timeout_s":0.2},"every_s":0.01,"for_s":60,"#
      let task = try await run(
        node, poll + #""until":{"from":"page.json/ready","equals":true}}"#, returning: #""{{page.json/ready}}""#)
      #expect(task["value"]?.bool == true, "\(task)")
      #expect(site.requests.count == 8)
    }
  }

  @Test("a poll that times out reports its last failure, and a 404 ends a poll immediately")
  func ends() async throws {
    try await withNode { node async throws in
      let site = try Website(node.loop) { _, exchange in
        exchange.respond(status: exchange.request.path == "/busy" ? 503 : 404)
      }
      defer { site.close() }
      func message(_ path: String) async throws -> String {
        let poll = #"{"poll":{"get":"\#(site.url(path))","as":"p"},"until":{"from":"p.status","equals":200},"#
        return try await run(node, poll + #""every_s":0.01,"for_s":0.05}"#)["error"]?["message"]?.string ?? ""
      }
      let busy = try await message("/busy")
      #expect(busy.hasPrefix("/args/steps/0 (poll): still failing after 0.05 s and "), "\(busy)")
      #expect(busy.contains(": \(site.authority) responded 503"), "\(busy)")
      let before = site.requests.count
      #expect(try await message("/none").hasPrefix("/args/steps/0 (poll): \(site.authority) responded 404"))
      #expect(site.requests.count == before + 1)
    }
  }

  @Test("a variable in a query is percent-encoded, so its value arrives intact")
  func query() async throws {
    try await withNode { node async throws in
      let site = try Website(node.loop) { _, exchange in exchange.respond(status: 200) }
      defer { site.close() }
      let steps = #"{"get":"\#(site.url())find?q={{q}}&page=2"},{"get":"\#(site.url()){{q|url}}"}"#
      #expect(try await run(node, steps)["status"]?.string == "ok")
      #expect(site.requests == ["GET /find?q=R%26B%20%231%2050%25&page=2", "GET /R%26B%20%231%2050%25"])
      let stepWithQueryField = #"{"get":"\#(site.url())","query":{"q":"{{q}}","page":2}}"#
      #expect(try await run(node, stepWithQueryField)["status"]?.string == "ok")
      let sent = site.requests.last?.replacing("+", with: "%20").split(separator: "?").last ?? ""
      #expect(Set(sent.split(separator: "&")) == ["q=R%26B%20%231%2050%25", "page=2"], "\(sent)")
    }
  }

  @Test("a page is decoded from its own charset before it is searched or forwarded")
  func charset() async throws {
    try await withNode { node async throws in
      let bodies = Lock<[String]>([])
      let site = try Website(node.loop) { _, exchange in
        exchange.collectBody(upTo: 1000) { body in
          bodies.withLock { $0.append(String(decoding: (try? body.get()) ?? [], as: UTF8.self)) }
          let page = Array("<meta charset=windows-1252><b>caf".utf8) + [0xe9] + Array("</b>".utf8)
          exchange.respond(status: 200, headers: ["Content-Type": "text/html"], body: page)
        }
      }
      defer { site.close() }
      let steps = #"""
        {"get":"\#(site.url())","as":"p"},{"extract":{"name":{"from":"p.body","regex":"<b>(.+)</b>"}}},
        {"post":"\#(site.url())","body":"{{name}}"}
        """#
      let code = try await run(node, steps, returning: #""{{p.body|base64}}""#)["value"]?.string
      #expect(code == "PG1ldGEgY2hhcnNldD13aW5kb3dzLTEyNTI+PGI+Y2Fmw6k8L2I+")
      #expect(bodies.withLock { $0 } == ["", "café"])
    }
  }

  @Test("the size limit does not apply to a response body that the flow never reads")
  func large() async throws {
    try await withNode { node async throws in
      let site = try Website(node.loop) { _, exchange in
        exchange.respond(status: 200, body: Array(repeating: 0x20, count: 2 << 20))
      }
      defer { site.close() }
      let task = try await run(node, #"{"get":"\#(site.url())","as":"p"}"#, returning: #""{{p.status}}""#)
      #expect(task["value"]?.int == 200, "\(task)")
    }
  }

  @Test("the error describes an HTML login page that arrives where JSON was expected")
  func page() async throws {
    try await withNode { node async throws in
      let site = try Website(node.loop) { _, exchange in
        exchange.respond(
          status: 200, headers: ["Content-Type": "text/html; charset=utf-8"],
          body: Array("<html>Please log in</html>".utf8))
      }
      defer { site.close() }
      let task = try await run(node, #"{"get":"\#(site.url())","as":"item"}"#, returning: #""{{item.json/id}}""#)
      #expect(
        task["error"]?["message"]?.string
          == "/args/return: {{item.json/id}} is missing: an HTML page (text/html, 200, 'Please log in') "
          + "where JSON was expected")
    }
  }

  @Test("$now is the current time, and $uuid is different in every flow")
  func drawn() async throws {
    try await withNode { node async throws in
      var ids: Set<String> = []
      for _ in 0..<3 {
        let before = WallClock.now
        let value = try await run(node, #"{"set":{}}"#, returning: #"["{{$uuid}}","{{$now}}"]"#)["value"]?.elements
        ids.insert(value?.first?.string ?? "")
        let now = value?.last?.string ?? ""
        #expect(now >= before.rfc3339 && now <= WallClock.now.rfc3339)
      }
      #expect(ids.count == 3)
    }
  }
}
