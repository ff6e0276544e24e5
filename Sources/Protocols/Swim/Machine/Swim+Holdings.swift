extension Swim {
  /// The sizes of the state machine's collections, for checking its memory use. All are bounded, most by the number of
  /// members.
  package struct Holdings: Sendable, Equatable {
    package var members = 0
    package var departed = 0
    package var broadcasts = 0
    package var timers = 0
    package var relays = 0
    package var exchanges = 0

    package init() {}
  }

  package var holdings: Holdings {
    var held = Holdings()
    held.members = table.count
    held.departed = departed.count
    held.broadcasts = queue.count
    held.timers = timers.count
    held.relays = relays.count
    held.exchanges = exchanges.count
    return held
  }

  /// The total number of broadcasts ever queued. Each is sent at most `transmitLimit` times.
  package var newsEver: Int { Int(queue.lastNumber) }

  /// Preloads the member table without emitting events or broadcasts, so that a simulation of thousands of members can
  /// skip the join phase. Must be called before `.start`.
  package mutating func assume(_ members: [Member]) {
    precondition(phase == .idle, "members can be assumed before the start only")
    for member in members where member.name != me.name { _ = table.insert(member, using: &generator) }
  }
}
