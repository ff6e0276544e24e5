import Clockwork

/// The recent outcomes of one task type on each node, to compare a node's streak of failures with its peers.
struct FailureRates: Sendable {
  /// A node's failures since its last success.
  struct Streak: Sendable {
    fileprivate(set) var length = 0
    /// When the earliest of them was dispatched.
    fileprivate(set) var since = Instant.distantFuture
    fileprivate(set) var longest = Duration.zero
  }

  private struct History: Sendable {
    /// One bit for each of the latest outcomes.
    private var failures: UInt64 = 0
    private var count = 0
    private(set) var streak = Streak()

    /// A long streak shows that the tasks have changed, so it replaces the outcomes before it.
    var tally: (failures: Int, outcomes: Int) {
      guard streak.length >= SuspensionLimits.failuresToSuspend else { return (failures.nonzeroBitCount, count) }
      return (min(streak.length, count), min(streak.length, count))
    }

    mutating func append(isFailure: Bool, _ streak: Streak) {
      failures = failures << 1 | (isFailure ? 1 : 0)
      (count, self.streak) = (min(count + 1, UInt64.bitWidth), streak)
    }
  }

  private var histories: [NodeID: History] = [:]
  /// The sums of the tallies.
  private var failures = 0
  private var outcomes = 0

  var isEmpty: Bool { histories.isEmpty }

  func streak(of node: NodeID) -> Streak { histories[node]?.streak ?? Streak() }

  /// Zero without outcomes, because failures come sooner than successes.
  func rate(ofPeersOf node: NodeID) -> Double {
    let own = histories[node]?.tally ?? (failures: 0, outcomes: 0)
    return Double(failures - own.failures) / Double(max(1, outcomes - own.outcomes))
  }

  /// Whether the peers' failure rate cannot explain the node's streak.
  func blames(_ node: NodeID) -> Bool {
    let length = streak(of: node).length
    guard length >= SuspensionLimits.failuresToSuspend else { return false }
    return Self.power(rate(ofPeersOf: node), length) < SuspensionLimits.chanceOfStreak
  }

  mutating func recordSuccess(on node: NodeID) { update(node) { $0.append(isFailure: false, Streak()) } }

  mutating func recordFailure(on node: NodeID, dispatchedAt: Instant, lasting duration: Duration) {
    let old = streak(of: node)
    let new = Streak(length: old.length + 1, since: min(old.since, dispatchedAt), longest: max(old.longest, duration))
    update(node) { $0.append(isFailure: true, new) }
  }

  mutating func remove(_ node: NodeID) {
    update(node) { $0 = History() }
    histories[node] = nil
  }

  private mutating func update(_ node: NodeID, _ change: (inout History) -> Void) {
    var history = histories[node] ?? History()
    let before = history.tally
    change(&history)
    histories[node] = history
    failures += history.tally.failures - before.failures
    outcomes += history.tally.outcomes - before.outcomes
  }

  private static func power(_ base: Double, _ exponent: Int) -> Double {
    guard exponent > 0 else { return 1 }
    return power(base * base, exponent / 2) * (exponent.isMultiple(of: 2) ? 1 : base)
  }
}
