import Clockwork

/// Detects cluster members that restarted too quickly for gossip to declare them dead. Such a member never leaves and
/// rejoins, so only the new start time in its gossiped metadata reveals the restart. `Membership` uses the detector to
/// log and count restarts.
struct RestartDetector {
  /// The process start time in each member's metadata, in microseconds since 1970, by member name.
  private var startTimes: [String: Int64] = [:]
  /// When each live member's restart was detected.
  private var restarts: [String: Instant] = [:]
  /// The total number of restarts detected.
  private(set) var count = 0

  /// Records a change of the named member, and returns whether the change reveals a restart.
  ///
  /// - Parameter started: the process start time in the member's current metadata.
  mutating func record(_ change: MemberChange, _ name: String, started: Int64?, at now: Instant) -> Bool {
    switch change {
    case .joined:
      startTimes[name] = started
      restarts[name] = nil
    case .updated:
      guard let started, let previous = startTimes.updateValue(started, forKey: name), previous != started else {
        return false
      }
      restarts[name] = now
      count += 1
      return true
    case .died, .left: restarts[name] = nil
    case .forgotten:
      startTimes[name] = nil
      restarts[name] = nil
    case .suspected, .refuted: break
    }
    return false
  }

  /// Returns when the member's latest restart was detected. Returns nil if the member has not restarted since it
  /// joined, or is dead or has left.
  func restartTime(of name: String) -> Instant? { restarts[name] }
}
