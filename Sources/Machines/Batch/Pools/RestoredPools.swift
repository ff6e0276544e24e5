package import Clockwork

/// The pools that a coordinator recovers at startup. A pool is a collection of input values (items) from which tasks
/// are built. This type combines each pool's own logs with the item uses recorded in the logs of running batches.
package struct RestoredPools: Sendable {
  private var byID: [UUIDv7: PoolRecovery] = [:]
  /// Pools that hand out no items, because an unreadable batch may have taken them.
  package private(set) var withheld: [UUIDv7] = []

  /// - Parameters:
  ///   - pools: the recovered pools. A pool without a manifest is ignored.
  ///   - batches: the running batches.
  ///   - allBatchesAreReadable: whether every batch was readable.
  package init(_ pools: [PoolRecovery], takenBy batches: [BatchRecovery], allBatchesAreReadable: Bool) {
    for pool in pools { if let id = pool.manifest?.id { byID[id] = pool } }
    for batch in batches { batch.forEachItemUse { pool, use, outcome in byID[pool]?.applyBatchUse(use, outcome) } }
    for id in byID.keys.sorted() {
      let lost = batches.compactMap { $0.maxLostUses(of: id) }
      guard !lost.isEmpty || !allBatchesAreReadable else { continue }
      byID[id]?.mayHaveLostUses = true
      // An unreadable batch may have taken any item of any pool. No such item is handed out until the batch is readable
      // or deleted.
      byID[id]?.maxLostUses = allBatchesAreReadable ? lost.reduce(0, +) : .max
      if !allBatchesAreReadable { withheld.append(id) }
    }
  }

  /// All pools, oldest first.
  package var all: [PoolRecovery] { byID.sorted { $0.key < $1.key }.map(\.value) }

  /// The items that the batch's unfinished tasks hold.
  package func uses(of batch: borrowing BatchRecovery) -> [(index: Int, items: [ItemUse])] {
    guard let sources = batch.manifest?.poolJoin?.sources else { return [] }
    var tasks: [(index: Int, items: [ItemUse])] = []
    // `seqs` holds the sequence number of each task's result, or 0 for an unfinished task. `takenItems` is a flat array
    // with one entry per task and pool.
    for index in batch.seqs.indices where batch.seqs[index] == 0 {
      let uses = batch.takenItems[index * sources.count..<(index + 1) * sources.count]
      let items = zip(uses, sources).map { use, source in byID[source.pool]?.isHeld(use) == true ? use : .none }
      tasks.append((index, items))
    }
    return tasks
  }
}

extension BatchRecovery {
  /// Calls `body` for each item that a task took, with the pool, the use and the outcome (nil for an unfinished task).
  fileprivate func forEachItemUse(_ body: (UUIDv7, ItemUse, ItemOutcome?) -> Void) {
    guard let sources = manifest?.poolJoin?.sources else { return }
    for index in seqs.indices {
      let outcome = seqs[index] == 0 ? nil : itemOutcomes[UInt32(index)] ?? .used
      for (sourceIndex, source) in sources.enumerated() {
        body(source.pool, takenItems[index * sources.count + sourceIndex], outcome)
      }
    }
  }

  /// The maximum number of items that the batch took from the pool and whose records are lost. Nil if the batch's logs
  /// are intact, or if the batch does not take from the pool.
  fileprivate func maxLostUses(of pool: UUIDv7) -> Int? {
    guard !corruptionReports.isEmpty, let sources = manifest?.poolJoin?.sources,
      let sourceIndex = sources.firstIndex(where: { $0.pool == pool })
    else { return nil }
    // A use number of 0 means that no use of a single-use item is recorded for the task.
    let withoutItem = seqs.indices.count { takenItems[$0 * sources.count + sourceIndex].use == 0 }
    // Child tasks, which results added, never had an item.
    return maxLostTailTasks + max(0, withoutItem - growth.frontier.growth.added)
  }
}
