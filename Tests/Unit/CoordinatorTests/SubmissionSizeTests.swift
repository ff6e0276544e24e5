import Batch
import JSON
import Messages
import Net
import Testing

@testable import Coordinator

@Suite("The work that a submission's defaults can cause") struct SubmissionSizeTests {
  private static let empty = Array("{}".utf8)[...]

  @Test("a step of the line parser is bounded by the defaults, and the steps together lose no line or byte")
  func steps() {
    let body = Array(String(repeating: "{}\n\n", count: 1_000).utf8) + "{}".utf8
    var parser = LineParser<Int>(BodyDigest())
    var steps: [[Int]] = []
    for chunk in [body.prefix(2_001), body.dropFirst(2_001)] {
      parser.receive(Array(chunk))
      while parser.hasInput {
        parser.step(adding: CoordinatorLimits.taskBytesPerTurn / 16) { .success($0.count) }
        steps.append(parser.takeParsedLines().map(\.line))
        #expect(parser.isExpensive || !parser.hasInput)
      }
    }
    parser.finish { .success($0.count) }
    steps.append(parser.takeParsedLines().map(\.line))
    #expect(steps.map(\.count).max() == 16)
    #expect(Array(steps.joined()) == Array(stride(from: 1, through: 2_001, by: 2)))
    var whole = BodyDigest()
    whole.update(body[...])
    #expect(parser.digest?.value == whole.value)
  }

  @Test("a document is read no further than its first error of size")
  func tooLarge() throws {
    let draft = TaskDraft { _ throws(TaskSpecError) in throw TaskSpecError(.tooLarge, at: JSONPointer(), "too large") }
    let tasks = [JSONValue](repeating: try JSONValue.parse(#"{"task":"echo"}"#), count: 100)
    #expect(draft.addSlice(of: tasks, from: 0, at: []) == 1)
    #expect(draft.shouldStop && draft.problem?.status == 413)
  }

  @Test("after another error, the search for more ends when the defaults have amounted to a whole body")
  func invalid() throws {
    let draft = TaskDraft { _ in }
    let defaults = try TaskFields(
      JSONValue.parse(#"{"task":"echo","args":"\#(String(repeating: "x", count: 1 << 19))"}"#))
    draft.defaults = defaults
    draft.add(TaskSpecError(at: JSONPointer(), "invalid"), line: 1)
    let task = try TaskSpec(parsing: Self.empty, defaults: defaults)
    let lines = (2...1_000).first { line in
      draft.add(task, line: line)
      return draft.shouldStop
    }
    #expect(lines == 129 && draft.problem?.status == 400)
  }
}
