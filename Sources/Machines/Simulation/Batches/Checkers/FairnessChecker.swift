import Clockwork

/// Checks that no coordinator starves: it must not wait long for node capacity, with none of its tasks starting, while
/// other coordinators' tasks keep starting. A `seat` is the index of a coordinator.
struct FairnessChecker {
  private struct Hunger {
    let since: Instant
    /// The number of attempts that other coordinators have started during the wait.
    var others = 0
  }

  /// Longer than the slowest attempts, which may occupy all of a coordinator's slots, and longer than node backoffs.
  private static let patience = Duration.seconds(30)
  /// A wait is a violation only if other coordinators have started at least this many attempts during it.
  private static let starts = 50

  private(set) var failures: [Finding] = []
  private var hungry: [Int: Hunger] = [:]

  mutating func look(_ seat: Int, isHungry: Bool, at now: Instant) {
    guard isHungry else {
      hungry[seat] = nil
      return
    }
    let hunger = hungry[seat] ?? Hunger(since: now)
    hungry[seat] = hunger
    guard now - hunger.since > Self.patience, hunger.others >= Self.starts, failures.count < 3 else { return }
    failures.append(
      Finding(
        checker: "fairness",
        text:
          "coordinator \(seat) has waited for room since \(hunger.since.text), and \(hunger.others) tasks of others "
          + "have begun by \(now.text)"))
  }

  mutating func began(_ seat: Int) {
    hungry[seat] = nil
    for other in hungry.keys { hungry[other]?.others += 1 }
  }
}
