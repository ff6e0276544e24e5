import Clockwork

/// The suspicion timeout of one member: the time it has to refute before it is declared dead. Each independent
/// confirmation shortens the timeout (Lifeguard, section IV.B).
struct Suspicion: Sendable {
  /// The ID that distinguishes this suspicion's timer from those of earlier suspicions.
  let number: UInt64
  private let start: Instant
  private let shortest: Duration
  private let longest: Duration
  private let confirmationsWanted: Int
  /// The members that suspect the target. The first one raised the suspicion and does not count as a confirmation.
  private(set) var accusers: [String]

  /// Starts a suspicion raised by `accuser`.
  ///
  /// - Parameter members: the cluster size, including the local member, suspects, and dead members that are still in
  ///   the member table.
  init(number: UInt64, accuser: String, at start: Instant, members: Int, configuration: Swim.Configuration) {
    self.number = number
    self.start = start
    accusers = [accuser]
    let wanted = configuration.suspicionMultiplier - 2
    confirmationsWanted = members - 2 < wanted ? 0 : max(wanted, 0)
    let scale = max(1, Logarithm.decimal(Double(max(1, members))))
    // The epsilon keeps floating-point error from rounding the logarithm of a power of ten down.
    let thousandths = Int((scale * 1000 + 1e-9).rounded(.down))
    shortest = configuration.probeInterval * (configuration.suspicionMultiplier * thousandths) / 1000
    let stretches = configuration.lifeguard.contains(.suspicion)
    longest = stretches ? shortest * configuration.suspicionMaxTimeoutMultiplier : shortest
  }

  /// Records a confirmation. Returns true if `accuser` is new and more confirmations were needed; only then should the
  /// suspect message be gossiped again.
  mutating func confirm(by accuser: String) -> Bool {
    guard accusers.count - 1 < confirmationsWanted, !accusers.contains(accuser) else { return false }
    accusers.append(accuser)
    return true
  }

  var deadline: Instant { start + total }

  private var total: Duration {
    guard confirmationsWanted > 0 else { return shortest }
    let share = Logarithm.natural(Double(accusers.count)) / Logarithm.natural(Double(confirmationsWanted + 1))
    let milliseconds = longest.inMilliseconds - (longest - shortest).inMilliseconds * share
    return max(.milliseconds(Int64(milliseconds.rounded(.down))), shortest)
  }
}
