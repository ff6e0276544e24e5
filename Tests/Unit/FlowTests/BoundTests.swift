import Clockwork
import JSON
import Testing

@testable import Flow

@Suite("A flow's limits")
struct BoundTests {
  @Test("variables that exceed their size limit fail the flow as too large")
  func doubling() throws {
    let doubled = Array(repeating: #"{"set":{"a":"{{a}}{{a}}"}}"#, count: 40).joined(separator: ",")
    let flow = #"{"steps":[{"get":"http://h/","as":"p"},{"set":{"a":"{{p.body}}"}},\#(doubled)]}"#
    let failure = FlowRun(try plan(flow)) { _, _ in .body("0123456789abcdef") }.failure
    #expect(failure?.code == .tooLarge)
    #expect(failure?.pointer.hasPrefix("/steps/2") == true)
  }

  @Test("constant values that exceed their size limit are rejected before any request is sent")
  func known() throws {
    let doubled = Array(repeating: #"{"set":{"a":"{{a}}{{a}}"}}"#, count: 40).joined(separator: ",")
    #expect(throws: FlowRefusal.self) { try plan(#"{"vars":{"a":"0123456789abcdef"},"steps":[\#(doubled)]}"#) }
  }

  @Test("a regex search that exceeds a step's work budget fails the flow as too large, and names the step")
  func search() throws {
    let step = #"{"extract":{"t":{"from":"page.body","regex":"(?:a?){300}(?:a?){300}b"}}}"#
    let page = String(repeating: "a", count: 40_000)
    let failure = FlowRun(try plan(step: step)) { _, _ in .body(page) }.failure
    #expect(failure?.code == .tooLarge)
    #expect(failure?.pointer == "/steps/1")
  }

  @Test("a step that reads a large text many times fails as too large, for any kind of condition")
  func reading() throws {
    let text = "\"" + String(repeating: "x", count: 1 << 20) + "\""
    for condition in [
      #"{"from":"page.json","matches":"^"}"#, #"{"not":{"from":"page.json","less_than":1}}"#,
      #"{"not":{"from":"page.body","less_than":1}}"#, #"{"from":"page","exists":true}"#,
      #"{"from":"page.json","not_equals":{"a":[]}}"#,
    ] {
      let often = Array(repeating: condition, count: 200).joined(separator: ",")
      let failure = FlowRun(try plan(step: #"{"assert":{"all":[\#(often)]}}"#)) { _, _ in .body(text) }.failure
      #expect(failure?.code == .tooLarge, "\(condition)")
    }
  }

  @Test("patterns that together exceed the size limit are rejected, and the error names the first one over the limit")
  func patterns() throws {
    let extractions = (0..<20_000).map { #""a\#($0)":{"from":"page.body","regex":"(?:[ab]{1000}){9}\#($0)"}"# }
    let refusal = #expect(throws: FlowRefusal.self) {
      try plan(step: #"{"extract":{\#(extractions.joined(separator: ","))}}"#)
    }
    #expect(refusal?.pointer == "/steps/1")
    #expect(refusal?.message.hasPrefix("/steps/1/extract/a11/regex makes the flow's patterns too large") == true)
    let matches = (0..<20).map { #"{"from":"page.body","matches":"a{900}b{\#($0 + 1)}(?:c{90}){90}"}"# }
    let refused = #expect(throws: FlowRefusal.self) {
      try plan(step: #"{"assert":{"all":[\#(matches.joined(separator: ","))]}}"#)
    }
    #expect(refused?.message.hasPrefix("/steps/1/assert/all/11/matches makes") == true, "\(refused as Any)")
  }

  @Test("identical patterns count once toward the limit, and patterns are compared byte by byte")
  func equalPatterns() throws {
    let extractions = (0..<300).map { #""a\#($0)":{"from":"page.body","regex":"(?:[ab]{1000}){9}|(.)"}"# }
    let step = #"{"extract":{\#(extractions.joined(separator: ","))}}"#
    #expect(FlowRun(try plan(step: step, returning: #""{{a299}}""#)) { _, _ in .body("z") }.value?.string == "z")
    // A precomposed character, and the same character as a base followed by a combining accent.
    let accents = #"{"extract":{"a":{"from":"page.body","regex":"\u00e9"},"b":{"from":"page.body","regex":"e\u0301"}}}"#
    let value = FlowRun(try plan(step: accents, returning: #"["{{a}}","{{b}}"]"#)) { _, _ in
      .body("e\u{301}\u{e9}")
    }.value
    #expect(value?.elements?.map { Array($0.string!.unicodeScalars).count } == [1, 2])
  }

  @Test("a flow yields the event loop between CPU-intensive steps")
  func pauses() throws {
    let copies = (0..<30).map { #"{"set":{"c\#($0 % 3)":"{{p.body}}"}}"# }.joined(separator: ",")
    let flow = #"{"steps":[{"get":"http://h/","as":"p"},\#(copies)]}"#
    let run = FlowRun(try plan(flow)) { _, _ in .body(String(repeating: "x", count: 1 << 20)) }
    #expect(run.value?.isNull == true)
    #expect(run.sleeps.count >= 2 && run.sleeps.allSatisfy { $0 == 0 })
  }

  @Test("a step that copies more data than its work budget allows fails as too large")
  func copies() throws {
    let many = Array(repeating: #"{"from":"page.status","equals":"{{page.body}}"}"#, count: 60).joined(separator: ",")
    let failure = FlowRun(try plan(step: #"{"assert":{"any":[\#(many)]}}"#)) { _, _ in
      .body(String(repeating: "x", count: 1 << 20))
    }.failure
    #expect(failure?.code == .tooLarge)
  }
}
