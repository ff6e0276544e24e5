import Fetch
import JSON
import Messages
import Testing

@testable import Batch

@Suite struct FlowRoutingTests {
  private static let scraping = NodeTag(name: "@messages:\(MessageVersion.scraping)", value: "")

  private static func spec(_ step: String) throws -> TaskSpec {
    try TaskSpec(JSONValue.parse(#"{"task":"flow","args":{"steps":[\#(step)]}}"#))
  }

  @Test(
    "a flow with a newer kind of step is not sent to a node of an earlier release",
    arguments: [
      (#"{"extract":{"t":{"from":"p.body","regex":"a"}}}"#, false), (#"{"set":{"links":{"if":1}}}"#, false),
      (#"{"extract":{"t":{"from":"p.body","regex":"a","all":true}}}"#, true),
      (#"{"extract":{"t":{"from":"p.body","css":"a"}}}"#, true), (#"{"links":"p","as":"l"}"#, true),
      (#"{"collect":{"l":1}}"#, true), (#"{"if":{},"do":[]}"#, true), (#"{"repeat":[]}"#, true),
      (#"{"for_each":[],"do":[]}"#, true), (#"{"add":{"task":"echo"}}"#, true), (#"{"again":{}}"#, true),
    ])
  func needs(step: String, isNew: Bool) throws {
    #expect(try Self.spec(step).traits.constraint.tags.contains(Self.scraping) == isNew)
  }

  @Test("pagination needs a current node")
  func pagination() throws {
    let spec = try TaskSpec(parsing: Array(#"{"task":"http","args":{"url":"http://a/","next":"link"}}"#.utf8)[...])
    #expect(spec.traits.constraint.tags.contains(Self.scraping))
  }

  @Test("a flow that adds tasks can be repeated and hedged, whatever those tasks do")
  func additions() throws {
    let post = #"{"add":{"task":"flow","args":{"steps":[{"post":"http://other.example/"}]}},"once":"a"}"#
    let steps = post + #",{"again":{"post":1}},{"get":"http://shop.example/"}"#
    let spec = try Self.spec(steps)
    #expect(spec.isRepeatable && !spec.forbidsHedging && spec.destinationName == "shop.example")
  }

  @Test("a request nested in a block determines the flow's host and whether it can be repeated or hedged")
  func nested() throws {
    let step = #"{"repeat":[{"if":{},"do":[],"else":[{"post":"http://shop.example/"}]}]}"#
    let spec = try Self.spec(step)
    #expect(!spec.isRepeatable && spec.forbidsHedging)
    #expect(FetchKind.host(type: "flow", args: try JSONValue.parse(#"{"steps":[\#(step)]}"#)) == "shop.example")
  }
}
