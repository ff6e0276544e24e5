/// A shard inside the scheduler. Its node knows it by another id.
package struct ShardID: SlotID {
  package let slot: UInt32
  package let generation: UInt32
}

struct BatchID: SlotID {
  static let none = BatchID(slot: .max, generation: 0)

  let slot: UInt32
  let generation: UInt32
}

struct NodeID: SlotID {
  static let none = NodeID(slot: .max, generation: 0)

  let slot: UInt32
  let generation: UInt32
}

/// A task type together with the tags that a batch requires.
struct TypeID: SlotID {
  let slot: UInt32
  let generation: UInt32
}

struct KeyID: SlotID {
  let slot: UInt32
  let generation: UInt32
}

/// A lane within its batch.
struct LaneID: Hashable, Sendable {
  private let number: UInt32

  init(_ offset: some BinaryInteger) { number = UInt32(offset) }

  var offset: Int { Int(number) }
}

/// A lane of any batch.
struct LaneRef: Hashable, Sendable {
  let batch: BatchID
  let lane: LaneID
}
