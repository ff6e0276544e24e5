import Clockwork

/// The table of all known members except the local one, stored in probe order and indexed by name.
///
/// Members are probed round-robin, and the order is shuffled after each round. Each member is thus probed once per
/// round, which bounds the time to detect its failure (SWIM, section 4.3).
struct MemberTable: Sendable {
  struct Entry: Sendable {
    var member: Member
    /// The fields that few members need at any one time. Storing them out of line halves the size of a table of 10,000
    /// members.
    private var exceptional: Boxed?

    init(member: Member) { self.member = member }

    var suspicion: Suspicion? {
      get { exception.suspicion }
      set { exception.suspicion = newValue }
    }

    /// The last time that a name conflict was reported for this member. `datagramLossTold` is the same for UDP loss.
    var conflictTold: Instant? {
      get { exception.conflictTold }
      set { exception.conflictTold = newValue }
    }

    var datagramLossTold: Instant? {
      get { exception.datagramLossTold }
      set { exception.datagramLossTold = newValue }
    }

    private var exception: Exception {
      get { if case .exception(let exception)? = exceptional { exception } else { Exception() } }
      set { exceptional = newValue.isNone ? nil : .exception(newValue) }
    }
  }

  /// The rarely set fields of an `Entry`.
  private struct Exception: Sendable {
    var suspicion: Suspicion?
    var conflictTold: Instant?
    var datagramLossTold: Instant?

    var isNone: Bool { suspicion == nil && conflictTold == nil && datagramLossTold == nil }
  }

  /// A heap box with value semantics.
  private indirect enum Boxed: Sendable {
    case exception(Exception)
  }

  private(set) var entries: [Entry] = []
  private var places: [String: Int] = [:]
  private var probePlace = 0
  private var counts = [0, 0, 0, 0]

  var count: Int { entries.count }

  func count(_ state: MemberState) -> Int { counts[Int(state.rawValue)] }

  func place(of name: String) -> Int? { places[name] }

  /// Accesses the entry at an index. Change a member's state only with `setState`, which maintains the per-state
  /// counts.
  subscript(place: Int) -> Entry {
    get { entries[place] }
    _modify { yield &entries[place] }
  }

  mutating func setState(_ state: MemberState, at place: Int, since now: Instant) {
    counts[Int(entries[place].member.state.rawValue)] -= 1
    counts[Int(state.rawValue)] += 1
    entries[place].member.state = state
    entries[place].member.since = now
  }

  /// Inserts a new member at a random position in the probe order, and returns its index.
  mutating func insert(_ member: Member, using generator: inout SplitMix64) -> Int {
    precondition(places[member.name] == nil, "\(member.name) is in the table already")
    let place = Int.random(in: 0...entries.count, using: &generator)
    entries.append(Entry(member: member))
    entries.swapAt(place, entries.count - 1)
    places[entries[entries.count - 1].member.name] = entries.count - 1
    places[member.name] = place
    counts[Int(member.state.rawValue)] += 1
    return place
  }

  /// Returns the next alive or suspect member in probe order, or nil if there is none.
  ///
  /// At the end of a round, removes the members for which `isOver` returns true, passes each to `remove`, and shuffles
  /// the rest.
  mutating func nextToProbe(
    using generator: inout SplitMix64, isOver: (Member) -> Bool, remove: (Member) -> Void
  ) -> Member? {
    var looked = 0
    while looked <= entries.count, !entries.isEmpty {
      if probePlace >= entries.count {
        startRound(using: &generator, isOver: isOver, remove: remove)
        continue
      }
      let member = entries[probePlace].member
      probePlace += 1
      looked += 1
      if member.state == .alive || member.state == .suspect { return member }
    }
    return nil
  }

  private mutating func startRound(
    using generator: inout SplitMix64, isOver: (Member) -> Bool, remove: (Member) -> Void
  ) {
    probePlace = 0
    entries.removeAll { entry in
      guard isOver(entry.member) else { return false }
      counts[Int(entry.member.state.rawValue)] -= 1
      places[entry.member.name] = nil
      remove(entry.member)
      return true
    }
    entries.shuffle(using: &generator)
    for (place, entry) in entries.enumerated() { places[entry.member.name] = place }
  }

  /// Returns up to `count` distinct random members that satisfy `accepts`. A large table is sampled at random, and
  /// scanned in full only if too many samples are rejected.
  func pick(_ count: Int, using generator: inout SplitMix64, where accepts: (Member) -> Bool) -> [Member] {
    var chosen: [Int] = []
    if entries.count > 8 * count {
      for _ in 0..<6 * count where chosen.count < count {
        let place = Int.random(in: 0..<entries.count, using: &generator)
        if !chosen.contains(place), accepts(entries[place].member) { chosen.append(place) }
      }
    }
    if chosen.count < count { chosen = pickFromAll(count, using: &generator, where: accepts) }
    return chosen.map { entries[$0].member }
  }

  /// Selects indices by reservoir sampling (Vitter, 1985). The result is shuffled, because the reservoir keeps its
  /// initial elements in table order.
  private func pickFromAll(
    _ count: Int, using generator: inout SplitMix64, where accepts: (Member) -> Bool
  ) -> [Int] {
    var chosen: [Int] = []
    var seen = 0
    for place in entries.indices where accepts(entries[place].member) {
      seen += 1
      if chosen.count < count {
        chosen.append(place)
      } else {
        let slot = Int.random(in: 0..<seen, using: &generator)
        if slot < count { chosen[slot] = place }
      }
    }
    chosen.shuffle(using: &generator)
    return chosen
  }
}
