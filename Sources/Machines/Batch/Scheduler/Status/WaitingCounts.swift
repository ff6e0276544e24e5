/// Counts a batch's waiting tasks by the reason why they wait.
package struct WaitingCounts: Sendable, Equatable {
  package private(set) var byName: [String: Int] = [:]
  /// The number of waiting tasks that have not been assigned a reason yet.
  private var unassigned: Int

  package init() { unassigned = 0 }

  init(of tasks: Int) { unassigned = tasks }

  /// Assigns a reason to up to `tasks` of the unassigned tasks. If reasons overlap, the one added first wins, so the
  /// sum never exceeds the number of waiting tasks.
  mutating func add(_ tasks: Int, _ reason: String) {
    let count = min(unassigned, max(0, tasks))
    guard count > 0 else { return }
    byName[reason, default: 0] += count
    unassigned -= count
  }

  mutating func addRemaining(_ reason: String) { add(unassigned, reason) }
}
