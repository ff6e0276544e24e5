import JSON
import Messages

/// Decides which tasks a batch accepts, like the frontier of a crawler. It accepts only the first task with each `once`
/// key (a deduplication key), enforces the quotas on child tasks (tasks that results add), and counts skipped tasks.
///
/// The state can be rebuilt from the batch's task log alone. Tasks arrive in offers (groups that are appended
/// atomically). An offer's changes are staged until the offer is durable, because a result may drop a child as a
/// duplicate only if the original task can no longer be rolled back.
struct Frontier: Sendable {
  /// The staged changes of one offer.
  struct Update: Sendable {
    /// The `once` keys of the accepted tasks.
    fileprivate(set) var acceptedKeys: [OnceKey] = []
    /// Synthetic keys that belong to no task. They mark skipped tasks without using up the task's own key, so that the
    /// task can still be accepted later. `SiteSlots` also uses them to count tasks per site.
    fileprivate(set) var derivedKeys: [OnceKey] = []
    /// The updated counts of added and skipped children. Nil for an offer from a client.
    var growth: BatchGrowth?
    /// The new value for `Frontier.context`, if the offer sets one.
    var context: JSONValue?
    /// The code that was uploaded with the offer.
    var code: [ShippedCode] = []

    init() {}

    mutating func restore(_ keys: some Sequence<OnceKey>) { acceptedKeys += keys }
  }

  /// The maximum number of skipped tasks to remember. Any further skipped task is counted again each time it is found.
  private static let maxSkipKeys = 4_000_000

  /// The keys of the durable tasks, and the durable synthetic keys (see `Update.derivedKeys`).
  private var keys = OnceSet()
  /// The keys of the offers that are not durable yet.
  private var stagedKeys: Set<OnceKey> = []
  /// The durable counts of the child tasks that were added and skipped.
  private(set) var growth = BatchGrowth()
  /// The value that a result has set for all later tasks of the batch, such as robots.txt rules.
  private(set) var context: BatchContext?
  /// The code that the client has uploaded for the batch's tasks.
  private(set) var code = BatchCode()
  /// Unlike the rest, this includes tasks that are not durable yet. Those have no results, so it is not read for them.
  var scopes = OnceScopeTable()

  /// Whether there are keys, a context or code to pass on to a retry (a new batch that runs tasks of this one again).
  var hasHistory: Bool { keys.count > 0 || context != nil || !code.isEmpty }

  // MARK: Durable state

  /// Records the key of a task in the batch's initial submission. No staging is needed, because a submission is
  /// accepted or dropped as a whole.
  ///
  /// - Returns: false for a duplicate.
  mutating func acceptSubmitted(_ key: OnceKey) -> Bool { keys.insert(key) }

  /// Applies the staged changes of an offer that has become durable.
  mutating func commit(_ update: Update) {
    for key in [update.acceptedKeys, update.derivedKeys].joined() {
      keys.insert(key)
      stagedKeys.remove(key)
    }
    growth = update.growth ?? growth
    if let value = update.context { context = BatchContext(value.detached) }
    for added in update.code { code.insert(added) }
  }

  /// Forgets all offers that are not committed.
  mutating func rollBack() { stagedKeys = [] }

  func hasAccepted(_ key: OnceKey) -> Bool { keys.contains(key) }

  /// Whether a website has reached its quota, which limits the number of its pages that the batch crawls.
  func hasExhausted(_ quota: SiteQuota) -> Bool { SiteSlots(quota).isFull(given: keys.contains) }

  /// Returns the keys that are neither in the batch nor already counted as skipped.
  func unseen(among skipped: [OnceKey]) -> [OnceKey] {
    let salts = growth.skipped.keys.map(Self.salt)
    return skipped.filter { key in !keys.contains(key) && !salts.contains { keys.contains(Self.skipKey(key, $0)) } }
  }

  // MARK: Offers

  private func contains(_ key: OnceKey) -> Bool { keys.contains(key) || stagedKeys.contains(key) }

  /// Stages the task's key, if it has one.
  ///
  /// - Returns: false for a duplicate.
  mutating func accept(_ key: OnceKey?, staging update: inout Update) -> Bool {
    guard let key else { return true }
    guard !keys.contains(key), stagedKeys.insert(key).inserted else { return false }
    update.acceptedKeys.append(key)
    return true
  }

  /// Stages a child task, unless it is a duplicate or exceeds a quota.
  ///
  /// - Parameter fits: whether the batch has capacity for another task.
  /// - Returns: whether the child was accepted.
  mutating func acceptChild(
    _ key: OnceKey?, quota: Int?, siteQuota: SiteQuota?, fits: Bool, staging update: inout Update
  ) -> Bool {
    let slots = siteQuota.map(SiteSlots.init)
    // If the child is the target of a redirect, the redirected task stops counting toward its site's quota.
    for freed in slots?.keysToFree(given: contains) ?? [] { stage(freed, in: &update) }
    // Skip the child if the batch is full, or if the children have used up their `max_pages` quota. A nil `quota` is
    // unlimited.
    guard fits, update.growth?.quotaUsed ?? 0 < quota ?? .max else {
      skip(key, for: fits ? "max_pages" : "batch_full", staging: &update)
      return false
    }
    guard slots?.isFull(given: contains) != true else {
      skip(key, for: SiteQuota.skipReason, staging: &update)
      return false
    }
    guard accept(key, staging: &update) else { return false }
    if let slot = slots?.nextKey(given: contains) { stage(slot, in: &update) }
    update.growth?.added += 1
    if quota != nil { update.growth?.quotaUsed += 1 }
    // A task that was skipped earlier no longer counts as skipped.
    if let key, let reason = skipReason(of: key, update) { update.growth?.countSkipped(-1, for: reason) }
    return true
  }

  /// Counts a skipped task. A task with a key is counted only once, under the first reason for which it was skipped.
  mutating func skip(_ key: OnceKey?, for reason: String, staging update: inout Update) {
    if let key {
      guard !contains(key), skipReason(of: key, update) == nil else { return }
      if update.growth?.skipped.values.reduce(0, +) ?? 0 < Self.maxSkipKeys {
        stage(Self.skipKey(key, Self.salt(reason)), in: &update)
      }
    }
    update.growth?.countSkipped(1, for: reason)
  }

  private mutating func stage(_ derived: OnceKey, in update: inout Update) {
    stagedKeys.insert(derived)
    update.derivedKeys.append(derived)
  }

  /// The reason for which the task with this key was skipped earlier, or nil if no skip is remembered.
  private func skipReason(of key: OnceKey, _ update: Update) -> String? {
    update.growth?.skipped.keys.filter { contains(Self.skipKey(key, Self.salt($0))) }.min()
  }

  private static func salt(_ reason: String) -> UInt64 { OnceKey(reason.utf8).hash }

  /// The synthetic key that marks `key` as skipped. `salt` is the hash of the reason.
  private static func skipKey(_ key: OnceKey, _ salt: UInt64) -> OnceKey { OnceKey(hash: TaskKey.mix(key.hash ^ salt)) }
}
