import JSON
import Messages

/// Decides which tasks a batch takes: the first of each `once` key, within its quotas. It also counts what was skipped.
///
/// Its state is a function of the task log. Changes are staged until their offer is durable, because a result may drop
/// a child as a duplicate only if the other task cannot be rolled back.
struct Frontier: Sendable {
  /// The staged changes of one offer.
  struct Update: Sendable {
    fileprivate(set) var takenKeys: [OnceKey] = []
    /// Keys that no task has: for skipped tasks, which can thus still be taken later, and for `SiteSlots`.
    fileprivate(set) var derivedKeys: [OnceKey] = []
    /// Nil for a client's offer.
    var growth: BatchGrowth?
    var context: JSONValue?
    var code: [ShippedCode] = []

    init() {}

    mutating func restore(_ keys: some Sequence<OnceKey>) { takenKeys += keys }
  }

  /// Beyond so many, skipped tasks are not remembered, and count each time that they are found.
  private static let skipKeyLimit = 4_000_000

  private var keys = OnceSet()
  private var stagedKeys: Set<OnceKey> = []
  private(set) var growth = BatchGrowth()
  private(set) var context: BatchContext?
  private(set) var code = BatchCode()

  /// Whether a retry of the batch has anything to inherit.
  var hasHistory: Bool { keys.count > 0 || context != nil || !code.isEmpty }

  // MARK: Durable state

  /// For a submission, which is accepted or dropped as a whole.
  ///
  /// - Returns: false for a duplicate.
  mutating func takeSubmitted(_ key: OnceKey) -> Bool { keys.insert(key) }

  mutating func commit(_ update: Update) {
    for key in [update.takenKeys, update.derivedKeys].joined() {
      keys.insert(key)
      stagedKeys.remove(key)
    }
    growth = update.growth ?? growth
    if let value = update.context { context = BatchContext(value.detached) }
    for added in update.code { code.insert(added) }
  }

  /// Forgets all offers that are not committed.
  mutating func rollBack() { stagedKeys = [] }

  func hasTaken(_ key: OnceKey) -> Bool { keys.contains(key) }

  /// Whether the site has no free slot.
  func hasExhausted(_ quota: SiteQuota) -> Bool { SiteSlots(quota).isFull(given: keys.contains) }

  /// The keys that are neither in the batch nor counted as skipped.
  func unseen(among skipped: [OnceKey]) -> [OnceKey] {
    let salts = growth.skipped.keys.map(Self.salt)
    return skipped.filter { key in !keys.contains(key) && !salts.contains { keys.contains(Self.skipKey(key, $0)) } }
  }

  // MARK: Offers

  private func contains(_ key: OnceKey) -> Bool { keys.contains(key) || stagedKeys.contains(key) }

  /// - Returns: false for a duplicate.
  mutating func take(_ key: OnceKey?, staging update: inout Update) -> Bool {
    guard let key else { return true }
    guard !keys.contains(key), stagedKeys.insert(key).inserted else { return false }
    update.takenKeys.append(key)
    return true
  }

  /// - Parameter fits: whether the batch has capacity for another task.
  mutating func takeChild(
    _ key: OnceKey?, quota: Int?, siteQuota: SiteQuota?, fits: Bool, staging update: inout Update
  ) -> Bool {
    let slots = siteQuota.map(SiteSlots.init)
    for freed in slots?.keysToFree(given: contains) ?? [] { stage(freed, in: &update) }
    guard fits, update.growth?.quotaUsed ?? 0 < quota ?? .max else {
      skip(key, for: fits ? "max_pages" : "batch_full", staging: &update)
      return false
    }
    guard slots?.isFull(given: contains) != true else {
      skip(key, for: SiteQuota.skipReason, staging: &update)
      return false
    }
    guard take(key, staging: &update) else { return false }
    if let slot = slots?.nextKey(given: contains) { stage(slot, in: &update) }
    update.growth?.added += 1
    if quota != nil { update.growth?.quotaUsed += 1 }
    if let key, let reason = skipReason(of: key, update) { update.growth?.countSkipped(-1, for: reason) }
    return true
  }

  /// A task counts once, under the first reason.
  mutating func skip(_ key: OnceKey?, for reason: String, staging update: inout Update) {
    if let key {
      guard !contains(key), skipReason(of: key, update) == nil else { return }
      if update.growth?.skipped.values.reduce(0, +) ?? 0 < Self.skipKeyLimit {
        stage(Self.skipKey(key, Self.salt(reason)), in: &update)
      }
    }
    update.growth?.countSkipped(1, for: reason)
  }

  private mutating func stage(_ derived: OnceKey, in update: inout Update) {
    stagedKeys.insert(derived)
    update.derivedKeys.append(derived)
  }

  private func skipReason(of key: OnceKey, _ update: Update) -> String? {
    update.growth?.skipped.keys.filter { contains(Self.skipKey(key, Self.salt($0))) }.min()
  }

  private static func salt(_ reason: String) -> UInt64 { OnceKey(reason.utf8).hash }

  private static func skipKey(_ key: OnceKey, _ salt: UInt64) -> OnceKey { OnceKey(hash: TaskKey.mix(key.hash ^ salt)) }
}
