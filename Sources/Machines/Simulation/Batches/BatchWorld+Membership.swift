import Clockwork
import Swim

/// Simulates cluster membership. Every node and coordinator runs the production gossip (SWIM) machine in a nested
/// `MembershipWorld`, which advances in step with this one. A coordinator receives membership events only from its own
/// machine.
///
/// A seat holds one coordinator across restarts, and `currentSeat` is the seat being simulated.
extension BatchWorld {
  /// The current coordinator's member number. Coordinators are numbered after the nodes.
  private var ownMember: Int { nodes.count + currentSeat }
  private var members: Range<Int> { 0..<nodes.count + seats.count }

  /// Creates the gossip simulation. It has no steps or checks of its own, and delivers only the coordinators' events.
  static func membership(of nodeCount: Int, coordinators: Int, seed: UInt64) -> MembershipWorld {
    var scenario = Scenario(name: "beside batches", profile: .lan, steps: [], end: .seconds(1_000_000))
    scenario.isChecked = false
    // No member starts by itself, because the batch simulation starts each one.
    scenario.late = .allBut(0)
    var world = MembershipWorld(seed: seed, members: nodeCount + coordinators, scenario: scenario, fault: nil)
    world.listeners = nodeCount..<nodeCount + coordinators
    return world
  }

  /// The time of the next membership event. Nil once all batches have ended, when gossip is no longer simulated.
  var nextGossip: Instant? { haveBatchesEnded ? nil : membership.heap.nextTime }

  mutating func gossip() {
    membership.advance()
    now = membership.now
    deliverMemberEvents()
  }

  private mutating func withMembership(_ body: (inout MembershipWorld) -> Void) {
    membership.now = now
    body(&membership)
    deliverMemberEvents()
  }

  /// Delivers each pending membership event to the coordinator that observed it.
  private mutating func deliverMemberEvents() {
    let seat = currentSeat
    defer { selectSeat(seat) }
    while !membership.listenerEvents.isEmpty {
      let events = membership.listenerEvents
      membership.listenerEvents = []
      for (listener, event) in events {
        selectSeat(listener - nodes.count)
        handleMemberEvent(event)
      }
    }
  }

  private mutating func handleMemberEvent(_ event: MemberEvent) {
    let (member, change): (Member, MembershipChange)
    switch event {
    case .joined(let subject), .refuted(let subject):
      member = subject
      change = .joined
    case .suspected(let subject):
      member = subject
      change = .suspected
    case .died(let subject, _):
      member = subject
      change = .died
    case .left(let subject):
      member = subject
      change = .left
    case .updated, .reaped, .nameConflict, .unreachableByDatagram, .versionMismatch, .joinFailing, .joinSucceeded:
      return
    }
    guard coordinator != nil, let node = VirtualNode.number(of: member.name), node < nodes.count else { return }
    handleMembershipChange(change, of: node)
  }

  /// Sends a node the gossip that declares it suspect or dead, so that the node can refute it. The message goes by UDP,
  /// and also over TCP if `overStream` is true.
  mutating func challenge(_ node: Int, overStream: Bool) {
    guard !haveBatchesEnded else { return }
    let member = ownMember
    withMembership { $0.deliver(.challenge(VirtualNode.name(node), overStream: overStream), to: member) }
  }

  // MARK: Membership faults

  mutating func beginMembership(of node: Int) {
    withMembership {
      // Stop the old process first, because it may still be in the middle of leaving.
      $0.crash(node)
      $0.restart(node)
    }
  }

  mutating func endMembership(of node: Int) { withMembership { $0.crash(node) } }

  mutating func leaveMembership(of node: Int) { withMembership { $0.leave(node) } }

  mutating func beginOwnMembership() { beginMembership(of: ownMember) }

  mutating func endOwnMembership() { endMembership(of: ownMember) }

  /// Freezes the node's gossip for 2 to 4 seconds, which is long enough that other members may suspect it.
  mutating func pauseMembership(of node: Int) {
    withMembership { $0.pause(node) }
    eventQueue.plan(.gossipResumes(node), at: now + .seconds(2) + generator.jitter(upTo: .seconds(2)))
  }

  mutating func resumeMembership(of node: Int) { withMembership { $0.resume(node) } }

  /// Partitions a node from the coordinators, or from all members. In the latter case, indirect probes fail too.
  mutating func cut(_ node: Int, fromAll: Bool) {
    let others = fromAll ? members : nodes.count..<members.upperBound
    withMembership { world in
      for other in others where other != node {
        world.cut(node, other)
        world.cut(other, node)
      }
    }
  }

  /// Cuts all links between nodes, so that they reach only the coordinators.
  mutating func separateNodes() {
    for one in nodes.indices {
      for other in nodes.indices where other != one { membership.cut(one, other) }
    }
  }

  mutating func blockUDP(of node: Int) {
    for other in members where other != node {
      membership.mute(node, other, true)
      membership.mute(other, node, true)
    }
  }

  /// Heals the node's partition.
  mutating func reconnect(_ node: Int) {
    // Links to other nodes that are still partitioned stay down.
    let others = members.filter { $0 != node && ($0 >= nodes.count || !nodes[$0].isPartitioned) }
    withMembership { world in
      for other in others {
        world.restoreLink(node, other)
        world.restoreLink(other, node)
      }
    }
  }
}
