import Clockwork

/// The scheduler's table of unfinished batches. A batch can be found by its public UUID, or by its `BatchID`, a compact
/// handle that is used inside the scheduler.
struct BatchTable: Sendable {
  private var states = SlotTable<BatchID, BatchState>(vacant: .vacant)
  private var byUUID: [UUIDv7: BatchID] = [:]

  var count: Int { byUUID.count }
  var ids: [BatchID] { states.ids }

  func id(of uuid: UUIDv7) -> BatchID? { byUUID[uuid] }

  func contains(_ id: BatchID) -> Bool { states.contains(id) }

  /// Whether the batch has neither ended nor been cancelled.
  func isActive(_ id: BatchID) -> Bool { states.contains(id) && !states[id].isCancelled }

  subscript(id: BatchID) -> BatchState {
    @inline(__always) _read { yield states[id] }
    @inline(__always) _modify { yield &states[id] }
  }

  mutating func insert(_ batch: consuming BatchState) -> BatchID {
    let uuid = batch.id
    let id = states.insert(batch)
    byUUID[uuid] = id
    return id
  }

  mutating func remove(_ id: BatchID) {
    byUUID[states[id].id] = nil
    states.remove(id)
  }
}
