import JSON
import Testing

@testable import Tables

@Suite struct URLCellTests {
  private func url(_ template: String, _ cell: String, method: String = "DELETE") throws -> String? {
    let row = JSONValue.object { row in for name in ["c", "path"] { row.member(name, cell) } }
    return urls(try tasks(row.text, order(#"{"task":"http","args":{"url":"\#(template)","method":"\#(method)"}}"#)))[0]
  }

  @Test(
    "an unambiguous cell is inserted unchanged, because a job's identity depends on its bytes",
    arguments: [
      ("{{c}}", "http://h/a/../b?c#d"), ("{{c}}/cancel", "http://h/a"), ("{{c}}&b=2", "http://h/?a=1"),
      ("http://{{c}}/a", "h:80/v1"), ("http://{{c}}", "h/a?b"), ("http://{{c}}.h/", "shop"), ("http://h:{{c}}/", "81"),
      ("http://h/{{c}}", "a/b?c=d"), ("http://h.test{{c}}", "/a/b?c#d"), ("http://h/api{{c}}/x", "/a/b"),
      ("http://h/files/{{path}}", "a/b c.txt"), ("http://h/t/{{c}}", "café au lait"), ("http://h/t/{{c}}", "a%2Fb"),
      ("http://h/t/{{c}}", "100%"), ("http://h/t/{{c}}", "a+b@c.d"), ("http://h/t/1{{c}}", ""),
      ("http://h/t?{{c}}", "a=1&b=/"), ("http://h/t/{{c|raw}}", "../C#"), ("http://h/?q={{c|raw}}", "a+b&c=d"),
      ("http://u:{{c}}@h/", "p@ss"),
    ])
  func unchanged(template: String, cell: String) throws {
    let expected = ["{{c}}", "{{c|raw}}", "{{path}}"].reduce(template) { $0.replacing($1, with: cell) }
    #expect(try url(template, cell) == expected)
  }

  @Test("a delimiter that can only be data is encoded", arguments: ["GET", "DELETE"])
  func encoded(method: String) throws {
    #expect(try url("http://h/t/{{c}}?a=1", "C#", method: method) == "http://h/t/C%23?a=1")
    #expect(try url("http://h/t/{{c}}.json", "why?", method: method) == "http://h/t/why%3F.json")
    #expect(try url("http://h/{{c}}/posts", "C#7", method: method) == "http://h/C%237/posts")
    #expect(try url("http://h/t/{{c|url}}", "%41/é ", method: method) == "http://h/t/%2541%2F%C3%A9%20")
  }

  @Test(
    "an ambiguous cell is refused if the request has side effects",
    arguments: [
      ("{{c}}/cancel", "http://h/a#b"), ("{{c}}?dry=1", "http://h/a?b"), ("http://{{c}}/a/b", ""),
      ("http://{{c}}.h/", "other/"), ("http://a{{c}}.h/", "@b"), ("http://h:{{c}}/", ""), ("http://h:{{c}}/", "1@b"),
      ("http://h.test{{c}}", "s"), ("http://h.test{{c}}", "/t/C#"), ("http://u:{{c}}@h/", "1/2"),
      ("http://h/{{c}}", "C#"), ("http://h/{{c}}", "a/b#2.txt"), ("http://h/{{c}}", ""), ("http://h/{{c}}/x", "a/b"),
      ("http://h/t/{{path}}", "a/../.."), ("http://h/t/{{c|url}}", ".."), ("http://h/t/{{c}}", "%2e"),
      ("http://h/t/{{c}}.json", ""), ("http://h/t/{{c}}", "C\u{a0}"), ("http://h/t/{{c}}", "10%deal"),
      ("http://h/t?{{c}}", "tag=C#"),
    ])
  func refused(template: String, cell: String) {
    let error = #expect(throws: TableError.self) { try url(template, cell) }
    #expect(error?.text.contains("|raw}}") == true)
  }

  @Test("a GET takes an ambiguous cell as URL syntax", arguments: ["a/b", "a#top", "a?b=c", "", ".."])
  func read(cell: String) throws {
    #expect(try url("http://h/t/{{c}}", cell, method: "GET") == "http://h/t/\(cell)")
  }
}
