import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

/// Starts a test server that responds to each path with the content type and body given in `pages`.
private func site(_ loop: EventLoop, _ pages: [String: (type: String?, body: [UInt8])]) throws -> Website {
  try Website(loop) { _, exchange in
    let page = pages[exchange.request.path] ?? (nil, [])
    exchange.respond(status: 200, headers: page.type.map { ["Content-Type": $0] } ?? [:], body: page.body)
  }
}

@Suite("Decoding responses as text", .timeLimit(.minutes(2)))
struct HTTPTextTests {
  private func value(_ node: NodeBench, _ args: String) async throws -> JSONValue {
    let response = try await node.ask("POST", "/tasks?wait=30", #"{"task":"http","args":\#(args)}"#)
    let task = try #require(response.json.at(pointer: "/tasks/0"))
    return try #require(task["value"], "\(task)")
  }

  @Test("a task's result has the decoded text of a page in any charset, and base64 for a binary body")
  func bodies() async throws {
    try await withNode { node async throws in
      let chinese: [UInt8] = [0xd6, 0xd0, 0xce, 0xc4]
      let site = try site(
        node.loop,
        [
          "/gbk": ("text/html; charset=gb2312", chinese),
          "/big5": ("text/html", Array("<meta charset=big5>".utf8) + [0xa4, 0xe5]),
          "/image": ("image/png", [0x89, 0x50, 0x4e, 0x47]),
          "/marked": ("application/json", [0xef, 0xbb, 0xbf, 0x5b, 0x5d]),
          "/wide": ("application/json", Array("{\"é\":1}".utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] })),
        ])
      defer { site.close() }
      #expect(try await value(node, #"{"url":"\#(site.url("/gbk"))"}"#)["body"]?.string == "中文")
      #expect(try await value(node, #"{"url":"\#(site.url("/big5"))"}"#)["body"]?.string == "<meta charset=big5>文")
      let image = try await value(node, #"{"url":"\#(site.url("/image"))"}"#)
      #expect(image["body_base64"]?.string == "iVBORw==" && image["body"] == nil)
      let marked = try await value(node, #"{"url":"\#(site.url("/marked"))","want":["json","body","bytes"]}"#)
      #expect(marked["json"]?.text == "[]" && marked["body"]?.string == "[]" && marked["bytes"]?.int == 5)
      #expect(try await value(node, #"{"url":"\#(site.url("/wide"))","want":["json"]}"#)["json"]?["é"]?.int == 1)
    }
  }

  @Test("a large response that is decoded off the event loop gives the same result as a small one")
  func offLoop() async throws {
    try await withNode { node async throws in
      let length = Limits.maxBytesOnLoop + 1
      let site = try site(
        node.loop,
        [
          "/old": ("text/plain; charset=latin1", Array(repeating: 0xe9, count: length)),
          "/list": ("application/json", Array("[\(String(repeating: " ", count: length))7]".utf8)),
          "/page": ("text/html", Array("<p>\(String(repeating: " ", count: length))".utf8)),
        ])
      defer { site.close() }
      let old = try await value(node, #"{"url":"\#(site.url("/old"))","max_body_bytes":2000000}"#)
      #expect(old["body"]?.string == String(repeating: "é", count: length))
      let list = try await value(node, #"{"url":"\#(site.url("/list"))","max_body_bytes":2000000,"want":["json"]}"#)
      #expect(list["json"]?.elements?.map(\.int) == [7])
      let page = #"{"task":"http","args":{"url":"\#(site.url("/page"))","max_body_bytes":2000000,"want":["json"]}}"#
      let failed = try await node.ask("POST", "/tasks?wait=30", page)
      #expect(failed.json.at(pointer: "/tasks/0/error/code")?.string == "assertion")
    }
  }

  @Test("a long text that is decoded in chunks arrives intact")
  func long() async throws {
    try await withNode { node async throws in
      let count = 600_001
      let site = try site(node.loop, ["/": ("text/plain; charset=koi8-r", Array(repeating: 0xc1, count: count))])
      defer { site.close() }
      let body = try await value(node, #"{"url":"\#(site.url())","max_body_bytes":1000000}"#)["body"]?.string
      #expect(body?.utf8.count == 2 * count && body?.hasPrefix("аа") == true && body?.hasSuffix("аа") == true)
    }
  }

  @Test("a session decodes text and JSON using the response's charset")
  func session() async throws {
    try await TaskContext.run { context in
      let site = try site(
        context.runner.loop,
        [
          "/": ("text/html; charset=windows-1251", [0xc4, 0xe0]),
          "/json": ("application/json; charset=latin1", [0x22, 0xe9, 0x22]), "/image": (nil, [0xff, 0]),
        ])
      defer { site.close() }
      let session = context.session(Session.Options(baseURL: site.url()))
      #expect(try await session.get("/").text == "Да")
      #expect(try await session.get("/json").json().string == "é")
      #expect(try await session.get("/image").text == "\u{fffd}\0")
    }
  }

  @Test("non-ASCII characters in a header value are preserved when the server sends Latin-1")
  func headers() async throws {
    try await withNode { node async throws in
      let site = try Website(node.loop) { _, exchange in
        let value = Array("filename=caf".utf8) + [0xe9]
        exchange.respond(
          status: 200, headers: HTTPHeaders(bytes: [0x78] + value, fields: [.init(name: 0..<1, value: 1..<14)]))
      }
      defer { site.close() }
      let headers = try await value(node, #"{"url":"\#(site.url())","want":["headers"]}"#)["headers"]
      #expect(headers?["x"]?.string == "filename=café")
    }
    try await TaskContext.run { context in
      let site = try Website(context.runner.loop) { _, exchange in
        exchange.respond(
          status: 200, headers: HTTPHeaders(bytes: [0x78, 0xfc], fields: [.init(name: 0..<1, value: 1..<2)]))
      }
      defer { site.close() }
      let response = try await context.session().get(site.url())
      #expect(response.header("X") == "ü" && response.headers.contains { $0 == ("x", "ü") })
    }
  }
}
