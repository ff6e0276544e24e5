import JSON
import Testing

@Suite("Fast-path parsing of JSON with a known layout")
struct LayoutTests {
  @Test("the expected tokens are read in order from a slice")
  func pieces() {
    let text = Array(#"..{"index":7,"value":{"a":[1, "x"]},"ms":0.25}"#.utf8)
    var layout = FixedLayoutReader(text[2...])
    let index = layout.skip(#"{"index":"#) ? layout.nonNegativeInteger() : nil
    let value = layout.skip(#","value":"#) ? layout.value(depthLimit: 2) : nil
    let number = layout.skip(#","ms":"#) ? layout.number() : nil
    #expect(index == 7 && value?.text == #"{"a":[1, "x"]}"# && number == 0.25)
    let before = layout.isAtEnd
    let end = layout.skip("}")
    let after = layout.isAtEnd
    #expect(!before && end && after)
    let more = layout.skip("}")
    #expect(!more)
  }

  @Test("a malformed, too deeply nested or wrongly typed token returns nil or leaves input unread")
  func strangers() {
    for text in ["-1", "07", "x", "", "1234567890123456789"] {
      var layout = FixedLayoutReader(Array(text.utf8)[...])
      let count = layout.nonNegativeInteger()
      #expect(count == nil || !layout.isAtEnd, "\(text)")
    }
    for text in [#"{"a":1"#, "[1,]", "tru", #""\u12"#, "01"] {
      var layout = FixedLayoutReader(Array(text.utf8)[...])
      let value = layout.value(depthLimit: 8)
      #expect(value == nil || !layout.isAtEnd, "\(text)")
    }
    var deep = FixedLayoutReader(Array("[[1]]".utf8)[...])
    let tooDeep = deep.value(depthLimit: 1)
    var text = FixedLayoutReader(Array(#""1""#.utf8)[...])
    let number = text.number()
    #expect(tooDeep == nil && number == nil)
  }

  @Test(
    "the members reported during validation are the same as those of the parsed value",
    arguments: [
      #"{}"#, #" {"a":1,"b":[{"c":2}],"a":"again", "\u0061":null} "#, #"{"x": {"y" : 1 } , "z":true}"#, "[1]", "7",
    ])
  func onePass(_ text: String) throws {
    let bytes = Array(text.utf8)[...]
    var given: [String] = []
    let value = try JSONValue.parse(bytes) { given.append("\($0.string)=\($1.text)") }
    let plain = try JSONValue.parse(bytes)
    var there: [String] = []
    plain.forEachMember { there.append("\($0.string)=\($1.text)") }
    #expect(value.text == plain.text && given == there)
  }

  @Test(
    "a malformed text fails with the same error and offset with and without a member callback",
    arguments: [
      "{", "{\"a\"", "{\"a\":1,}", "{\"a\":1} x", "{\"a\":[1,{\"b\":}]}", "", "[", "{\"a\":1", "{1:2}",
    ])
  func errors(_ text: String) {
    let bytes = Array(text.utf8)[...]
    var (first, second): (JSONError?, JSONError?)
    do throws(JSONError) { _ = try JSONValue.parse(bytes) { _, _ in } } catch { first = error }
    do throws(JSONError) { _ = try JSONValue.parse(bytes) } catch { second = error }
    #expect(first != nil && first == second)
  }
}
