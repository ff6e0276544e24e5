import Batch
import Clockwork
import Net

/// Owns all idempotency keys, and ensures that a request with a key is performed at most once.
///
/// Guarded by: the loop's thread.
final class IdempotencyKeys: BatchObserver {
  /// The outcome of the first request with a key, which a repeated request gets too.
  struct Original {
    fileprivate let fingerprint: UInt64
    /// The batch that was created, or the batch, segment or pool that was added to.
    let destination: UUIDv7
    let receipt: TaskReceipt?
  }

  /// The exclusive right to perform the first request with a key. Its holder must call `bind` or `release` before it
  /// responds.
  struct Reservation {
    fileprivate let keys: IdempotencyKeys
    fileprivate let key: ScopedKey
    fileprivate let qualified: ScopedKey

    /// The record that is committed together with the request's tasks or items.
    func addition(of digest: BodyDigest) -> BatchManifest.Addition {
      BatchManifest.Addition(key: key.text, owner: key.owner, digest: digest.value, uptime: keys.uptime.now)
    }

    /// Remembers the key of an addition that has become durable.
    func bind(_ digest: BodyDigest, in scope: KeyScope, destination: UUIDv7, receipt: TaskReceipt?) {
      release()
      guard let scope = scope.inTable else { return }
      let entry = KeyEntry(key.hash(in: scope), fingerprint: digest.value.fingerprint, receipt: receipt)
      keys.additions.insert(entry, in: scope, destination: destination)
    }

    /// Ends a request that stored nothing, or a submission, whose key is bound when its batch is added.
    func release() { keys.reserved.remove(qualified) }
  }

  let submissions: SubmissionKeys
  let additions: AdditionKeys
  /// The keys of accepted requests that were lost in a database failover.
  var lost = LostKeys()
  /// The qualified keys of the requests in progress.
  private var reserved: Set<ScopedKey> = []
  private let journal: Journal
  private let uptime: CumulativeUptime

  /// - Parameter memory: the coordinator's memory budget, in bytes.
  init(journal: Journal, uptime: CumulativeUptime, keep: Retention, memory: Int) {
    self.journal = journal
    self.uptime = uptime
    submissions = SubmissionKeys(journal: journal, uptime: uptime)
    additions = AdditionKeys(uptime: uptime, keep: keep, memory: memory)
  }

  // MARK: Requests

  /// Performs a request, unless its key was used before. A repeated request must have the same query and body.
  ///
  /// - Parameters:
  ///   - replay: responds to a repeated request.
  ///   - perform: starts a new request. It gets nil if the request has no key. If it throws, the key is released.
  func performOnce(
    _ exchange: HTTPExchange, _ head: SubmissionHead, in scope: KeyScope, replay: @escaping (Original) -> Void,
    perform: (Reservation?) throws(Problem) -> Void
  ) throws(Problem) {
    guard let key = head.scopedKey(of: exchange) else { return try perform(nil) }
    let qualified = scope.qualify(key)
    if let original = try lookUp(key, qualified, in: scope) {
      return head.readDigest(of: exchange) { digest in
        if digest.fingerprint == original.fingerprint { replay(original) } else { exchange.respond(.keyReused) }
      }
    }
    try makeSpace(in: scope)
    let reservation = Reservation(keys: self, key: key, qualified: qualified)
    reserved.insert(qualified)
    do { try perform(reservation) } catch {
      reservation.release()
      throw error
    }
  }

  /// Returns the batch that was submitted with the key, or nil if the key is unused.
  func batch(of key: ScopedKey) throws(Problem) -> UUIDv7? { try lookUp(key, key, in: .submissions)?.destination }

  /// Whether a submission has had the key, even if its batch is gone or not complete yet.
  func isUsed(_ key: ScopedKey) -> Bool { submissions[key] != nil || reserved.contains(key) || lost.contains(key) }

  /// Returns nil if the key is unused. Throws if it is used, but there is no outcome to return.
  private func lookUp(_ key: ScopedKey, _ qualified: ScopedKey, in scope: KeyScope) throws(Problem) -> Original? {
    if let original = try original(of: key, in: scope) { return original }
    guard !reserved.contains(qualified) else { throw .keyInUse }
    // The key looks unused, but a database failover may have lost its request, whose tasks may have run.
    try lost.check(qualified)
    if case .queue(let membership) = scope { try lost.check(key, ofDeletedSegmentIn: membership.queue) }
    return nil
  }

  private func original(of key: ScopedKey, in scope: KeyScope) throws(Problem) -> Original? {
    switch scope {
    case .submissions:
      guard let use = submissions[key] else { return nil }
      guard case .accepted(let digest, let batch) = use else { throw .batchGone(key.text) }
      return Original(fingerprint: digest.fingerprint, destination: batch, receipt: nil)
    case .endedBatch(let batch, let addition):
      return addition.map { Original(fingerprint: $0.digest.fingerprint, destination: batch, receipt: $0.receipt) }
    case .queue, .openBatch, .closedBatch, .pool:
      guard let scope = scope.inTable, let (entry, destination) = additions.find(key, in: scope) else { return nil }
      return Original(fingerprint: entry.fingerprint, destination: destination, receipt: entry.receipt)
    }
  }

  /// The key of the request that creates a pool needs no check, because the number of pools is bounded.
  private func makeSpace(in scope: KeyScope) throws(Problem) {
    if case .closedBatch = scope { return }
    guard let inTable = scope.inTable else { return }
    // A full disk leaves no budget, and no key must be forgotten for a request that fails anyway.
    if let failure = journal.engine.failure { throw .noSpace(failure) }
    guard additions.makeSpace(for: inTable, pending: reserved.count) else {
      throw additions.refusal(instance: scope.path)
    }
  }

  // MARK: Retention

  /// Forgets some expired keys, and deletes at most `limit` records of them from the journal.
  ///
  /// - Parameter oldestEnd: retention deletes the batches that ended before this time.
  /// - Returns: whether more may have expired.
  func deleteExpired(upTo limit: Int, oldestEnd: Int64) -> Bool {
    var count = submissions.deleteExpired(upTo: limit)
    // A lost key is remembered for as long as it would have been if its batch had not been lost.
    let lostBefore = min(oldestEnd, uptime.now - CoordinatorLimits.idempotencyKeyRetentionMilliseconds)
    while count < limit, let record = lost.removeFirst(lostBefore: lostBefore) {
      count += 1
      journal.engine.drop(record, leavesTombstone: false) {}
    }
    return additions.sweep() || count == limit
  }

  func batchAdded(_ batch: AddedBatch) { submissions.batchAdded(batch) }

  func batchEnded(_ batch: BatchRecord) { additions.remove(.batchOrPool(batch.id)) }

  func batchRemoved(_ removal: inout BatchRemoval) { submissions.batchRemoved(&removal) }
}
