/// A bit set of nodes, indexed by their slot in the `NodeTable`. Slots are reused, so a bit that stays set after its
/// node is removed refers to the next node that gets the slot.
struct NodeSet: Sendable {
  /// The last word is never zero.
  private var words: [UInt64] = []

  init() {}

  init(_ nodes: [NodeID]) { for node in nodes { insert(node) } }

  var isEmpty: Bool { words.isEmpty }

  mutating func insert(_ node: NodeID) {
    let word = Int(node.slot / 64)
    while words.count <= word { words.append(0) }
    words[word] |= 1 << UInt64(node.slot % 64)
  }

  mutating func remove(_ node: NodeID) {
    guard case let word = Int(node.slot / 64), word < words.count else { return }
    words[word] &= ~(1 << UInt64(node.slot % 64))
    while words.last == 0 { words.removeLast() }
  }

  mutating func formUnion(_ other: NodeSet) {
    while words.count < other.words.count { words.append(0) }
    for word in other.words.indices { words[word] |= other.words[word] }
  }

  /// Returns the members in ascending order of slot.
  func members(in table: borrowing NodeTable) -> [NodeID] {
    var members: [NodeID] = []
    while let next = member(after: members.last, in: table) { members.append(next) }
    return members
  }

  /// Returns the member with the next higher slot than `previous`, or the first member if `previous` is nil.
  func member(after previous: NodeID?, in table: borrowing NodeTable) -> NodeID? {
    var slot = previous.map { Int($0.slot) + 1 } ?? 0
    while slot / 64 < words.count {
      let bits = words[slot / 64] >> UInt64(slot % 64)
      guard bits != 0 else {
        slot += 64 - slot % 64
        continue
      }
      slot += bits.trailingZeroBitCount
      if let node = table.id(at: slot) { return node }
      slot += 1
    }
    return nil
  }
}
