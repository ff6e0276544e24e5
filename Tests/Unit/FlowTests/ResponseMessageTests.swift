import JSON
import Testing

@testable import Flow

private func message(_ step: String, _ response: FlowRun.Response) throws -> String {
  let run = FlowRun(try plan(step: step)) { _, _ in response }
  #expect(run.failure?.code == .assertion)
  return run.failure?.message ?? ""
}

@Suite("Error messages for unexpected responses in a flow")
struct ResponseMessageTests {
  private let id = #"{"set":{"a":"{{page.json/id}}"}}"#

  @Test("an HTML page where JSON was expected is reported as a page, with its first words")
  func page() throws {
    for (page, type, words) in [
      ("<html>Please log in</html>", "text/html", "an HTML page (text/html, 200, 'Please log in')"),
      (
        "<!DOCTYPE html><head><style>b{}</style><title>\n Log in &ndash;\n Shop</title></head><body>Hi", nil,
        "an HTML page (200, 'Log in – Shop')"
      ),
      (
        "<script>if(a<b){}</script><!-- <p>no</p> --><p>You are <b>blocked</b>", "Text/HTML; charset=utf-8",
        "an HTML page (text/html, 200, 'You are blocked')"
      ),
      ("<html><input value='s3cret'>", "text/html", "an HTML page (text/html, 200)"),
      ("<html>Key: 0123456789abcdef0123456789abcdef", "text/html", "an HTML page (text/html, 200, 'Key: …')"),
      ("eyJhbGciOiJIUzI1NiJ9", "text/plain", "a string of 20 bytes (text/plain, 200)"),
      ("", nil, "an empty body (200)"),
    ] as [(String, String?, String)] {
      let errorMessage = try message(id, .body(page, type: type))
      #expect(errorMessage == "/steps/1 (set): {{page.json/id}} is missing: \(words) where JSON was expected")
    }
    let long = String(repeating: "word ", count: 10_000)
    #expect(try message(id, .body("<html>" + long)).utf8.count < 250)
  }

  @Test("invalid JSON is reported with the parse error, and a byte order mark is accepted")
  func mistake() throws {
    #expect(
      try message(id, .body(#"{"id":1"#, type: "application/json")).hasSuffix(
        "a string of 7 bytes (application/json, 200) where JSON was expected: the text ends in the middle of a value "
          + "(at byte 7)"))
    #expect(FlowRun(try plan(step: id)) { _, _ in .body("\u{feff}{\"id\":1}") }.failure == nil)
  }

  @Test("a pointer that matches nothing is reported with the available names")
  func names() throws {
    func hint(_ placeholder: String, _ body: String) throws -> String {
      String(
        try message(#"{"set":{"a":"{{\#(placeholder)}}"}}"#, .body(body)).split(separator: ": ", maxSplits: 2).last
          ?? "")
    }
    #expect(try hint("page.json/idd", #"{"id":1,"name":"x"}"#) == "page.json has id, name")
    #expect(
      try hint("page.json/id|upper", #"{"id":1}"#)
        == "page.json has id; functions are url, unescape, base64, trim, number, raw")
    #expect(try hint("page.json/a/b/c", #"{"a":{"x/y":{}}}"#) == "page.json/a has x/y")
    #expect(try hint("page.json/a/7", #"{"a":[1,2]}"#) == "page.json/a is a list of 2, counted from 0")
    #expect(try hint("page.json/a/b", #"{"a":"s3cret"}"#) == "page.json/a is a string")
    #expect(try hint("page.json/a", "{}") == "page.json is an empty object")
    #expect(try hint("page.headers.x-lift", "") == "page.headers has x-left")
    let many = (0..<5000).map { #""\#(String(repeating: "n", count: 500))\#($0)":1"# }.joined(separator: ",")
    let long = try hint("page.json/a", "{\(many)}")
    #expect(long.hasSuffix(" and 4988 more") && long.utf8.count < 700)
  }

  @Test("an extraction that finds nothing describes its source without revealing values")
  func extractions() throws {
    let regex = #"{"extract":{"t":{"from":"page.body","regex":"token=(.+)"}}}"#
    #expect(
      try message(regex, .body("<html>Please log in</html>", type: "text/html"))
        == "/steps/1 (extract): the regex for 't' finds nothing in page.body, an HTML page of 26 bytes (text/html, "
        + "200, 'Please log in'): token=(.+)")
    let part = #"{"extract":{"t":{"from":"page.json/s","regex":"x"}}}"#
    #expect(try message(part, .body(#"{"s":"s3cret"}"#)).contains("nothing in page.json/s, a string of 6 bytes: x"))
    let pointer = #"{"extract":{"t":{"from":"page.json","pointer":"/x"}}}"#
    #expect(
      try message(pointer, .body(#"{"s":"s3cret"}"#)).hasSuffix("no value at page.json/x for 't': page.json has s"))
  }
}
