import JSON
import Messages
import Testing

struct TaskFieldsTests {
  private func parse(_ text: String, for reader: TaskFields.ParsingRole) throws(TaskSpecError) -> TaskFields {
    try TaskFields(parsing: Array(text.utf8)[...], for: reader)
  }

  @Test("`auto` may be false, which is the same as omitting it")
  func fixedLimit() throws {
    let fields = try parse(#"{"limit":{"auto":false,"concurrency":2}}"#, for: .node)
    #expect(fields.limit == TaskLimit(concurrency: 2))
    #expect(throws: TaskSpecError.self) { try parse(#"{"limit":{"auto":false}}"#, for: .node) }
  }

  @Test(
    "a null field counts as absent, so the same key may follow it, but no key may repeat after a value",
    arguments: [TaskFields.ParsingRole.node, .coordinator])
  func afterNull(reader: TaskFields.ParsingRole) throws {
    let fields = try parse(#"{"id":null,"id":"x"}"#, for: reader)
    #expect(fields.id?.string == "x" && !fields.hasCoordinatorFields)
    for text in [#"{"id":"x","id":null}"#, #"{"id":"x","id":"y"}"#] {
      #expect(throws: TaskSpecError.self) { try parse(text, for: reader) }
    }
  }

  @Test(
    "a node accepts out-of-range values of fields that only the coordinator validates",
    arguments: [#"{"key":""}"#, #"{"where":{}}"#, #"{"deadline_s":0.0001}"#])
  func bounds(text: String) {
    #expect(throws: Never.self) { try parse(text, for: .node) }
    #expect(throws: TaskSpecError.self) { try parse(text, for: .coordinator) }
  }
}
