import Messages

/// Counts a site's children in the set of a batch's keys: the k-th also takes a key that is derived from the site and
/// k. The count is thus committed, recovered and inherited with the other keys, and needs no record of its own.
///
/// Journals store these keys, so their derivation cannot change.
struct SiteSlots {
  private let quota: SiteQuota

  init(_ quota: SiteQuota) { self.quota = quota }

  /// The keys that the batch must take along with a child; nil if the site has no free slot.
  func keysToTake(where isTaken: (OnceKey) -> Bool) -> [OnceKey]? {
    let claim = quota.claim.map { key(salt: $0.hash) }
    if claim.map(isTaken) == true { return [] }
    guard !isTaken(slot(quota.limit)) else { return nil }
    // The slots are taken in order, so binary search finds the first free one.
    var (taken, free) = (0, quota.limit)
    while free - taken > 1 {
      let middle = taken + (free - taken) / 2
      if isTaken(slot(middle)) { taken = middle } else { free = middle }
    }
    return claim.map { [slot(free), $0] } ?? [slot(free)]
  }

  private func slot(_ number: Int) -> OnceKey { key(salt: UInt64(number)) }

  private func key(salt: UInt64) -> OnceKey { OnceKey(hash: TaskKey.mix(quota.site.hash ^ TaskKey.mix(salt))) }
}
