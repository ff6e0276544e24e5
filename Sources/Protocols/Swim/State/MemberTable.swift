import Clockwork

/// The `Swim` state machine's table of all known cluster members except the local one, stored in probe order and
/// indexed by name. To probe a member is to ping it in order to detect its failure.
///
/// Members are probed round-robin, and the order is shuffled after each round, that is, each pass over the table. Each
/// alive or suspect member is thus probed once per round, which bounds the time to detect its failure (SWIM, section
/// 4.3).
struct MemberTable: Sendable {
  struct Entry: Sendable {
    var member: Member
    /// The fields that few members need at any one time, or nil if none of them is set. Storing them in a separate heap
    /// allocation halves the size of a table of 10,000 members.
    private var box: Boxed?

    init(member: Member) { self.member = member }

    // The timeout after which this member is declared dead, or nil if it is not suspect.
    var suspicion: Suspicion? {
      get { rareFields.suspicion }
      set { rareFields.suspicion = newValue }
    }

    /// The last time that a name conflict (a process at another address using this member's name) was reported.
    var conflictReportedAt: Instant? {
      get { rareFields.conflictReportedAt }
      set { rareFields.conflictReportedAt = newValue }
    }

    /// The last time that this member was reported to be reachable over TCP but not over UDP.
    var datagramLossReportedAt: Instant? {
      get { rareFields.datagramLossReportedAt }
      set { rareFields.datagramLossReportedAt = newValue }
    }

    private var rareFields: RareFields {
      get { if case .rareFields(let rareFields)? = box { rareFields } else { RareFields() } }
      set { box = newValue.isEmpty ? nil : .rareFields(newValue) }
    }
  }

  /// The rarely set fields of an `Entry`.
  private struct RareFields: Sendable {
    var suspicion: Suspicion?
    var conflictReportedAt: Instant?
    var datagramLossReportedAt: Instant?

    var isEmpty: Bool { suspicion == nil && conflictReportedAt == nil && datagramLossReportedAt == nil }
  }

  /// A heap box with value semantics.
  private indirect enum Boxed: Sendable {
    case rareFields(RareFields)
  }

  private(set) var entries: [Entry] = []
  private var indexByName: [String: Int] = [:]
  /// The index in `entries` of the next member to probe.
  private var probeIndex = 0
  /// The number of members in each state, indexed by the raw value of `MemberState`.
  private var countsByState = [0, 0, 0, 0]

  var count: Int { entries.count }

  func count(_ state: MemberState) -> Int { countsByState[Int(state.rawValue)] }

  func index(of name: String) -> Int? { indexByName[name] }

  /// Accesses the entry at an index. Change a member's state only with `setState`, which maintains the per-state
  /// counts.
  subscript(index: Int) -> Entry {
    get { entries[index] }
    _modify { yield &entries[index] }
  }

  mutating func setState(_ state: MemberState, at index: Int, since now: Instant) {
    countsByState[Int(entries[index].member.state.rawValue)] -= 1
    countsByState[Int(state.rawValue)] += 1
    entries[index].member.state = state
    entries[index].member.since = now
  }

  /// Inserts a new member at a random position in the probe order, and returns its index.
  mutating func insert(_ member: Member, using generator: inout SplitMix64) -> Int {
    precondition(indexByName[member.name] == nil, "\(member.name) is in the table already")
    let index = Int.random(in: 0...entries.count, using: &generator)
    entries.append(Entry(member: member))
    entries.swapAt(index, entries.count - 1)
    indexByName[entries[entries.count - 1].member.name] = entries.count - 1
    indexByName[member.name] = index
    countsByState[Int(member.state.rawValue)] += 1
    return index
  }

  /// Returns the next alive or suspect member in probe order, or nil if there is none.
  ///
  /// At the end of a round, removes the members for which `isExpired` returns true, passes each to `onRemove`, and
  /// shuffles the rest.
  mutating func nextToProbe(
    using generator: inout SplitMix64, isExpired: (Member) -> Bool, onRemove: (Member) -> Void
  ) -> Member? {
    var visited = 0
    while visited <= entries.count, !entries.isEmpty {
      if probeIndex >= entries.count {
        startRound(using: &generator, isExpired: isExpired, onRemove: onRemove)
        continue
      }
      let member = entries[probeIndex].member
      probeIndex += 1
      visited += 1
      if member.state == .alive || member.state == .suspect { return member }
    }
    return nil
  }

  private mutating func startRound(
    using generator: inout SplitMix64, isExpired: (Member) -> Bool, onRemove: (Member) -> Void
  ) {
    probeIndex = 0
    entries.removeAll { entry in
      guard isExpired(entry.member) else { return false }
      countsByState[Int(entry.member.state.rawValue)] -= 1
      indexByName[entry.member.name] = nil
      onRemove(entry.member)
      return true
    }
    entries.shuffle(using: &generator)
    for (index, entry) in entries.enumerated() { indexByName[entry.member.name] = index }
  }

  /// Returns up to `count` distinct random members that satisfy `isEligible`.
  ///
  /// If the table is much larger than `count`, a few random indices per wanted member are tried first. The whole table
  /// is scanned only if it is small or those tries find too few eligible members.
  func randomMembers(_ count: Int, using generator: inout SplitMix64, where isEligible: (Member) -> Bool) -> [Member] {
    var chosen: [Int] = []
    if entries.count > 8 * count {
      for _ in 0..<6 * count where chosen.count < count {
        let index = Int.random(in: 0..<entries.count, using: &generator)
        if !chosen.contains(index), isEligible(entries[index].member) { chosen.append(index) }
      }
    }
    if chosen.count < count { chosen = reservoirSample(count, using: &generator, where: isEligible) }
    return chosen.map { entries[$0].member }
  }

  /// Returns the indices of up to `count` eligible members, chosen by reservoir sampling (Vitter, 1985). The result is
  /// shuffled, because the first members to enter the reservoir would otherwise stay in table order.
  private func reservoirSample(
    _ count: Int, using generator: inout SplitMix64, where isEligible: (Member) -> Bool
  ) -> [Int] {
    var chosen: [Int] = []
    var seen = 0
    for index in entries.indices where isEligible(entries[index].member) {
      seen += 1
      if chosen.count < count {
        chosen.append(index)
      } else {
        let slot = Int.random(in: 0..<seen, using: &generator)
        if slot < count { chosen[slot] = index }
      }
    }
    chosen.shuffle(using: &generator)
    return chosen
  }
}
