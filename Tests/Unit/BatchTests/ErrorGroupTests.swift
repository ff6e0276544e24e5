import Clockwork
import JSON
import Testing

@testable import Batch

@Suite("Grouping of similar failures") struct ErrorGroupTests {
  private func error(_ code: String, _ message: String, _ more: String = "") throws -> JSONValue {
    let text = JSONValue.string(message)
    return try JSONValue.parse(
      "{\"code\":\"\(code)\",\"message\":\(String(decoding: text.bytes, as: UTF8.self))\(more)}")
  }

  private func groups(_ errors: [JSONValue]) -> ErrorGroups {
    var groups = ErrorGroups()
    for (index, error) in errors.enumerated() {
      groups.add(error, of: index, on: "n\(index % 2)", at: Timestamp(milliseconds: Int64(index)))
    }
    return groups
  }

  @Test(
    "a failure is attributed to the host that failed, not to the host that the task started with",
    arguments: [
      ("b.example:80: connect: connection refused", "b.example"), ("[::1]:80: connect: no", "[::1]"),
      ("b.example:443 through the proxy p.example:3128: connect: connection refused", "p.example"),
      ("b.example:443 through the proxy p.example:3128: the proxy responded to CONNECT with status 502", "b.example"),
      ("no connection after 7 ms", "a.example"),
    ])
  func blame(message: String, host: String) throws {
    #expect(ErrorSource(try error("connect", "\(message) (GET http://a.example/)")).host == host)
  }

  @Test("failures are grouped by host, code and status, ignoring numbers, identifiers and URL paths in the message")
  func kinds() throws {
    let found = groups([
      try error("connect", "no connection after 31 ms (GET http://a.example/item/1?x=y)"),
      try error("connect", "no connection after 7 ms (GET http://a.example/other)"),
      try error("connect", "no connection after 7 ms (GET http://b.example/other)"),
      try error("timeout", "no connection after 7 ms (GET http://b.example/other)"),
      try error("http_status", "it said no", #","http":{"url":"http://a.example/1","status":404}"#),
      try error("http_status", "it said no", #","http":{"url":"http://a.example/2","status":500}"#),
      try error("http_status", "it said no", #","http":{"url":"http://a.example/3","status":404}"#),
      try error("internal", "order 8f14e45f-ceea-467f is lost"), try error("internal", "order 12-3c59dc04-8e8 is lost"),
    ])
    #expect(found.groups.map(\.count) == [2, 1, 1, 2, 1, 1, 1])
    #expect(found.groups[0].host == "a.example" && found.groups[0].examples == [0, 1])
    #expect(found.groups[0].nodes == ["n0", "n1"] && found.groups[0].lastAt == Timestamp(milliseconds: 1))
    #expect(found.groups[3].httpStatus == 404 && found.groups[3].examples == [4, 6])
    #expect(found.count == 9 && found.ungroupedCount == 0)
  }

  @Test("failures beyond 200 groups are only counted, and long messages are truncated")
  func bounds() throws {
    let characters = Array("abcdefghijklmnopqrst")
    var errors: [JSONValue] = []
    for first in characters { for second in characters { errors.append(try error("internal", "\(first)\(second)")) } }
    errors.append(try error("internal", "aa"))
    errors[0] = try error("internal", String(repeating: "é", count: 4_000))
    let found = groups(errors)
    #expect(found.groups.count == 200 && found.ungroupedCount == 201 && found.count == 401)
    #expect(found.groups[0].message.utf8.count < 310)
  }

  @Test("the same failure on many hosts is one group, which names its most frequent host, even after a restart")
  func manyHosts() throws {
    let hosts = (0..<1_200).map { "\(String($0, radix: 36)).example" } + Array(repeating: "late", count: 200)
    var found = groups(try hosts.map { try error("dns", "\($0):80: resolve \($0): no such name (GET http://\($0))") })
    #expect(found.groups.map(\.count) == [1_400] && found.groups[0].host == nil)
    #expect(found.groups[0].spread?.count == 1_000 && found.groups[0].spread?.top.first == "late")
    var writer = JSONWriter()
    writer.array { found.write(into: &$0) }
    found.seal()
    #expect(ErrorGroups(try JSONValue.parse(writer.bytes), ungroupedCount: 0) == found)
  }

  @Test("a frequent failure gets a group although rare ones came first and keep coming")
  func lateCause() throws {
    let found = groups(try (0..<600).map { try error($0 >= 300 && $0 % 2 == 0 ? "frequent" : "rare\($0)", "") })
    #expect(found.largest?.code == "frequent" && found.largest?.count == 150)
    #expect(found.groups.reduce(found.ungroupedCount) { $0 + $1.count } == 600)
  }

  @Test("failed attempts are reported while they are recent or tasks back off")
  func failingAttempts() throws {
    var failing = FailingAttempts()
    func codes(at second: Int, isBackingOff: Bool = false) -> [String]? {
      failing.groups(at: .zero + .seconds(second), isBackingOff: isBackingOff)?.groups.map(\.code)
    }
    for second in 0..<100 {
      let error = try error(second < 20 ? "dns" : "connect", "")
      _ = failing.add(error, of: 0, on: "n", at: Timestamp(milliseconds: 0), now: .zero + .seconds(second))
      if second == 40 { #expect(codes(at: second) == ["dns", "connect"]) }
    }
    #expect(codes(at: 100) == ["connect"] && codes(at: 200) == nil)
    #expect(codes(at: 200, isBackingOff: true) == ["connect"])
  }

  @Test("error groups survive a round trip through the journal's format")
  func journal() throws {
    let found = groups([
      try error("connect", "no \"way\""), try error("x", "y", #","http":{"url":"http://h","status":500}"#),
    ])
    var writer = JSONWriter()
    writer.array { found.write(into: &$0) }
    #expect(ErrorGroups(try JSONValue.parse(writer.bytes), ungroupedCount: 0) == found)
  }
}
