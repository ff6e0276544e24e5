/// A hash index over elements that the caller stores elsewhere and identifies by number. It uses open addressing with
/// linear probing and holds only the numbers, at most 11 bytes each, whereas a dictionary would hold a second copy of
/// every key.
struct NumberIndex: Sendable {
  private static let empty = UInt32.max

  /// The hash table. Its size is a power of two, and it is at most three quarters full.
  private var slots: [UInt32] = []
  private var count = 0

  /// Returns the number that was inserted with this hash and satisfies `matches`, if any.
  func number(hash: UInt64, where matches: (UInt32) -> Bool) -> UInt32? {
    guard !slots.isEmpty else { return nil }
    var slot = Int(truncatingIfNeeded: hash) & (slots.count - 1)
    while slots[slot] != Self.empty {
      if matches(slots[slot]) { return slots[slot] }
      slot = (slot + 1) & (slots.count - 1)
    }
    return nil
  }

  /// Inserts a number that is not in the index yet. `hashOf` returns the hash for an existing number, which is needed
  /// when the table grows.
  mutating func insert(_ number: UInt32, hash: UInt64, hashOf: (UInt32) -> UInt64) {
    if count * 4 >= slots.count * 3 {
      let old = slots
      slots = Array(repeating: Self.empty, count: Swift.max(16, old.count * 2))
      for other in old where other != Self.empty { put(other, hashOf(other)) }
    }
    put(number, hash)
    count += 1
  }

  /// Stores the number in the first empty slot at or after the position of its hash.
  private mutating func put(_ number: UInt32, _ hash: UInt64) {
    var slot = Int(truncatingIfNeeded: hash) & (slots.count - 1)
    while slots[slot] != Self.empty { slot = (slot + 1) & (slots.count - 1) }
    slots[slot] = number
  }
}
