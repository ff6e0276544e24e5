import Batch
import Clockwork
import Loop

/// Restoring pools from the journal at startup. A pool is a collection of input values (items). Batches take items from
/// pools to build tasks, and can deliver their results to a pool as new items.
extension PoolRegistry {
  /// - Parameters:
  ///   - pools: the pools that were read from the journal.
  ///   - taken: the IDs of the pools from which ended batches took items.
  ///   - batches: the running batches, whose logs record the items that they took.
  ///   - allBatchesAreReadable: whether every batch was readable.
  func restore(
    _ pools: [JournalOpening.RecoveredPool], taken: Set<UUIDv7>, _ batches: [BatchRecovery], allBatchesAreReadable: Bool
  ) {
    let restored = RestoredPools(pools.map(\.recovery), takenBy: batches, allBatchesAreReadable: allBatchesAreReadable)
    // A withheld pool hands out no items, because an unreadable batch may already have used them.
    for id in restored.withheld {
      log.error("pool_withheld", ["pool": id.text, "why": "a batch that may take from it is unreadable"])
      withheld.append(id)
    }
    for recovery in restored.all { restore(recovery, taken) }
    restoredPools = restored
  }

  private func restore(_ recovery: PoolRecovery, _ taken: Set<UUIDv7>) {
    guard let manifest = recovery.manifest else { return }
    let corruption = recovery.corruptionReports.isEmpty ? nil : recovery.corruptionReports.joined(separator: "; ")
    if let corruption { log.error("pool_damaged", ["pool": manifest.name, "what": corruption]) }
    let pool = PoolRecord(manifest, journal.restorePool(manifest.id, recovery), corruption: corruption, journal.writer)
    // `resultsThrough` has an entry for each batch that has delivered results to the pool.
    pool.wasFed = !recovery.resultsThrough.isEmpty
    pool.wasTaken = taken.contains(manifest.id)
    pool.hasKeys = !recovery.additions.isEmpty
    for addition in recovery.additions { keys.restore(addition, in: .batchOrPool(pool.id), destination: pool.id) }
    register(pool, recovery.pool())
  }

  /// Restores a running batch. Its unfinished tasks hold their items again, and delivery of its results to a pool
  /// resumes.
  func restore(_ batch: BatchRecord, _ recovery: borrowing BatchRecovery) {
    guard let restoredPools else { return }
    begin(batch)
    guard batch.manifest.poolJoin != nil else { return }
    feed(.restored(batch.id, restoredPools.uses(of: recovery)))
  }

  func endRestoring() { restoredPools = nil }
}
