import Clockwork
import Swim

/// A rate limit on log lines about cluster membership changes, such as a member joining or dying. It counts the
/// suppressed lines, and `MembershipLog` logs the counts as a summary.
struct MemberLogRateLimit {
  enum Verdict: Equatable {
    case log
    /// The line is suppressed. `isFirst` is true for the first such line since the last summary; the caller must then
    /// schedule the next summary.
    case suppressed(isFirst: Bool)
  }

  private var windowStart = Instant.zero
  private var linesInWindow = 0
  private var suppressedCounts: [String: Int] = [:]

  /// Counts one log line about an event of `kind`, such as `joined`, and returns whether it may be logged.
  mutating func admit(_ kind: String, at now: Instant) -> Verdict {
    if now - windowStart >= GossipLimits.memberLogInterval {
      windowStart = now
      linesInWindow = 0
    }
    if linesInWindow < GossipLimits.maxMemberLinesPerSecond {
      linesInWindow += 1
      return .log
    }
    defer { suppressedCounts[kind, default: 0] += 1 }
    return .suppressed(isFirst: suppressedCounts.isEmpty)
  }

  /// Returns the number of suppressed lines by kind, and resets the counts.
  mutating func takeSuppressedCounts() -> [String: Int] {
    defer { suppressedCounts = [:] }
    return suppressedCounts
  }
}

extension MemberEvent {
  /// The label under which the rate limit counts this event, or nil if the event is not rate-limited. An event is
  /// rate-limited if it can flood the log: it is logged above debug level, and can occur for every member.
  var kind: String? {
    switch self {
    case .joined: "joined"
    case .suspected: "suspected"
    case .refuted: "refuted"
    case .died: "died"
    case .left: "left"
    case .nameConflict: "name_conflict"
    case .unreachableByDatagram: "udp_unreachable"
    case .updated, .reaped, .versionMismatch, .joinFailing, .joinSucceeded: nil
    }
  }
}
