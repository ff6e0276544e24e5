import Batch
import JSON
import Messages
import Testing

/// Tests how a template's placeholders are filled with items from pools to build a task.
@Suite struct TaskTemplateTests {
  private static func fill(_ template: String, _ names: [String], _ items: String...) throws -> String {
    let template = try TaskTemplate(JSONValue.parse(template), taking: names)
    return try template.task(of: items.map { try JSONValue.parse($0) }).text
  }

  @Test("a lone placeholder keeps the item's type and bytes, and an embedded one inserts a string's text or other JSON")
  func fills() throws {
    let args = #"{"a":"{{x}}","b":["<{{ x }}>","{{y.k/0}}"],"c":1.50,"d":"\\{{x}}"}"#
    let template = #"{"task":"echo","args":\#(args),"id":"{{y.k/1}}"}"#
    #expect(
      try Self.fill(template, ["x", "y"], "1e3", #"{"k":["\"",  "i"]}"#)
        == #"{"task":"echo","args":{"a":1e3,"b":["<1e3>","\""],"c":1.50,"d":"{{x}}"},"id":"i"}"#)
    #expect(
      try Self.fill(#"{"task":"echo","args":"{{x}}-{{x.a}}"}"#, ["x"], #"{"a":"\"\n"}"#)
        == #"{"task":"echo","args":"{\"a\":\"\\\"\\n\"}-\"\n"}"#)
  }

  @Test("a flow keeps placeholders that name no pool, and braces in inserted values are escaped")
  func flow() throws {
    let template = #"{"task":"flow","args":["{{own}} {{x}}","\\{{x}}","{{own}}","{{x}}",{"n":"{{x}}"}]}"#
    #expect(
      try Self.fill(template, ["x"], #"["{{", {"{{a}}":"b{{c}}"}, "plain"]"#)
        == #"{"task":"flow","args":["{{own}} [\"\\{{\", {\"\\{{a}}\":\"b\\{{c}}\"}, \"plain\"]","#
        + #""\\{{x}}","{{own}}",["\\{{",{"{{a}}":"b\\{{c}}"},"plain"],"#
        + #"{"n":["\\{{",{"{{a}}":"b\\{{c}}"},"plain"]}]}"#)
  }

  @Test("functions transform an item's value, and a flow keeps the functions on its own variables")
  func functions() throws {
    let args = #"{"a":"{{x.p|number}}","b":"/{{x.q|trim|url}}/","c":"{{x.min|max}}{{x.q|url}}"}"#
    #expect(
      try Self.fill(#"{"task":"echo","args":\#(args)}"#, ["x"], #"{"p":"$1,234.50","q":" a b","min|max":1,"q|url":2}"#)
        == #"{"task":"echo","args":{"a":1234.5,"b":"/a%20b/","c":"12"}}"#)
    #expect(
      try Self.fill(#"{"task":"flow","args":["{{own|trim|url}}{{x|url}}","{{$uuid}}"]}"#, ["x"], #""{{""#)
        == #"{"task":"flow","args":["{{own|trim|url}}%7B%7B","{{$uuid}}"]}"#)
    #expect(throws: TaskTemplate.Refusal.self) {
      try Self.fill(#"{"task":"echo","args":"{{x|number}}"}"#, ["x"], #""-""#)
    }
    #expect(throws: TaskSpecError.self) { try Self.fill(#"{"task":"echo","args":"{{x|ulr}}"}"#, ["x"], "1") }
    #expect(throws: TaskSpecError.self) { try Self.fill(#"{"task":"echo","args":"{{$now}}"}"#, ["x"], "1") }
  }

  @Test("an item that is a query parameter's entire value is percent-encoded")
  func queries() throws {
    #expect(
      try Self.fill(#"{"task":"http","args":{"url":"http://h/?q={{x}}&p=2","body":"q={{x}}"}}"#, ["x"], #""R&B #1""#)
        == #"{"task":"http","args":{"url":"http://h/?q=R%26B%20%231&p=2","body":"q=R&B #1"}}"#)
    #expect(
      try Self.fill(#"{"task":"flow","args":{"steps":[{"get":"{{base}}/?q={{x}}"}]}}"#, ["x"], #""{{&""#)
        == #"{"task":"flow","args":{"steps":[{"get":"{{base}}/?q=%7B%7B%26"}]}}"#)
    let others = #"{"task":"http","args":{"url":"http://h/","json":{"url":"/?q={{x}}"}}}"#
    #expect(try Self.fill(others, ["x"], #""a&b""#) == others.replacing("{{x}}", with: "a&b"))
  }

  @Test("an invalid template is rejected at submission with a JSON pointer to the error")
  func refused() {
    func pointer(_ template: String) -> String? {
      do throws(TaskSpecError) {
        _ = try TaskTemplate((try? JSONValue.parse(template)) ?? .null, taking: ["x"])
        return nil
      } catch {
        return error.pointer.description
      }
    }
    #expect(pointer(#"{"task":"echo","args":"{{x}}"}"#) == nil)
    #expect(pointer("7")?.isEmpty == true)
    #expect(pointer(#"{"task":"echo","args":{"a/b":["{{y}}"]}}"#) == "/args/a~1b/0")
    #expect(pointer(#"{"task":"echo","args":"{{x"}"#) == "/args")
    #expect(pointer(#"{"task":"{{x}}"}"#) == "/task")
    #expect(pointer(#"{"args":1}"#) == "/task")
    #expect(pointer(#"{"task":"echo","no":"{{x}}"}"#) == "/no")
    #expect(pointer(#"{"task":"echo","attempts":0}"#) == "/attempts")
    #expect(pointer(#"{"task":"echo","limit":{"concurrency":1}}"#) == "/limit")
    #expect(pointer(#"{"task":"echo","limit":{"concurrency":1},"key":"{{x}}"}"#) == nil)
  }

  @Test("an item that lacks a member or produces an invalid task is rejected with the reason")
  func lacking() throws {
    let template = try TaskTemplate(
      JSONValue.parse(#"{"task":"echo","args":"{{y.a}}","priority":"{{x}}"}"#), taking: ["x", "y"])
    func refusal(_ items: String...) -> TaskTemplate.Refusal? {
      do throws(TaskTemplate.Refusal) {
        _ = try template.spec(of: items.map { try! JSONValue.parse($0) })
        return nil
      } catch {
        return error
      }
    }
    #expect(refusal("1", #"{"a":2}"#) == nil)
    #expect(refusal("1", "7")?.source == 1)
    #expect(refusal(#""high""#, #"{"a":2}"#)?.message.contains("priority") == true)
    #expect(refusal("1", #"{"a":"\#(String(repeating: "x", count: 1 << 20))"}"#) != nil)
  }
}
