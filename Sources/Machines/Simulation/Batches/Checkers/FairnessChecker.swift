import Clockwork

/// Checks that no coordinator starves: it must not wait long for node capacity, with none of its tasks starting, while
/// other coordinators' tasks keep starting. A `seat` is the index of a coordinator.
struct FairnessChecker {
  private struct Wait {
    let since: Instant
    /// The number of attempts that other coordinators have started during the wait.
    var others = 0
  }

  /// Longer than the slowest attempts, which may occupy all of a coordinator's slots, and longer than node backoffs.
  private static let maxWait = Duration.seconds(30)
  /// A wait is a violation only if other coordinators have started at least this many attempts during it.
  private static let minOtherStarts = 50

  private(set) var failures: [Finding] = []
  private var waits: [Int: Wait] = [:]

  mutating func observe(_ seat: Int, isWaiting: Bool, at now: Instant) {
    guard isWaiting else {
      waits[seat] = nil
      return
    }
    let wait = waits[seat] ?? Wait(since: now)
    waits[seat] = wait
    guard now - wait.since > Self.maxWait, wait.others >= Self.minOtherStarts, failures.count < 3 else { return }
    failures.append(
      Finding(
        checker: "fairness",
        text:
          "coordinator \(seat) has waited for room since \(wait.since.text), and \(wait.others) tasks of others "
          + "have begun by \(now.text)"))
  }

  /// Records that one of this coordinator's attempts has started, which ends its wait.
  mutating func began(_ seat: Int) {
    waits[seat] = nil
    for other in waits.keys { waits[other]?.others += 1 }
  }
}
