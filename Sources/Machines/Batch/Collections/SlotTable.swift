/// The ID of an element in a `SlotTable`: a slot number plus a generation, so that a stale ID does not match a later
/// element in the same slot.
protocol SlotID: Hashable, Sendable {
  var slot: UInt32 { get }
  var generation: UInt32 { get }
  init(slot: UInt32, generation: UInt32)
}

/// A slot map (generational arena), which stores values in numbered slots and reuses the slots of removed values.
///
/// The elements are not optional, because reading one field of an optional element would copy all of it.
struct SlotTable<ID: SlotID, Element: Sendable>: Sendable {
  private var elements: [Element] = []
  /// The generation of each slot, which is odd while the slot is in use.
  private var generations: [UInt32] = []
  /// The empty slots, available for reuse.
  private var freeSlots: [Int] = []
  /// The placeholder in an empty slot.
  private let vacant: Element

  init(vacant: Element) { self.vacant = vacant }

  /// The IDs of all elements, in ascending slot order.
  var ids: [ID] { elements.indices.compactMap(id(at:)) }

  /// One more than the highest slot that was ever in use.
  var end: Int { elements.count }

  mutating func insert(_ element: consuming Element) -> ID {
    let slot = freeSlots.popLast() ?? elements.count
    if slot == elements.count {
      elements.append(element)
      generations.append(1)
    } else {
      elements[slot] = element
      generations[slot] &+= 1
    }
    return ID(slot: UInt32(slot), generation: generations[slot])
  }

  mutating func remove(_ id: ID) {
    self[id] = vacant
    generations[Int(id.slot)] &+= 1
    freeSlots.append(Int(id.slot))
  }

  /// The ID of the element in `slot`, or nil if the slot is empty.
  func id(at slot: Int) -> ID? {
    generations[slot] & 1 == 1 ? ID(slot: UInt32(slot), generation: generations[slot]) : nil
  }

  func contains(_ id: ID) -> Bool { Int(id.slot) < generations.count && generations[Int(id.slot)] == id.generation }

  /// Traps for a stale id.
  subscript(id: ID) -> Element {
    @inline(__always) _read {
      precondition(generations[Int(id.slot)] == id.generation, "stale slot id")
      yield elements[Int(id.slot)]
    }
    @inline(__always) _modify {
      precondition(generations[Int(id.slot)] == id.generation, "stale slot id")
      yield &elements[Int(id.slot)]
    }
  }
}
