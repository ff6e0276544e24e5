/// A batch's waiting tasks by what holds them back.
package struct WaitingCounts: Sendable, Equatable {
  package private(set) var byName: [String: Int] = [:]
  /// Tasks without a reason so far.
  private var rest: Int

  package init() { rest = 0 }

  init(of tasks: Int) { rest = tasks }

  /// Where reasons overlap, the first one counts, so the sum never exceeds the waiting tasks.
  mutating func add(_ tasks: Int, _ reason: String) {
    let number = min(rest, max(0, tasks))
    guard number > 0 else { return }
    byName[reason, default: 0] += number
    rest -= number
  }

  mutating func addRest(_ reason: String) { add(rest, reason) }
}
