import Clockwork

/// The cluster members that died or left gracefully, and that `Swim` has since removed from its member table (the
/// members that it probes and gossips with). The `Entry` for such a member is its tombstone.
///
/// For an hour after a member died or left, its tombstone is listed: it appears in `Swim.members(at:)`. After that, the
/// tombstone of a left member is removed. The tombstone of a dead member is kept unlisted until it is evicted, so that
/// attempts to reconnect to the member can continue.
struct Tombstones: Sendable {
  private struct Entry: Sendable {
    var member: Member
    var isListed: Bool
    // The number of the insertion that created this entry (see `insertionOrder`).
    var sequence: UInt64
  }

  /// The base-2 logarithm of the largest window that `recentDead` picks from.
  private static let maxWindowExponent = 8

  private var entries: [Entry] = []
  private var indexByName: [String: Int] = [:]
  /// One record per insertion, oldest first, which lets eviction find the oldest tombstone without a scan. Removing or
  /// replacing a tombstone leaves its record here. Such a record is stale: its `sequence` matches no entry.
  private var insertionOrder: [(name: String, sequence: UInt64)] = []
  /// The head of the `insertionOrder` queue. The records before this index have been consumed.
  private var head = 0
  private var lastSequence: UInt64 = 0
  private(set) var deadCount = 0

  var count: Int { entries.count }

  var listed: [Member] { entries.filter(\.isListed).map(\.member) }

  func listed(_ name: String) -> Member? {
    guard let index = indexByName[name], entries[index].isListed else { return nil }
    return entries[index].member
  }

  /// Adds a tombstone. If there are already `Swim.Limits.maxTombstones`, evicts the oldest first. Returns the evicted
  /// member if its tombstone was still listed, and nil in all other cases.
  mutating func insert(_ member: Member) -> Member? {
    _ = remove(member.name)
    var evicted: Member?
    if entries.count >= Swim.Limits.maxTombstones, let index = popOldest() {
      if entries[index].isListed { evicted = entries[index].member }
      remove(at: index)
    }
    lastSequence += 1
    indexByName[member.name] = entries.count
    entries.append(Entry(member: member, isListed: true, sequence: lastSequence))
    insertionOrder.append((member.name, lastSequence))
    if member.state == .dead { deadCount += 1 }
    compactInsertionOrder()
    return evicted
  }

  mutating func remove(_ name: String) -> Bool {
    guard let index = indexByName[name] else { return false }
    remove(at: index)
    return true
  }

  /// Stops listing the members that died or left before `cutoff`, and returns them. Left members are removed, and dead
  /// members are kept for reconnect attempts.
  mutating func unlist(endedBefore cutoff: Instant) -> [Member] {
    var expired: [Member] = []
    for index in entries.indices.reversed() where entries[index].isListed && entries[index].member.since < cutoff {
      expired.append(entries[index].member)
      if entries[index].member.state == .dead { entries[index].isListed = false } else { remove(at: index) }
    }
    return expired
  }

  func randomDead(using generator: inout SplitMix64) -> Member? {
    guard deadCount > 0 else { return nil }
    let offset = Int.random(in: 0..<deadCount, using: &generator)
    return entries.lazy.filter { $0.member.state == .dead }.dropFirst(offset).first?.member
  }

  /// Returns a random dead member, biased toward the most recently added.
  ///
  /// The aim is to find the members that a recent partition cut off. They have the newest tombstones, but it is unknown
  /// how many there are. So this first picks a window size of 1, 2, 4 … or 256, each with equal probability. It then
  /// picks a member from that many of the newest dead members.
  func recentDead(using generator: inout SplitMix64) -> Member? {
    let windowSize = 1 << Int.random(in: 0...Self.maxWindowExponent, using: &generator)
    var recent: [Member] = []
    for (name, sequence) in insertionOrder[head...].reversed() {
      guard recent.count < windowSize else { break }
      guard let index = indexByName[name], entries[index].sequence == sequence else { continue }
      if entries[index].member.state == .dead { recent.append(entries[index].member) }
    }
    return recent.randomElement(using: &generator)
  }

  /// Consumes `insertionOrder` up to the oldest record that is not stale, and returns that member's index in `entries`.
  private mutating func popOldest() -> Int? {
    while head < insertionOrder.count {
      let (name, sequence) = insertionOrder[head]
      head += 1
      if let index = indexByName[name], entries[index].sequence == sequence { return index }
    }
    return nil
  }

  /// Drops the consumed and stale records from `insertionOrder` once they are the majority. Waiting that long keeps the
  /// amortized cost constant.
  private mutating func compactInsertionOrder() {
    guard insertionOrder.count > 2 * entries.count + 64 else { return }
    insertionOrder = insertionOrder[head...].filter { entry in
      indexByName[entry.name].map { entries[$0].sequence == entry.sequence } ?? false
    }
    head = 0
  }

  private mutating func remove(at index: Int) {
    if entries[index].member.state == .dead { deadCount -= 1 }
    indexByName[entries[index].member.name] = nil
    entries.swapAt(index, entries.count - 1)
    entries.removeLast()
    if index < entries.count { indexByName[entries[index].member.name] = index }
  }
}
