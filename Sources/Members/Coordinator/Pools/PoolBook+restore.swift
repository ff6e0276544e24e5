import Batch
import Clockwork
import Loop

/// What an earlier coordinator left of pools.
extension PoolBook {
  /// - Parameters:
  ///   - taken: those from which ended batches took.
  ///   - batches: what running ones tell of items.
  func restore(_ pools: [JournalOpening.FoundPool], taken: Set<UUIDv7>, _ batches: [BatchRecovery], isWhole: Bool) {
    let restored = RestoredPools(pools.map(\.recovery), takenBy: batches, isWhole: isWhole)
    for id in restored.withheld {
      log.error("pool_withheld", ["pool": id.text, "why": "a batch that may take from it is unreadable"])
      registry.withheldPools.append(id)
    }
    for recovery in restored.all { restore(recovery, taken) }
    found = restored
  }

  private func restore(_ recovery: PoolRecovery, _ taken: Set<UUIDv7>) {
    guard let manifest = recovery.manifest else { return }
    let damage = recovery.damage.isEmpty ? nil : recovery.damage.joined(separator: "; ")
    if let damage { log.error("pool_damaged", ["pool": manifest.name, "what": damage]) }
    let pool = PoolRecord(manifest, journal.restorePool(manifest.id, recovery), damage: damage, journal.writer)
    (pool.wasFed, pool.wasTaken) = (!recovery.resultsThrough.isEmpty, taken.contains(manifest.id))
    keys[manifest.name] = AdditionKeys(recovery.additions)
    hold(pool, recovery.pool())
  }

  /// A batch that runs still: its tasks without a result hold their items, and its results go on to their pool.
  func restore(_ batch: BatchRecord, _ recovery: borrowing BatchRecovery) {
    guard let found else { return }
    begin(batch)
    guard batch.manifest.joining != nil else { return }
    feed(.restored(batch.id, found.uses(of: recovery)))
  }

  func endRestoring() { found = nil }
}
