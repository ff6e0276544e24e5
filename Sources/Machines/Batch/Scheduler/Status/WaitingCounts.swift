/// Counts a batch's waiting tasks by the reason why they wait.
package struct WaitingCounts: Sendable, Equatable {
  package private(set) var byName: [String: Int] = [:]
  /// The number of waiting tasks that have not been assigned a reason yet.
  private var rest: Int

  package init() { rest = 0 }

  init(of tasks: Int) { rest = tasks }

  /// Assigns a reason to up to `tasks` of the unassigned tasks. If reasons overlap, the one added first wins, so the
  /// sum never exceeds the number of waiting tasks.
  mutating func add(_ tasks: Int, _ reason: String) {
    let number = min(rest, max(0, tasks))
    guard number > 0 else { return }
    byName[reason, default: 0] += number
    rest -= number
  }

  mutating func addRest(_ reason: String) { add(rest, reason) }
}
