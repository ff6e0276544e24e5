import Batch
import Clockwork
import Loop

/// Pools that are of no more use make way.
extension PoolBook {
  /// Whether it is of no more use: nobody takes from it, and nothing is left to be taken.
  func isUsedUp(_ pool: PoolRecord) -> Bool {
    let state = state(of: pool)
    return state.isExhausted && !state.isLent && pool.claims == 0 && pool.intake.isIdle && batches(of: pool).isEmpty
      && batches(feeding: pool).isEmpty
  }

  /// Drops pools that were used up for as long as ended batches are kept.
  ///
  /// - Parameter now: how long coordinators have worked, in milliseconds.
  func dropOld(at now: Int64) {
    for pool in byName.values {
      pool.usedUpSince = isUsedUp(pool) ? pool.usedUpSince ?? now : nil
    }
    let age = registry.keep.age.inNanoseconds / 1_000_000
    while dropUsedUp(since: now - age) {}
  }

  /// Drops the oldest one that is used up, or was so already then; false when there is none.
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
