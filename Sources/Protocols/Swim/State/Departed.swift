import Clockwork

/// The tombstones of dead and left members that were removed from the member table. A member stays listed for an hour
/// after it died or left. A dead member is then kept unlisted, so that it can be redialed indefinitely.
struct Departed: Sendable {
  private struct Entry: Sendable {
    var member: Member
    var isListed: Bool
    var arrival: UInt64
  }

  /// The base-2 logarithm of the largest window that `recentDead` picks from.
  private static let widestLook = 8

  private var entries: [Entry] = []
  private var places: [String: Int] = [:]
  /// The insertion order, oldest first, which lets eviction find the oldest entry without a scan. Removal is lazy: the
  /// record of a removed member stays here, with an `arrival` that matches no entry.
  private var arrivals: [(name: String, arrival: UInt64)] = []
  /// The head of the `arrivals` queue. The records before this index have been consumed.
  private var firstArrival = 0
  private var lastArrival: UInt64 = 0
  private(set) var deadCount = 0

  var count: Int { entries.count }

  var listed: [Member] { entries.filter(\.isListed).map(\.member) }

  func listed(_ name: String) -> Member? {
    guard let place = places[name], entries[place].isListed else { return nil }
    return entries[place].member
  }

  /// Adds a tombstone, evicting the oldest one at the limit. Returns the evicted member if it was still listed.
  mutating func insert(_ member: Member) -> Member? {
    _ = remove(member.name)
    var unlisted: Member?
    if entries.count >= Swim.Limits.departedMembers, let place = takeOldest() {
      if entries[place].isListed { unlisted = entries[place].member }
      remove(at: place)
    }
    lastArrival += 1
    places[member.name] = entries.count
    entries.append(Entry(member: member, isListed: true, arrival: lastArrival))
    arrivals.append((member.name, lastArrival))
    if member.state == .dead { deadCount += 1 }
    compactArrivals()
    return unlisted
  }

  mutating func remove(_ name: String) -> Bool {
    guard let place = places[name] else { return false }
    remove(at: place)
    return true
  }

  /// Stops listing the members that died or left before `moment`, and returns them. Left members are removed, and dead
  /// members are kept for redialing.
  mutating func unlist(endedBefore moment: Instant) -> [Member] {
    var gone: [Member] = []
    for place in entries.indices.reversed() where entries[place].isListed && entries[place].member.since < moment {
      gone.append(entries[place].member)
      if entries[place].member.state == .dead { entries[place].isListed = false } else { remove(at: place) }
    }
    return gone
  }

  func randomDead(using generator: inout SplitMix64) -> Member? {
    guard deadCount > 0 else { return nil }
    let wanted = Int.random(in: 0..<deadCount, using: &generator)
    return entries.lazy.filter { $0.member.state == .dead }.dropFirst(wanted).first?.member
  }

  /// Returns a random dead member, biased toward the most recently added.
  ///
  /// Picks a window of the last 1, 2, 4 … or 256 dead members with equal probability, then a member within it. Members
  /// that were partitioned away together are added together, but their number is unknown.
  func recentDead(using generator: inout SplitMix64) -> Member? {
    let wanted = 1 << Int.random(in: 0...Self.widestLook, using: &generator)
    var recent: [Member] = []
    for (name, arrival) in arrivals[firstArrival...].reversed() {
      guard recent.count < wanted else { break }
      guard let place = places[name], entries[place].arrival == arrival else { continue }
      if entries[place].member.state == .dead { recent.append(entries[place].member) }
    }
    return recent.randomElement(using: &generator)
  }

  private mutating func takeOldest() -> Int? {
    while firstArrival < arrivals.count {
      let (name, arrival) = arrivals[firstArrival]
      firstArrival += 1
      if let place = places[name], entries[place].arrival == arrival { return place }
    }
    return nil
  }

  /// Drops the stale records from `arrivals` once they are the majority, which keeps the amortized cost constant.
  private mutating func compactArrivals() {
    guard arrivals.count > 2 * entries.count + 64 else { return }
    arrivals = arrivals[firstArrival...].filter { entry in
      places[entry.name].map { entries[$0].arrival == entry.arrival } ?? false
    }
    firstArrival = 0
  }

  private mutating func remove(at place: Int) {
    if entries[place].member.state == .dead { deadCount -= 1 }
    places[entries[place].member.name] = nil
    entries.swapAt(place, entries.count - 1)
    entries.removeLast()
    if place < entries.count { places[entries[place].member.name] = place }
  }
}
