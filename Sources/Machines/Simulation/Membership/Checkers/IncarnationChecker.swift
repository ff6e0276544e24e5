import Clockwork
import Swim

/// Checks that the incarnation number (SWIM's per-member version) that one member sees for another never decreases. It
/// may start over only if the member was gone long enough to be forgotten, or if a member at another address may
/// reclaim its name.
struct IncarnationChecker {
  private struct Key: Hashable {
    let observer: Int
    /// Distinguishes the observer's processes across restarts.
    let life: Int
    let subject: String
  }

  private let profile: Swim.Configuration
  private var last: [Key: Member] = [:]
  private(set) var failures: [Finding] = []

  init(_ profile: Swim.Configuration) { self.profile = profile }

  mutating func saw(_ member: Member, by observer: VirtualNode) {
    let key = Key(observer: observer.number, life: observer.life, subject: member.name)
    if let last = last[key], member.incarnation < last.incarnation, !mayBeginAgain(last, as: member) {
      let text = "\(observer.name) saw \(member.name) go from incarnation \(last.incarnation) to \(member.incarnation)"
      failures.append(Finding(checker: "incarnations", text: text))
    }
    last[key] = member
  }

  /// Whether the incarnation may start over. `since` is when a member entered its state, and a dead or departed member
  /// may be forgotten after `gossipToTheDeadTime`.
  private func mayBeginAgain(_ last: Member, as member: Member) -> Bool {
    let elapsed = member.since - last.since
    switch last.state {
    case .alive, .suspect: return false
    // The name of a member that left is free at once for another address. That of a dead member is free only after
    // `deadNodeReclaimTime`.
    case .left: return member.address != last.address || elapsed >= profile.gossipToTheDeadTime
    case .dead:
      return elapsed >= profile.gossipToTheDeadTime
        || member.address != last.address && elapsed > profile.deadNodeReclaimTime
    }
  }
}
