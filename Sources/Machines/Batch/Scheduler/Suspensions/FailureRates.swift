import Clockwork

/// The recent outcomes of one task type on each node that may run it, to compare a node's streak of failures with its
/// peers.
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

    /// In `parts`. A long streak shows that the tasks have changed, so it outweighs the outcomes before it. The first
    /// failures do not count as all there are, because successes come later.
    var rate: Int {
      let least = SuspensionLimits.failuresToSuspend
      return streak.length >= least ? parts : failures.nonzeroBitCount * parts / max(count, least)
    }

    mutating func append(isFailure: Bool, _ streak: Streak) {
      failures = failures << 1 | (isFailure ? 1 : 0)
      count = min(count + 1, UInt64.bitWidth)
      self.streak = streak
    }
  }

  /// Rates are integers, so that their sum does not drift.
  private static let parts = 1 << 20

  private var histories: [NodeID: History] = [:]
  private var sumOfRates = 0

  var hasStreak: Bool { histories.values.contains { $0.streak.length > 0 } }

  func streak(of node: NodeID) -> Streak { histories[node]?.streak ?? Streak() }

  /// Each peer weighs the same, or a second broken node would outweigh all others with its quick failures.
  ///
  /// - Parameter busyPeers: how many peers run such tasks. The rate of one without outcomes is zero.
  func rate(ofPeersOf node: NodeID, busyPeers: Int) -> Double {
    let own = histories[node]
    let peers = max(1, busyPeers, histories.count - (own == nil ? 0 : 1))
    return Double(sumOfRates - (own?.rate ?? 0)) / Double(peers * Self.parts)
  }

  /// Whether the peers' failure rate cannot explain the node's streak.
  func blames(_ node: NodeID, busyPeers: Int) -> Bool {
    let length = streak(of: node).length
    guard length >= SuspensionLimits.failuresToSuspend else { return false }
    return Self.power(rate(ofPeersOf: node, busyPeers: busyPeers), length) < SuspensionLimits.chanceOfStreak
  }

  mutating func recordSuccess(on node: NodeID) { append(isFailure: false, Streak(), to: node) }

  mutating func endStreak(of node: NodeID) { if streak(of: node).length > 0 { recordSuccess(on: node) } }

  mutating func recordFailure(on node: NodeID, dispatchedAt: Instant, lasting duration: Duration) {
    let old = streak(of: node)
    let new = Streak(length: old.length + 1, since: min(old.since, dispatchedAt), longest: max(old.longest, duration))
    append(isFailure: true, new, to: node)
  }

  mutating func remove(_ node: NodeID) { sumOfRates -= histories.removeValue(forKey: node)?.rate ?? 0 }

  private mutating func append(isFailure: Bool, _ streak: Streak, to node: NodeID) {
    var history = histories[node] ?? History()
    sumOfRates -= history.rate
    history.append(isFailure: isFailure, streak)
    sumOfRates += history.rate
    histories[node] = history
  }

  private static func power(_ base: Double, _ exponent: Int) -> Double {
    guard exponent > 0 else { return 1 }
    return power(base * base, exponent / 2) * (exponent.isMultiple(of: 2) ? 1 : base)
  }
}
