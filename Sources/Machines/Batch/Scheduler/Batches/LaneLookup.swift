/// Lookup tables for a batch that can still receive tasks, so that new tasks reuse the batch's existing types, lane
/// kinds and lanes.
///
/// A lane is a queue of tasks with the same target and kind. A kind is a combination of type, priority and limit. The
/// "number" of each is its offset in the corresponding array of `BatchState`.
struct LaneLookup: Sendable {
  private var laneIndex: NumberIndex
  private var kindNumbers: [LaneKind: UInt32]
  private var typeNumbers: [TypeID: UInt32]

  /// Creates the tables for a closed batch whose tasks have begun to add children. The children get new lanes, because
  /// indexing the existing lanes, of which there may be millions, would block the event loop.
  init(types: [TypeID]) { self.init(TaskTable(), types: types) }

  init(_ table: borrowing TaskTable, types: [TypeID]) {
    laneIndex = table.laneIndex
    kindNumbers = table.kindNumbers
    typeNumbers = Dictionary(uniqueKeysWithValues: zip(types, 0..<UInt32(types.count)))
  }

  func uses(_ type: TypeID) -> Bool { typeNumbers[type] != nil }

  mutating func number(of type: TypeID, in types: inout [BatchState.TypeUse]) -> UInt32 {
    if let number = typeNumbers[type] { return number }
    typeNumbers[type] = UInt32(types.count)
    types.append(BatchState.TypeUse(type: type))
    return UInt32(types.count - 1)
  }

  mutating func number(of kind: LaneKind, in kinds: inout [LaneKind]) -> UInt32 {
    if let number = kindNumbers[kind] { return number }
    kindNumbers[kind] = UInt32(kinds.count)
    kinds.append(kind)
    return UInt32(kinds.count - 1)
  }

  mutating func lane(_ identity: Lane.Identity, in lanes: inout [Lane]) -> LaneID {
    if let existing = laneIndex.number(hash: identity.hash, where: { lanes[Int($0)].identity == identity }) {
      return LaneID(existing)
    }
    lanes.append(Lane(identity))
    laneIndex.insert(UInt32(lanes.count - 1), hash: identity.hash) { lanes[Int($0)].identity.hash }
    return LaneID(lanes.count - 1)
  }
}
