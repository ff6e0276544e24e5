import Messages

/// An insert-only set of the deduplication keys (`OnceKey`) of a batch's tasks. It uses 10 to 19 bytes per key.
///
/// Extendible hashing (Fagin et al., 1979) over segments with linear probing: a full segment splits alone, so no
/// insertion rehashes more than one segment. The keys are already hashes. Their high bits choose the segment, and their
/// low bits the slot.
struct OnceSet: Sendable {
  private struct Segment: Sendable {
    /// Zero marks an empty slot. The length is a power of two.
    private(set) var slots: [UInt64]
    private var count = 0
    /// The number of high bits that all keys in the segment share.
    let depth: Int

    init(slots: Int, depth: Int) {
      self.slots = Array(repeating: 0, count: slots)
      self.depth = depth
    }

    /// Whether the segment has reached its maximum load factor of 7/8.
    var isFull: Bool { count >= slots.count - slots.count / 8 }

    /// The slot that holds the key, or the empty slot where the key would be inserted.
    func slot(of hash: UInt64) -> Int {
      let mask = slots.count - 1
      var slot = Int(truncatingIfNeeded: hash) & mask
      while slots[slot] != 0, slots[slot] != hash { slot = (slot + 1) & mask }
      return slot
    }

    mutating func insert(_ hash: UInt64) -> Bool {
      let slot = slot(of: hash)
      guard slots[slot] == 0 else { return false }
      slots[slot] = hash
      count += 1
      return true
    }
  }

  private static let segmentSlots = 4_096
  /// The maximum depth, so that keys crafted to share their high bits cannot inflate the directory. A segment at this
  /// depth grows instead of splitting.
  private static let maxDepth = 20

  private var segments: [Segment] = []
  /// Maps the top `depth` bits of a key to the index of its segment.
  private var directory: [Int32] = [0]
  private var depth = 0
  private(set) var count = 0

  func contains(_ key: OnceKey) -> Bool {
    guard count > 0 else { return false }
    // Zero marks an empty slot, so a hash of 0 is treated as 1.
    let hash = max(1, key.hash)
    let number = segment(of: hash)
    return segments[number].slots[segments[number].slot(of: hash)] != 0
  }

  /// - Returns: false if the set has the key already.
  @discardableResult
  mutating func insert(_ key: OnceKey) -> Bool {
    if segments.isEmpty { segments.append(Segment(slots: 16, depth: 0)) }
    let hash = max(1, key.hash)
    while segments[segment(of: hash)].isFull { expand(segmentOf: hash) }
    guard segments[segment(of: hash)].insert(hash) else { return false }
    count += 1
    return true
  }

  private func segment(of hash: UInt64) -> Int { Int(directory[Int(hash >> (64 - depth))]) }

  /// Doubles a full segment, or splits it in two once it has reached `segmentSlots`.
  private mutating func expand(segmentOf hash: UInt64) {
    let number = segment(of: hash)
    let old = segments[number]
    if old.slots.count < Self.segmentSlots || old.depth == Self.maxDepth {
      segments[number] = Segment(slots: old.slots.count * 2, depth: old.depth)
    } else {
      if old.depth == depth {
        directory = (0..<directory.count * 2).map { directory[$0 / 2] }
        depth = depth + 1
      }
      // `width` consecutive directory entries point to the old segment. Point their upper half to the new segment.
      let width = 1 << (depth - old.depth)
      let first = Int(hash >> (64 - depth)) & ~(width - 1)
      for entry in first + width / 2..<first + width { directory[entry] = Int32(segments.count) }
      segments[number] = Segment(slots: Self.segmentSlots, depth: old.depth + 1)
      segments.append(Segment(slots: Self.segmentSlots, depth: old.depth + 1))
    }
    for hash in old.slots where hash != 0 { _ = segments[segment(of: hash)].insert(hash) }
  }
}
