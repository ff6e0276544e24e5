import Batch
import Clockwork
import Loop

/// Retention of pools: deletes the pools that are used up. A pool is a collection of input values (items) from which
/// batches build tasks.
extension PoolRegistry {
  /// Whether the pool can be deleted: it is closed, its single-use items are all consumed, no write is pending, and no
  /// batch takes from it, adds to it or is about to.
  func isUsedUp(_ pool: PoolRecord) -> Bool {
    let state = state(of: pool)
    return state.isExhausted && !state.isReusable && pool.claims == 0 && pool.intake.isIdle && batches(of: pool).isEmpty
      && batches(feeding: pool).isEmpty
  }

  /// Deletes the pools that have been used up for longer than the retention period of ended batches.
  ///
  /// - Parameter now: the total time that coordinators have run with this journal, in milliseconds.
  func dropOld(at now: Int64) {
    for pool in byName.values {
      pool.usedUpSince = isUsedUp(pool) ? pool.usedUpSince ?? now : nil
    }
    while dropUsedUp(since: now - retention.policy.ageInMilliseconds) {}
  }

  /// Deletes the oldest pool that is used up. If `time` is given, the pool must have been used up since before then.
  /// Returns false if there is no such pool.
  func dropUsedUp(since time: Int64?) -> Bool {
    let pool = byName.values.filter { pool in
      guard let time else { return isUsedUp(pool) }
      return pool.usedUpSince.map { $0 < time } == true && isUsedUp(pool)
    }.min { $0.id < $1.id }
    guard let pool else { return false }
    log.info("pool_dropped", ["pool": pool.name, "why": "it is closed and exhausted"])
    remove(pool)
    return true
  }
}
