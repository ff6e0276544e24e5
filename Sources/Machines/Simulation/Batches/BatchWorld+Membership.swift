import Clockwork
import Swim

/// Simulates cluster membership. Every node and coordinator runs the production gossip (SWIM) machine in a nested
/// `MembershipWorld`, which advances in step with this one. A coordinator receives membership events only from its own
/// machine.
///
/// `workers` are the nodes. A seat holds one coordinator across restarts, and `present` is the seat being simulated.
extension BatchWorld {
  /// The current coordinator's member number. Coordinators are numbered after the nodes.
  private var ownMember: Int { workers.count + present }
  private var members: Range<Int> { 0..<workers.count + seats.count }

  static func membership(of nodes: Int, coordinators: Int, seed: UInt64) -> MembershipWorld {
    var scenario = Scenario(name: "beside batches", profile: .lan, steps: [], end: .seconds(1_000_000))
    scenario.isChecked = false
    scenario.late = .allBut(0)
    var world = MembershipWorld(seed: seed, members: nodes + coordinators, scenario: scenario, fault: nil)
    world.listeners = nodes..<nodes + coordinators
    return world
  }

  /// The time of the next membership event. Nil once all batches have ended, when gossip is no longer simulated.
  var nextGossip: Instant? { endsWatched ? nil : membership.heap.nextTime }

  mutating func gossip() {
    membership.advance()
    now = membership.now
    hearNews()
  }

  private mutating func atMembership(_ act: (inout MembershipWorld) -> Void) {
    membership.now = now
    act(&membership)
    hearNews()
  }

  /// Delivers each pending membership event to the coordinator that observed it.
  private mutating func hearNews() {
    let seat = present
    defer { sit(seat) }
    while !membership.news.isEmpty {
      let news = membership.news
      membership.news = []
      for (listener, event) in news {
        sit(listener - workers.count)
        hear(event)
      }
    }
  }

  private mutating func hear(_ event: MemberEvent) {
    let (member, rumour): (Member, Rumour)
    switch event {
    case .joined(let subject), .refuted(let subject): (member, rumour) = (subject, .joined)
    case .suspected(let subject): (member, rumour) = (subject, .suspected)
    case .died(let subject, _): (member, rumour) = (subject, .died)
    case .left(let subject): (member, rumour) = (subject, .left)
    case .updated, .reaped, .nameConflict, .unreachableByDatagram, .versionMismatch, .joinFailing, .joinSucceeded:
      return
    }
    guard coordinator != nil, let node = VirtualNode.number(of: member.name), node < workers.count else { return }
    hear(rumour, of: node)
  }

  /// Sends a node the gossip that declares it suspect or dead, so that the node can refute it.
  mutating func challenge(_ node: Int, overStream: Bool) {
    guard !endsWatched else { return }
    let member = ownMember
    atMembership { $0.deliver(.challenge(VirtualNode.name(node), overStream: overStream), to: member) }
  }

  // MARK: Membership faults

  mutating func beginMembership(of node: Int) {
    atMembership {
      // Stop the old process first, because it may still be in the middle of leaving.
      $0.crash(node)
      $0.restart(node)
    }
  }

  mutating func endMembership(of node: Int) { atMembership { $0.crash(node) } }

  mutating func leaveMembership(of node: Int) { atMembership { $0.leave(node) } }

  mutating func beginOwnMembership() { beginMembership(of: ownMember) }

  mutating func endOwnMembership() { endMembership(of: ownMember) }

  /// Freezes the node's gossip for 2 to 4 seconds, which is long enough that other members may suspect it.
  mutating func pauseMembership(of node: Int) {
    atMembership { $0.pause(node) }
    heap.plan(.wakesUp(node), at: now + .seconds(2) + generator.jitter(upTo: .seconds(2)))
  }

  mutating func resumeMembership(of node: Int) { atMembership { $0.resume(node) } }

  /// Partitions a node from the coordinators, or from all members. In the latter case, indirect probes fail too.
  mutating func cut(_ node: Int, fromAll: Bool) {
    let others = fromAll ? members : workers.count..<members.upperBound
    atMembership { world in
      for other in others where other != node {
        world.cut(node, other)
        world.cut(other, node)
      }
    }
  }

  mutating func separateNodes() {
    for one in workers.indices {
      for other in workers.indices where other != one { membership.cut(one, other) }
    }
  }

  mutating func blockUDP(of node: Int) {
    for other in members where other != node {
      membership.mute(node, other, true)
      membership.mute(other, node, true)
    }
  }

  /// Heals the node's partition.
  mutating func mend(_ node: Int) {
    // Links to other nodes that are still partitioned stay down.
    let others = members.filter { $0 != node && ($0 >= workers.count || !workers[$0].isCut) }
    atMembership { world in
      for other in others {
        world.mend(node, other)
        world.mend(other, node)
      }
    }
  }
}
