import Fetch
import JSON
import Messages
import Testing

@testable import Batch

@Suite struct FlowRoutingTests {
  private static func spec(_ step: String) throws -> TaskSpec {
    try TaskSpec(JSONValue.parse(#"{"task":"flow","args":{"steps":[\#(step)]}}"#))
  }

  @Test("a flow is routed to the store from which it uploads, and to no other tag")
  func store() throws {
    let spec = try Self.spec(#"{"put":"http://h","body_file":{"store":"s","path":"a"}},{"links":"p","as":"l"}"#)
    #expect(spec.traits.constraint.tags.map(\.name) == ["@read-store:s"] && spec.forbidsHedging)
  }

  @Test("a stored task loses the tag of a protocol number, and keeps its store and its `where`")
  func storedTags() {
    let kept = [NodeTag.store("s"), NodeTag(name: "zone", value: "a")]
    var writer = RecordWriter()
    TaskTraits(NodeConstraint(type: "http", tags: [NodeTag(name: "@messages:18", value: "")] + kept)).write(
      into: &writer)
    var reader = RecordReader(writer.bytes[...])
    #expect(TaskTraits(&reader).constraint.tags == kept)
  }

  @Test("a flow that adds tasks can be repeated and hedged, whatever those tasks do")
  func additions() throws {
    let post = #"{"add":{"task":"flow","args":{"steps":[{"post":"http://other.example/"}]}},"once":"a"}"#
    let steps = post + #",{"again":{"post":1}},{"get":"http://shop.example/"}"#
    let spec = try Self.spec(steps)
    #expect(spec.isRepeatable && !spec.forbidsHedging && spec.destinationName == "shop.example")
  }

  @Test(
    "only a task whose requests are all reads can be hedged, even if it is declared repeatable",
    arguments: ["get", "head", "options", "put", "delete", "post", "patch", "trace", "move"])
  func hedging(method: String) throws {
    let isRead = ["get", "head", "options"].contains(method)
    let task = #"{"task":"http","repeatable":true,"args":{"url":"http://h/","method":"\#(method)"}}"#
    #expect(try TaskSpec(JSONValue.parse(task)).forbidsHedging == !isRead)
    guard !["options", "trace", "move"].contains(method) else { return }
    let steps = #"{"get":"http://h/"},{"repeat":[{"\#(method)":"http://h/"}]},{"get":"http://h/"}"#
    #expect(try Self.spec(steps).forbidsHedging == !isRead)
  }

  @Test("a stored task is hedged only if its record says so, which a DELETE in format 1 does not")
  func storedHedging() {
    func forbidsHedging(flags: UInt8) -> Bool {
      var reader = RecordReader([0, 0, 0, 0, 0, 0, 0, 0, 1, 0, flags, 0, 0, 0, 0][...])
      return JournalRecord.TaskRecord(&reader).forbidsHedging
    }
    #expect([1, 1 | 16, 1 | 128].map(forbidsHedging) == [true, true, false])
  }

  @Test("a request nested in a block determines the flow's host and whether it can be repeated or hedged")
  func nested() throws {
    let step = #"{"repeat":[{"if":{},"do":[],"else":[{"post":"http://shop.example/"}]}]}"#
    let spec = try Self.spec(step)
    #expect(!spec.isRepeatable && spec.forbidsHedging)
    #expect(FetchKind.host(type: "flow", args: try JSONValue.parse(#"{"steps":[\#(step)]}"#)) == "shop.example")
  }
}
