import Clockwork

/// Detects members that restarted before any failure was detected. They never appear dead, so only the start time in
/// their metadata reveals the restart.
struct RestartDetector {
  /// The process start time in each member's metadata, in microseconds since 1970, by member name.
  private var startTimes: [String: Int64] = [:]
  /// When each live member's restart was detected.
  private var restarts: [String: Instant] = [:]
  /// The total number of restarts detected.
  private(set) var count = 0

  /// Records a change, and returns whether it reveals a restart.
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

  /// Returns when the member's latest restart was detected; nil if it has not restarted since it joined.
  func restartTime(of name: String) -> Instant? { restarts[name] }
}
