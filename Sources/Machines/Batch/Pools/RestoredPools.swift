package import Clockwork

/// Pools as a coordinator that is started again finds them: their own logs, and what the logs of running batches say of
/// their items.
package struct RestoredPools: Sendable {
  private var byID: [UUIDv7: PoolRecovery] = [:]
  /// Pools whose items a batch may have that cannot be read.
  package private(set) var withheld: [UUIDv7] = []

  /// - Parameters:
  ///   - pools: each with its manifest.
  ///   - batches: those that run.
  ///   - isWhole: whether every batch could be read.
  package init(_ pools: [PoolRecovery], takenBy batches: [BatchRecovery], isWhole: Bool) {
    for pool in pools { if let id = pool.manifest?.id { byID[id] = pool } }
    for batch in batches { batch.forEachTake { pool, use, end in byID[pool]?.noteTaken(use, end) } }
    for id in byID.keys.sorted() {
      let lost = batches.compactMap { $0.lostTakes(of: id) }
      guard !lost.isEmpty || !isWhole else { continue }
      byID[id]?.mayLackTakes = true
      // Nobody knows what a batch that cannot be read took, nor of which pools: until it can be, or is deleted, no item
      // is given that it may have.
      byID[id]?.lostTakes = isWhole ? lost.reduce(0, +) : .max
      if !isWhole { withheld.append(id) }
    }
  }

  /// The oldest first.
  package var all: [PoolRecovery] { byID.sorted { $0.key < $1.key }.map(\.value) }

  /// What the batch's tasks without a result hold.
  package func uses(of batch: borrowing BatchRecovery) -> [(index: Int, items: [ItemUse])] {
    guard let sources = batch.manifest?.joining?.sources else { return [] }
    var tasks: [(index: Int, items: [ItemUse])] = []
    for index in batch.seqs.indices where batch.seqs[index] == 0 {
      let uses = batch.taken[index * sources.count..<(index + 1) * sources.count]
      let items = zip(uses, sources).map { use, source in byID[source.pool]?.isHeld(use) == true ? use : .none }
      tasks.append((index, items))
    }
    return tasks
  }
}

extension BatchRecovery {
  /// What the batch's tasks took: the pool, the use, and what became of it; nil for a task without a result.
  fileprivate func forEachTake(_ body: (UUIDv7, ItemUse, ItemsEnd?) -> Void) {
    guard let sources = manifest?.joining?.sources else { return }
    for index in seqs.indices {
      let end = seqs[index] == 0 ? nil : itemsEnds[UInt32(index)] ?? .used
      for (place, source) in sources.enumerated() { body(source.pool, taken[index * sources.count + place], end) }
    }
  }

  /// How many items of a pool it may have taken without a word of it being left; nil where none can be.
  fileprivate func lostTakes(of pool: UUIDv7) -> Int? {
    guard !damage.isEmpty, let sources = manifest?.joining?.sources,
      let place = sources.firstIndex(where: { $0.pool == pool })
    else { return nil }
    let withoutItem = seqs.indices.count { taken[$0 * sources.count + place].use == 0 }
    // The tasks that results added never had one.
    return unpromisedTasks + max(0, withoutItem - growth.frontier.growth.added)
  }
}
