import Batch
import Clockwork
import Net

/// Runs the `AdditionKeyTable` on the coordinator's clock, and words its refusals.
///
/// Guarded by: the loop's thread.
final class AdditionKeys {
  typealias Scope = AdditionKeyTable.Scope

  /// Called with the ID of a queue that has forgotten keys.
  var onForgotten: (UUIDv7) -> Void = { _ in }
  var storageLimit: StorageLimit { didSet { table.budget.storageBytes = storageLimit.bytes } }
  private(set) var table: AdditionKeyTable
  private let uptime: CumulativeUptime

  init(uptime: CumulativeUptime, keep: Retention, memory: Int) {
    self.uptime = uptime
    storageLimit = StorageLimit(keepBytes: keep.bytes)
    table = AdditionKeyTable(
      budget: KeyBudget(memoryBytes: memory, storageBytes: keep.bytes),
      lifetime: max(keep.ageInMilliseconds, CoordinatorLimits.idempotencyKeyRetentionMilliseconds),
      seed: .random(in: 0...UInt64.max))
  }

  /// A key that was stored without an owner matches every client.
  func find(_ key: ScopedKey, in scope: Scope) -> (entry: KeyEntry, destination: UUIDv7)? {
    table.find(key.hash(in: scope)) ?? (key.owner == nil ? nil : table.find(key.unowned.hash(in: scope)))
  }

  func insert(_ entry: KeyEntry, in scope: Scope, destination: UUIDv7) {
    table.insert(entry, in: scope, destination: destination, at: uptime.now)
  }

  /// Returns whether the scope may add a key. `pending` counts the requests in progress.
  @discardableResult func makeSpace(for scope: Scope, pending: Int = 0) -> Bool {
    defer { reportForgotten() }
    return table.makeSpace(for: scope, pending: pending, at: uptime.now)
  }

  func seal(_ segment: UUIDv7, in scope: Scope) -> [KeyPage] { table.seal(segment, in: scope) }

  func remove(_ scope: Scope) { table.remove(scope) }

  /// Forgets a bounded number of keys that are no longer needed, and returns whether there may be more.
  func sweep() -> Bool {
    defer { reportForgotten() }
    // Another program may have filled the disk for a moment, so that limit displaces keys only for new ones.
    return table.sweep(upTo: CoordinatorLimits.keyPagesPerTurn, enforcesBudget: !storageLimit.isDisk, at: uptime.now)
  }

  private func reportForgotten() {
    for case .queue(let id) in table.takeShrunkScopes() { onForgotten(id) }
  }

  // MARK: Startup

  func reserveCapacity(_ keyCount: Int) { table.reserveCapacity(keyCount) }

  /// Adds the key of an addition that an earlier coordinator accepted, unless that addition is known already.
  ///
  /// - Parameter endedAt: when the destination ended. It bounds the time of a key that was stored without one.
  func restore(_ addition: BatchManifest.Addition, in scope: Scope, destination: UUIDv7, endedAt: Int64? = nil) {
    let hash = addition.scopedKey.hash(in: scope)
    let entry = KeyEntry(hash, fingerprint: addition.digest.fingerprint, receipt: addition.receipt)
    if let known = table.find(hash), known == (entry, destination) { return }
    makeSpace(for: scope)
    table.load(entry, in: scope, destination: destination, at: plausible(addition.uptime ?? endedAt ?? uptime.now))
  }

  /// Adds a page of a key log, and returns the time that it has in the table.
  func restore(_ page: consuming KeyPage, in scope: Scope) -> Int64 {
    page.time = plausible(page.time)
    makeSpace(for: scope)
    table.load(page, in: scope)
    return page.time
  }

  /// After a crash, a stored time may be ahead of the clock by the interval at which that is saved, but not by more.
  private func plausible(_ time: Int64) -> Int64 {
    min(time, uptime.now + CoordinatorLimits.retentionInterval.inNanoseconds / 1_000_000)
  }

  // MARK: Refusals

  func refuses(_ scope: Scope) -> Bool { table.refuses(scope, at: uptime.now) }

  /// Says why additions are refused, and which flag to raise. It has no final period.
  var shortage: String {
    let budget = table.budget
    let limit = budget.isLimitedByMemory ? "--memory" : storageLimit.name
    let remedy = budget.isLimitedByMemory ? "raise --memory" : storageLimit.remedy
    return "an eighth of \(limit) holds \(budget.capacity.grouped) idempotency keys, and each is kept for at least "
      + "ten minutes. Add more in each request, or \(remedy)"
  }

  func refusal(instance: String) -> Problem {
    Problem(
      status: 503, code: "full", title: "There are too many recent idempotency keys; nothing was stored",
      detail: "Retry with the same key when older ones have expired: \(shortage).", instance: instance, retryAfter: 1)
  }
}
