import Clockwork

/// The suspicion timeout of a cluster member that failed a probe: the time that the member has to refute (announce that
/// it is alive) before `Swim` declares it dead. An accuser is a member that suspects it. A suspect message from a
/// further accuser is a confirmation, and shortens the timeout (Lifeguard, section IV.B).
struct Suspicion: Sendable {
  /// The ID that distinguishes this suspicion's timer from those of earlier suspicions.
  let id: UInt64
  private let start: Instant
  private let minTimeout: Duration
  private let maxTimeout: Duration
  /// The number of confirmations at which the timeout reaches `minTimeout`.
  private let expectedConfirmations: Int
  /// The names of the members that suspect this member. The first one raised the suspicion, and each later one is a
  /// confirmation.
  private(set) var accusers: [String]

  /// Starts a suspicion raised by `accuser`.
  ///
  /// - Parameter clusterSize: the cluster size, including the local member, suspects, and dead members that are still
  ///   in the member table.
  init(id: UInt64, accuser: String, at start: Instant, clusterSize: Int, configuration: Swim.Configuration) {
    self.id = id
    self.start = start
    accusers = [accuser]
    // These are memberlist's formulas. Only members other than the suspect and the first accuser can confirm. If there
    // are fewer than `expected` of those, no confirmations are expected at all. The minimum timeout is probeInterval ×
    // suspicionMultiplier × max(1, log10(clusterSize)), with the last factor rounded down to thousandths.
    let expected = configuration.suspicionMultiplier - 2
    expectedConfirmations = clusterSize - 2 < expected ? 0 : max(expected, 0)
    let scale = max(1, Logarithm.base10(Double(max(1, clusterSize))))
    // Floating-point error can make log10(1000) come out as 2.999…, which would round down. The epsilon prevents that.
    let thousandths = Int((scale * 1000 + 1e-9).rounded(.down))
    minTimeout = configuration.probeInterval * (configuration.suspicionMultiplier * thousandths) / 1000
    let isDynamic = configuration.lifeguard.contains(.suspicion)
    maxTimeout = isDynamic ? minTimeout * configuration.suspicionMaxTimeoutMultiplier : minTimeout
  }

  /// Records a confirmation if `accuser` is new and `expectedConfirmations` has not been reached. Returns whether it
  /// was recorded; only then should the caller gossip the suspect message again.
  mutating func confirm(by accuser: String) -> Bool {
    guard accusers.count - 1 < expectedConfirmations, !accusers.contains(accuser) else { return false }
    accusers.append(accuser)
    return true
  }

  var deadline: Instant { start + timeout }

  /// The current timeout, which falls from `maxTimeout` to `minTimeout` with the logarithm of the confirmation count.
  private var timeout: Duration {
    guard expectedConfirmations > 0 else { return minTimeout }
    let fraction = Logarithm.natural(Double(accusers.count)) / Logarithm.natural(Double(expectedConfirmations + 1))
    let milliseconds = maxTimeout.inMilliseconds - (maxTimeout - minTimeout).inMilliseconds * fraction
    return max(.milliseconds(Int64(milliseconds.rounded(.down))), minTimeout)
  }
}
