import JSON
import Testing

@testable import Main

@Suite("Output of `nodes` and `doctor` for a large cluster") struct FleetTextTests {
  private let response: JSONValue

  init() throws {
    func nodes(_ range: Range<Int>, _ members: (Int) -> String) -> [String] {
      range.map { #"{"name":"n\#($0)","role":"node",\#(members($0))}"# }
    }
    let all =
      nodes(0..<33) { _ in #""state":"alive","problem":"it has another protocol""# }
      + nodes(33..<40) { _ in #""state":"alive","problem":"its port is closed""# }
      + nodes(40..<60) {
        #""state":"dead","suspected_by":["host-10-0-0-1","host-10-0-0-2"],"since":"2026-01-01T00:\#(99 - $0):00Z""#
      }
    response = try JSONValue.parse(
      #"{"cluster":{"alive":40,"dead":20,"capacity":4000,"running":7},"nodes":[\#(all.joined(separator: ","))]}"#)
  }

  @Test("nodes with the same problem share a line")
  func groups() {
    #expect(
      NodesCommand.problems(response) == [
        "ignareo nodes: n0, n1, n2 and 30 more: it has another protocol",
        "ignareo nodes: n33, n34, n35 and 4 more: its port is closed",
      ])
  }

  @Test("a terminal shows how many members suspect a node, and a pipe gets their names")
  func accusers() {
    #expect(NodesCommand.table(response, width: 100).contains("dead, by 2 members"))
    #expect(NodesCommand.table(response).contains("dead, by host-10-0-0-1 host-10-0-0-2"))
  }

  @Test("only the latest dead nodes are listed, and the summary counts the others")
  func abridged() {
    let omitted = NodesCommand.oldDepartedMembers(response)
    #expect(omitted == Set((45..<60).map { "n\($0)" }))
    #expect(NodesCommand.table(response, omitting: omitted).split(separator: "\n").count == 46)
    #expect(
      NodesCommand.summary(response, omitted: omitted.count)
        == "nodes: 40 alive, 20 dead; 7 of 4,000 slots in use; --state dead,left shows the 15 not listed")
  }
}
