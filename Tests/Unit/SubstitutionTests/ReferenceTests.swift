import Substitution
import Testing

private func parts(_ text: String, extended: Bool = true) throws -> String {
  let reference = try Reference(text, extended: extended)
  return "\(reference.name) \(reference.tokens) \(reference.functions.map(\.rawValue))"
}

@Suite struct ReferenceTests {
  @Test("functions follow a reference after a |, with or without whitespace")
  func functions() throws {
    #expect(try parts("q|url") == #"q [] ["url"]"#)
    #expect(try parts("a.b/c | trim |number") == #"a ["b", "c"] ["trim", "number"]"#)
    #expect(try Reference("a.b/c | trim |number", extended: true).text == "a.b/c|trim|number")
    #expect(try parts("$uuid|base64") == #"$uuid [] ["base64"]"#)
  }

  @Test("a member name may contain a |, unless a function name follows it at the end")
  func members() throws {
    #expect(try parts("row.min|max") == #"row ["min|max"] []"#)
    #expect(try parts("row/a|b|url") == #"row ["a|b"] ["url"]"#)
    #expect(try parts("row/a |b ") == #"row ["a |b "] []"#)
    #expect(try parts("row.a|url", extended: false) == #"row ["a|url"] []"#)
    #expect(try Reference("row.a|url", extended: true).asMemberName?.tokens == ["a|url"])
    #expect(try Reference("row|url", extended: true).asMemberName == nil)
  }

  @Test(
    "an unknown function is rejected, and the error suggests the closest name",
    arguments: [
      ("q|ulr", "url"), ("q|urlencode", "url"), ("q|unescap", "unescape"), ("q|b64", "base64"), ("q|strip", "trim"),
      ("q|Number", "number"), ("q|nubmer|trim", "number"), ("item.json/id|nubmer", "number"), ("a.b|trim()", "trim"),
    ])
  func unknown(_ text: String, _ nearest: String) {
    let problem = #expect(throws: Reference.ParseError.self) { try Reference(text, extended: true) }
    let complaint = problem.map { Template.errorMessage($0, about: text) } ?? ""
    #expect(complaint.contains("did you mean \(nearest)?"), "\(complaint)")
  }

  @Test("the number of functions in a reference is limited")
  func many() throws {
    let chain = { String(repeating: "|trim", count: $0) }
    #expect(
      try Reference("q" + chain(TextFunction.maxChainLength), extended: true).functions.count
        == TextFunction.maxChainLength)
    for count in [TextFunction.maxChainLength + 1, 200_000] {
      #expect(throws: Reference.ParseError.self) { try Reference("q" + chain(count), extended: true) }
    }
  }

  @Test(
    "without the extended syntax of flows, functions, $uuid and $now are rejected",
    arguments: ["q|url", "$uuid", "$now", "q |url"])
  func plain(_ text: String) { #expect(throws: Reference.ParseError.self) { try Reference(text) } }
}

@Suite("Placeholders in a URL's query") struct QueryPlaceTests {
  /// Substitutes `x` for every placeholder except `link`. A placeholder that is a query parameter's entire value is
  /// shown in brackets.
  private static func filled(_ url: String) throws -> String {
    struct Refusal: Error {}
    let pieces = try Template.pieces(of: url) { _ in Refusal() }
    var text: [UInt8] = []
    for (place, piece) in pieces.enumerated() {
      switch piece {
      case .literal(let literal): text += literal.utf8
      case .reference(let reference):
        // A variable's value may itself contain a query string.
        let value = reference.name == "link" ? "http://h/?a=1" : "x"
        text += (Template.isQueryValue(place, of: pieces, after: text) ? "[\(value)]" : value).utf8
      }
    }
    return String(decoding: text, as: UTF8.self)
  }

  @Test(
    "a placeholder counts as a query value only if it is the parameter's entire value",
    arguments: [
      ("http://h/?q={{q}}", "http://h/?q=[x]"), ("http://h/?q={{q}}&page={{p}}#top", "http://h/?q=[x]&page=[x]#top"),
      ("http://h/?{{name}}={{q}}", "http://h/?x=[x]"), ("{{link}}&q={{q}}", "http://h/?a=1&q=[x]"),
      ("http://h/?q={{q}}{{more}}", "http://h/?q=xx"), ("http://h/?q=a{{q}}", "http://h/?q=ax"),
      ("http://h/?q={{q}}-", "http://h/?q=x-"), ("http://h/?{{query}}", "http://h/?x"),
      ("http://h/{{p}}", "http://h/x"),
      ("http://h/a={{p}}", "http://h/a=x"), ("http://h/#a?b={{p}}", "http://h/#a?b=x"),
      ("http://h/?next=/a?b={{p}}", "http://h/?next=/a?b=x"), ("http://h/?a=b={{p}}", "http://h/?a=b=x"),
      ("http://{{h}}/?q={{q}}", "http://x/?q=[x]"), ("http://h/a&b=?c={{q}}", "http://h/a&b=?c=[x]"),
    ])
  func places(_ url: String, _ filled: String) throws { #expect(try Self.filled(url) == filled) }

  @Test(
    "in a query value, delimiters and unsafe characters are percent-encoded, and existing escapes are kept",
    arguments: [
      ("R&B #1 50%", "R%26B%20%231%2050%25"), ("a+b%20c%2", "a+b%20c%252"), ("é;\"<>\u{0}", "%C3%A9%3B%22%3C%3E%00"),
      ("2026-01-02T03:04:05Z", "2026-01-02T03:04:05Z"), ("a=b/c?d,e@f", "a=b/c?d,e@f"), ("100%zz", "100%25zz"),
      ("AC%252FDC", "AC%252FDC"), ("{\"a\":1}|[2]", "%7B%22a%22:1%7D%7C%5B2%5D"),
    ])
  func encoded(_ value: String, _ written: String) {
    #expect(String(decoding: PlaceholderPercentEncoding.queryValue(Array(value.utf8)), as: UTF8.self) == written)
  }
}
