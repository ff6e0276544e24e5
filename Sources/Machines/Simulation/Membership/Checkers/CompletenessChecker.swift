import Clockwork
import Swim

/// Checks the failure detector's completeness: every member notices a crash or leave within the time bound of the
/// timing profile. Observers that a fault has recently affected (`excusedUntil`) are exempt.
struct CompletenessChecker {
  private(set) var failures: [Finding] = []
  /// How many times an observer was checked for having detected a crash.
  private(set) var crashChecks = 0

  /// Returns the documented detection time: 10 s for the `local` profile, and 30 s for `lan`. Larger clusters get more
  /// time, because the suspicion timeout grows with the logarithm of the cluster size, and members are probed in random
  /// order.
  static func bound(_ profile: Swim.Configuration, members: Int, isLeave: Bool) -> Duration {
    if isLeave { return profile.probeInterval * 3 }
    // The profile is recognized by its suspicion multiplier. The remaining profile, `wan`, gets 150 s.
    let isLocal = profile.suspicionMultiplier == Swim.Configuration.local.suspicionMultiplier
    let isLAN = profile.suspicionMultiplier == Swim.Configuration.lan.suspicionMultiplier
    let smallClusterBound: Duration = isLocal ? .seconds(10) : isLAN ? .seconds(30) : .seconds(150)
    let digits = String(members).count
    // The factor is 1.5 for up to 99 members, 2 for up to 999, and so on.
    return members <= 20 ? smallClusterBound : smallClusterBound * (digits + 1) / 2
  }

  mutating func check(_ subject: VirtualNode, in nodes: [VirtualNode], at now: Instant, isLeave: Bool) {
    for node in nodes where node.condition == .running && node.excusedUntil < now && node.number != subject.number {
      if !isLeave { crashChecks += 1 }
      guard let member = node.machine.member(named: subject.name) else { continue }
      guard member.state == .alive || member.state == .suspect else { continue }
      let text = "\(subject.name) \(isLeave ? "left" : "crashed"), and \(node.name) still holds it \(member.state)"
      failures.append(Finding(checker: "completeness", text: text + " at \(now.inWholeMilliseconds) ms"))
    }
  }
}

extension Instant {
  var inWholeMilliseconds: Int64 { nanoseconds / 1_000_000 }
}
