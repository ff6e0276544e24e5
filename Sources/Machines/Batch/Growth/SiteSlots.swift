import Messages

/// Enforces a crawl's per-site page limit (`SiteQuota`), under which each child task of a site takes one slot.
///
/// The counts need no journal record of their own, because they are encoded in the batch's set of deduplication keys
/// (`OnceKey`), which is already durable. The site's k-th child inserts an extra key that is derived from the site and
/// k. For example, a site with a limit of 100 is full once the set has its 100th key. A task that is redirected gives
/// its slot back, and a second series of keys counts those freed slots. In each method, `has` tests whether the set
/// contains a key.
///
/// Journals store these keys, so their derivation must not change.
struct SiteSlots {
  private enum Series: UInt64 {
    case taken = 1
    case freed = 2
    /// One marker key for each task whose slot was freed, so that no slot is freed twice. These keys are not counted.
    case replaced = 3
  }

  private let quota: SiteQuota

  init(_ quota: SiteQuota) { self.quota = quota }

  /// The keys to insert in order to free the slot of the redirected task (`SiteQuota.replaced`). Empty if there is no
  /// such task or its slot is already free.
  func keysToFree(given has: (OnceKey) -> Bool) -> [OnceKey] {
    guard let mark = quota.replaced.map({ key(.replaced, $0.hash) }), !has(mark) else { return [] }
    return [mark, key(.freed, count(.freed, has) + 1)]
  }

  /// Whether the number of taken slots has reached the limit plus the number of freed slots.
  func isFull(given has: (OnceKey) -> Bool) -> Bool { has(key(.taken, UInt64(quota.limit) + count(.freed, has))) }

  /// The key to insert when the site's next child is accepted.
  func nextKey(given has: (OnceKey) -> Bool) -> OnceKey { key(.taken, count(.taken, has) + 1) }

  /// The number of keys in a series. The keys are inserted in order, so an exponential search finds the last one.
  private func count(_ series: Series, _ has: (OnceKey) -> Bool) -> UInt64 {
    var present: UInt64 = 0
    var absent: UInt64 = 1
    while has(key(series, absent)) { present = exchange(&absent, with: 2 * absent) }
    while absent - present > 1 {
      let middle = present + (absent - present) / 2
      if has(key(series, middle)) { present = middle } else { absent = middle }
    }
    return present
  }

  private func key(_ series: Series, _ number: UInt64) -> OnceKey {
    OnceKey(hash: TaskKey.mix(TaskKey.mix(quota.site.hash ^ series.rawValue) ^ TaskKey.mix(number)))
  }
}
