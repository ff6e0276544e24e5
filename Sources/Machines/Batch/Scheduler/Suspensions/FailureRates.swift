import Clockwork

/// Tracks the recent outcomes of one task type on each node that can run it. The scheduler uses them to decide whether
/// a node's consecutive failures are unusual compared with the other nodes (its peers).
struct FailureRates: Sendable {
  /// A node's failures since its last success.
  struct Streak: Sendable {
    fileprivate(set) var length = 0
    /// When the earliest failed attempt of the streak was dispatched.
    fileprivate(set) var since = Instant.distantFuture
    /// The duration of the longest failed attempt.
    fileprivate(set) var longest = Duration.zero
    /// The first tasks of the streak. Their retries do not extend it, or one bad task would suspend its node.
    fileprivate var firstTasks: [TypedAttempt.TaskIdentity] = []
  }

  private struct History: Sendable {
    /// One bit for each of the last 64 outcomes, set for a failure.
    private var failures: UInt64 = 0
    private var count = 0
    private(set) var streak = Streak()

    /// The failure rate in fixed point, where `rateScale` means 100%. A long streak counts as 100% regardless of
    /// earlier outcomes, because it shows that the tasks have changed. With only a few outcomes, the missing ones count
    /// as successes, because successes take longer to arrive than failures.
    var rate: Int {
      let minSamples = SuspensionLimits.failuresToSuspend
      return streak.length >= minSamples ? rateScale : failures.nonzeroBitCount * rateScale / max(count, minSamples)
    }

    mutating func append(isFailure: Bool, _ streak: Streak) {
      failures = failures << 1 | (isFailure ? 1 : 0)
      count = min(count + 1, UInt64.bitWidth)
      self.streak = streak
    }
  }

  /// The fixed-point value of a 100% rate. Rates are integers so that their running sum does not drift.
  private static let rateScale = 1 << 20

  private var histories: [NodeID: History] = [:]
  private var sumOfRates = 0

  var hasStreak: Bool { histories.values.contains { $0.streak.length > 0 } }

  func streak(of node: NodeID) -> Streak { histories[node]?.streak ?? Streak() }

  /// The mean failure rate of the node's peers. All peers have equal weight, because otherwise a second broken node
  /// would dominate the mean with its many quick failures.
  ///
  /// - Parameter busyPeers: the number of peers that are running such tasks. A peer without outcomes has a rate of
  ///   zero.
  func rate(ofPeersOf node: NodeID, busyPeers: Int) -> Double {
    let own = histories[node]
    let peers = max(1, busyPeers, histories.count - (own == nil ? 0 : 1))
    return Double(sumOfRates - (own?.rate ?? 0)) / Double(peers * Self.rateScale)
  }

  /// Whether the peers' failure rate cannot explain the node's streak.
  func isOutlier(_ node: NodeID, busyPeers: Int) -> Bool {
    let length = streak(of: node).length
    guard length >= SuspensionLimits.failuresToSuspend else { return false }
    // The probability of `length` consecutive failures on a node that fails as often as its peers.
    return Self.power(rate(ofPeersOf: node, busyPeers: busyPeers), length) < SuspensionLimits.streakProbabilityThreshold
  }

  mutating func recordSuccess(on node: NodeID) { append(isFailure: false, Streak(), to: node) }

  mutating func endStreak(of node: NodeID) { if streak(of: node).length > 0 { recordSuccess(on: node) } }

  mutating func recordFailure(_ attempt: TypedAttempt, dispatchedAt: Instant) {
    var streak = streak(of: attempt.node)
    if streak.length < SuspensionLimits.failuresToSuspend {
      guard !streak.firstTasks.contains(attempt.task) else { return }
      streak.firstTasks.append(attempt.task)
    }
    streak.length += 1
    streak.since = min(streak.since, dispatchedAt)
    streak.longest = max(streak.longest, attempt.duration)
    append(isFailure: true, streak, to: attempt.node)
  }

  mutating func remove(_ node: NodeID) { sumOfRates -= histories.removeValue(forKey: node)?.rate ?? 0 }

  private mutating func append(isFailure: Bool, _ streak: Streak, to node: NodeID) {
    var history = histories[node] ?? History()
    sumOfRates -= history.rate
    history.append(isFailure: isFailure, streak)
    sumOfRates += history.rate
    histories[node] = history
  }

  /// Exponentiation by squaring.
  private static func power(_ base: Double, _ exponent: Int) -> Double {
    guard exponent > 0 else { return 1 }
    return power(base * base, exponent / 2) * (exponent.isMultiple(of: 2) ? 1 : base)
  }
}
