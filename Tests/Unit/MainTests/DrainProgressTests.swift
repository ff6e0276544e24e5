import JSON
import Testing

@testable import Main

@Suite struct DrainProgressTests {
  /// - Parameter rows: the node's JSON fields before the drain, and then after each second.
  private func follow(_ rows: [String]) throws -> (end: DrainProgress.Outcome?, seconds: Int, lost: Int?) {
    var progress = DrainProgress(before: try JSONValue.parse("{\(rows[0])}"))
    for (second, row) in rows.enumerated().dropFirst() {
      guard let end = progress.update(try JSONValue.parse("{\(row)}"), elapsed: .seconds(second)) else { continue }
      return (end, second, progress.lostBatchTasks)
    }
    return (nil, rows.count, progress.lostBatchTasks)
  }

  private let alive = #""state":"alive""#
  private let draining = #""state":"alive","draining":true"#
  private let left = #""state":"left""#
  private let dead = #""state":"dead""#

  @Test("a drain waits for the final count of lost tasks, even if the node is back, and ignores earlier losses")
  func settles() throws {
    let unsettled = #","lost_tasks":5,"unsettled":true"#
    let rows = [
      alive + #","lost_tasks":5"#, draining, left + unsettled, alive + unsettled, alive + #","lost_tasks":7"#,
    ]
    #expect(try follow(rows) == (.left, 4, 2))
    #expect(try follow([alive] + Array(repeating: left + unsettled, count: 99)) == (.left, 72, nil))
    #expect(
      try follow([alive + #","lost_tasks":5"#, left + #","lost_tasks":1"#]) == (.left, 1, 1), "a new coordinator")
  }

  @Test("a drain ends without a count of lost tasks if the member does not report one")
  func uncounted() throws {
    #expect(try follow([alive, left]) == (.left, 1, nil))
  }

  @Test("a drain continues if the node is declared dead but refutes that")
  func deaths() throws {
    #expect(try follow([alive, dead, dead, draining, left]) == (.left, 4, nil))
    #expect(try follow([alive] + Array(repeating: dead, count: 9)).end == .died)
  }

  @Test("a node that accepts tasks again counts as restarted, even if it was never seen draining")
  func restarts() throws {
    #expect(try follow([alive, alive, draining, alive]) == (.restarted, 3, nil))
    #expect(try follow(Array(repeating: alive, count: 60)).end == .restarted)
    #expect(try follow([alive] + Array(repeating: draining, count: 600)).end == nil)
  }
}
