import Clockwork
import Swim

/// The accuracy check fails a run if a running member is declared dead. After some faults, such as a long pause, that
/// is the correct outcome, so the member is "excused" from the check. This extension decides who is excused. Excuses
/// cover as few members and as little time as possible, because they disable checking.
///
/// A member is "helpless" while the network keeps it from reliably refuting a suspicion, and "afflicted" once any fault
/// has affected it.
extension MembershipWorld {
  /// The maximum duration of a suspicion, plus a margin for it to start and to be gossiped.
  var grace: Duration {
    let profile = scenario.profile
    // The suspicion timeout grows with the logarithm of the cluster size, once there are more than 10 members.
    let scale = nodes.count > 10 ? 2 : 1
    return profile.probeInterval * (profile.suspicionMultiplier * profile.suspicionMaxTimeoutMultiplier * scale + 5)
  }

  /// How long the sides of a healed partition may take to find each other again.
  var recovery: Duration { grace + .seconds(90) }

  /// Excuses a member for the given time, or indefinitely if `time` is nil.
  mutating func excuse(_ number: Int, for time: Duration?) {
    nodes[number].excusedUntil = time.map { now + $0 } ?? .distantFuture
    nodes[number].isAfflicted = true
  }

  /// Recomputes which members are helpless. Called after each scenario step. A partition excuses only deaths declared
  /// across it, not within one side. A single blocked link excuses no member as long as others can relay.
  mutating func reviewExcuses() {
    guard scenario.isChecked else { return }
    let running = nodes.indices.filter { nodes[$0].condition == .running }
    var helpless = Set(running.filter { isAlone($0, running) })
    for (one, other) in network.impairedLinks where !hasEnoughRelays(one, other, running) {
      helpless.formUnion([one, other])
    }
    for index in nodes.indices where nodes[index].isHelpless != helpless.contains(index) {
      nodes[index].isHelpless = helpless.contains(index)
      nodes[index].isAfflicted = true
      // A member that is no longer helpless stays excused until the suspicions against it have run their course.
      if !nodes[index].isHelpless { excuse(index, for: max(grace, nodes[index].excusedUntil - now)) }
    }
  }

  /// Whether gossip about `subject` can reach `observer`. It cannot cross a partition, or reach an observer that
  /// restarted at a new address while the subject still has the old one. (A production member refuses to start in that
  /// situation.)
  func receivesGossip(_ observer: Int, of subject: Int) -> Bool {
    guard network.sameSide(observer, subject) else { return false }
    // `moves` counts the observer's restarts at a new address.
    guard nodes[observer].moves > 0 else { return true }
    return nodes[subject].machine.member(named: nodes[observer].name)?.address == nodes[observer].address
  }

  /// Whether the network is lossy and the member can reach at most one other. In that case no member relays probes, and
  /// suspicions time out quickly.
  private func isAlone(_ number: Int, _ running: [Int]) -> Bool {
    network.loss > 0 && running.count { $0 != number && network.sameSide($0, number) } < 2
  }

  /// Whether other members can relay pings, suspicions and refutations between these two. This takes one relay on a
  /// lossless network, and three on a lossy one.
  private func hasEnoughRelays(_ one: Int, _ other: Int, _ running: [Int]) -> Bool {
    let helpers = running.count {
      $0 != one && $0 != other && network.isConnected(between: $0, one) && network.isConnected(between: $0, other)
    }
    return helpers >= (network.loss > 0 ? 3 : 1)
  }

  /// Ends the excuses early once the cluster has settled, because no old suspicion can then cause a false positive.
  /// Does nothing while a member is paused or has a backlog, because its unread messages may contain such suspicions.
  mutating func endExcuses() {
    guard !nodes.contains(where: { $0.condition == .paused || !$0.backlog.isEmpty }) else { return }
    guard nodes.contains(where: { $0.condition == .running && $0.excusedUntil > now }), !network.isPartitioned,
      isSettled()
    else { return }
    for index in nodes.indices where nodes[index].condition == .running {
      nodes[index].excusedUntil = min(nodes[index].excusedUntil, now)
    }
  }

  /// Whether all running members see each other as alive, with the current incarnation and address, and suspect no
  /// member. The member `absent` is ignored.
  func isSettled(without absent: Int? = nil) -> Bool {
    let others = nodes.filter { $0.number != absent }
    return others.filter { $0.condition == .running }.allSatisfy { observer in
      others.allSatisfy { $0.number == observer.number || sees(observer, $0) }
    }
  }

  private func sees(_ observer: VirtualNode, _ subject: VirtualNode) -> Bool {
    let seen = observer.machine.member(named: subject.name)
    let truth = subject.machine.me
    guard subject.condition == .running else { return seen?.state != .suspect }
    return seen?.state == .alive && seen?.incarnation == truth.incarnation && seen?.address == truth.address
  }
}
