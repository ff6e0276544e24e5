import Fetch
import JSON
import Messages
import Testing

@Suite struct NodeVersionTests {
  @Test(arguments: [
    #""body_file":{"store":"s","path":"a"}"#, #""files":[{"name":"f","file":{"store":"s","path":"a"}}]"#,
    #""files":[{"name":"f","text":"","type":""}]"#, #""files":[{"name":"f","text":1}]"#,
    #""save":{"store":"s","sha256":""}"#, #""save":{"store":"s","job":{"id":"j"}}"#,
    #""auth":{"oauth2":{"params":{}}}"#, #""next":{"by":"link","while":"!/done"}"#,
    #""next":{"by":"link","total":"/count"}"#,
  ])
  func newArgumentsNeedANewNode(_ member: String) throws {
    #expect(FetchOutline(type: "http", args: try JSONValue.parse("{\(member)}"))?.version == MessageVersion.pipeline)
  }

  @Test func inlineFilesRunOnAnyNode() throws {
    #expect(FetchOutline(type: "http", args: try JSONValue.parse(#"{"files":[{"name":"f","text":""}]}"#))?.version == 1)
  }

  @Test func aFlowIsRoutedToItsReadableStore() throws {
    let flow = try JSONValue.parse(#"{"steps":[{"put":"http://h","body_file":{"store":"s","path":"a"}}]}"#)
    let outline = try #require(FetchOutline(type: "flow", args: flow))
    #expect(outline.readStores == ["s"] && outline.stores.isEmpty && outline.forbidsHedging)
  }

  @Test func wantingHTMLNeedsANewNode() throws {
    #expect(FetchOutline(type: "http", args: try JSONValue.parse(#"{"want":["body"]}"#))?.version == 1)
    #expect(FetchOutline(type: "http", args: try JSONValue.parse(#"{"want":["html"]}"#))?.version == 8)
  }
}
