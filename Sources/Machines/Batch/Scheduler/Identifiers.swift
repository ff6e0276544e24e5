/// Identifies a shard within the scheduler. Nodes know the shard by a different ID.
///
/// Each `SlotID` in this file is an index into a table (`slot`) plus a `generation`, which keeps a stale ID from
/// matching a later occupant of the slot.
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

/// Identifies a task type together with the node tags that a batch requires.
struct TypeID: SlotID {
  let slot: UInt32
  let generation: UInt32
}

/// Identifies a key: a host or custom string by which tasks are rate limited and routed.
struct KeyID: SlotID {
  let slot: UInt32
  let generation: UInt32
}

/// Identifies a lane within its batch. A lane is a FIFO queue of tasks that are scheduled alike.
struct LaneID: Hashable, Sendable {
  private let number: UInt32

  init(_ offset: some BinaryInteger) { number = UInt32(offset) }

  var offset: Int { Int(number) }
}

/// Identifies a lane across all batches.
struct LaneRef: Hashable, Sendable {
  let batch: BatchID
  let lane: LaneID
}
