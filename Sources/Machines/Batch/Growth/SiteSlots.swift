import Messages

/// Counts a site's children in the set of a batch's keys: the k-th also takes a key that is derived from the site and
/// k. A second series counts the slots that were freed. Both counts are thus committed, recovered and inherited with
/// the other keys, and need no record of their own.
///
/// Journals store these keys, so their derivation cannot change.
struct SiteSlots {
  private enum Series: UInt64 {
    case taken = 1
    case freed = 2
    /// Not counted: one for each task whose slot was freed.
    case replaced = 3
  }

  private let quota: SiteQuota

  init(_ quota: SiteQuota) { self.quota = quota }

  /// The keys that free the slot of `SiteQuota.replaced`; none if that is already free.
  func keysToFree(given has: (OnceKey) -> Bool) -> [OnceKey] {
    guard let mark = quota.replaced.map({ key(.replaced, $0.hash) }), !has(mark) else { return [] }
    return [mark, key(.freed, count(.freed, has) + 1)]
  }

  func isFull(given has: (OnceKey) -> Bool) -> Bool { has(key(.taken, UInt64(quota.limit) + count(.freed, has))) }

  /// The key that the batch takes along with the next child.
  func nextKey(given has: (OnceKey) -> Bool) -> OnceKey { key(.taken, count(.taken, has) + 1) }

  /// The keys of a series are taken in order, so exponential search finds the last one.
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
