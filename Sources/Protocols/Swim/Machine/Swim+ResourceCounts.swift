extension Swim {
  /// The sizes of the membership state machine's collections, with which simulations and tests check its memory use.
  /// All are bounded, most by the number of members.
  package struct ResourceCounts: Sendable, Equatable {
    package var members = 0
    /// The number of records of dead or left members that were removed from the member table.
    package var tombstones = 0
    /// The number of messages that are queued for gossip.
    package var broadcasts = 0
    package var timers = 0
    /// The number of pings that were sent for other members' indirect probes and still await an ack.
    package var relays = 0
    /// The number of pending requests on outgoing TCP streams.
    package var exchanges = 0

    package init() {}
  }

  package var resourceCounts: ResourceCounts {
    var counts = ResourceCounts()
    counts.members = table.count
    counts.tombstones = tombstones.count
    counts.broadcasts = broadcastQueue.count
    counts.timers = timers.count
    counts.relays = relays.count
    counts.exchanges = exchanges.count
    return counts
  }

  /// The total number of broadcasts ever queued. Each is sent at most `Swim.transmitLimit` times.
  package var totalBroadcasts: Int { Int(broadcastQueue.lastID) }

  /// Fills the member table without emitting events or broadcasts, so that a simulation of thousands of members can
  /// skip the join phase. Must be called before `Input.start`.
  package mutating func preload(_ members: [Member]) {
    precondition(phase == .idle, "members can be assumed before the start only")
    for member in members where member.name != me.name { _ = table.insert(member, using: &generator) }
  }
}
