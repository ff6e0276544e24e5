import Batch
import Clockwork
import JSON
import Loop
import Net

/// Implements a batch's `results_to` option: adds the value of each successful task to a pool (a named list of items
/// from which other batches build their tasks). Such a batch is said to feed the pool. The journal's state machine
/// decides when results are delivered.
///
/// The journal record that adds the items also stores the sequence number of the last delivered result, so a restarted
/// coordinator resumes after that result.
///
/// Guarded by: the loop's thread.
final class ResultDelivery: @unchecked Sendable {
  /// Forms a reference cycle with `batch.delivery`, which `endDelivery` breaks.
  private let batch: BatchRecord
  private let pools: PoolRegistry
  private let writer: JournalWriter
  let pool: PoolRecord

  init(of batch: BatchRecord, to pool: PoolRecord, _ pools: PoolRegistry, writer: JournalWriter) {
    self.batch = batch
    self.pool = pool
    self.pools = pools
    self.writer = writer
  }

  /// Delivers the results with sequence numbers in `seq + 1...last`, or as many as fit in one read.
  func deliver(after seq: Int, through last: Int) {
    let retry = { [self] in retryLater { [self] in deliver(after: seq, through: last) } }
    batch.journal.readResults(after: seq, through: last, upTo: CoordinatorLimits.copiedResultBytesPerStep) {
      [self] read in
      guard case .success(let lines) = read else { return retry() }
      let lastRead = lines.last?.seq ?? last
      // These results were durable, so any that are missing are corrupt. A restarted coordinator reruns their tasks.
      let lost = lastRead - seq - lines.count
      if lost > 0 {
        batch.recordLostResults(lost)
        pools.log.error("results_undelivered", ["batch": batch.id.text, "pool": pool.name, "lost": "\(lost)"])
      }
      let successes = lines.filter { $0.status == .ok }
      // Parse large results off the event loop, because a single value can be 64 MiB.
      BackgroundThread.offloadIfLarge(
        successes.reduce(0) { $0 + $1.bytes.count }, on: pools.loop, { Self.values(of: successes) }
      ) {
        [self] in addToPool($0, through: lastRead, retry)
      }
    }
  }

  private static func values(of lines: [ResultLine]) -> [ArraySlice<UInt8>] {
    // `dropLast` removes the line's newline.
    lines.compactMap { line in JSONValue(trusted: line.bytes.dropLast())["value"].map { Array($0.bytes)[...] } }
  }

  /// Adds the values of the results up to sequence number `last` to the pool. Calls `retry` if they cannot be stored.
  private func addToPool(_ values: [ArraySlice<UInt8>], through last: Int, _ retry: @escaping () -> Void) {
    guard !values.isEmpty else { return delivered(through: last) }
    guard !pool.intake.isClosed else {
      // A pool that is being fed can be closed only if an earlier coordinator stopped partway through.
      pools.log.error("results_undelivered", ["batch": batch.id.text, "pool": pool.name, "cause": "it is closed"])
      return delivered(through: batch.resultCount)
    }
    pool.wasFed = true
    pool.intake.add(ItemOffer(values, .once, from: .results(of: batch.id, through: last))) { [self] problem in
      if problem == nil { delivered(through: last) } else { retry() }
    }
  }

  /// Reports to the journal's state machine that the results up to sequence number `last` are delivered.
  private func delivered(through last: Int) { writer.feed(.delivered(batch.id, through: last)) }

  /// Runs `step` after a delay, unless this delivery has ended by then.
  private func retryLater(_ step: @escaping () -> Void) {
    pools.loop.schedule(after: CoordinatorLimits.feedRetryDelay) { [self] in if batch.delivery === self { step() } }
  }

  /// Call this once all results are delivered. Closes the pool unless another batch still feeds it, and then calls
  /// `then`.
  func finish(_ then: @escaping () -> Void) {
    // A batch without successful results also counts as having fed the pool. An empty addition records that durably,
    // for later batches and later coordinators.
    if !pool.wasFed {
      pool.intake.add(ItemOffer([], .once, from: .results(of: batch.id, through: batch.resultCount))) { _ in }
      pool.wasFed = true
    }
    guard pools.batches(feeding: pool).allSatisfy({ $0 == batch.id }), pool.pendingProducerCount == 0 else {
      pool.closesWhenUnfed = true
      pools.endDelivery(of: batch)
      return then()
    }
    pool.intake.close { [self] problem in
      guard problem == nil else { return retryLater { [self] in finish(then) } }
      pools.endDelivery(of: batch)
      then()
    }
  }
}

/// Tracks which batches feed (deliver their results to) which pools.
extension PoolRegistry {
  /// The batches that deliver their results to the pool, oldest first.
  func batches(feeding pool: PoolRecord) -> [UUIDv7] {
    deliveries.filter { $0.value.pool === pool }.map(\.key).sorted()
  }

  /// Returns the error for a batch that takes items from the pools `sources` and would feed the pool `name`, or nil if
  /// that is allowed.
  func obstacle(toFeeding name: String, takingFrom sources: [String]) -> Problem? {
    guard !sources.contains(name) else { return .feedsItself(name) }
    guard let pool = self[name], !isRenewable(pool) else { return nil }
    if pool.intake.isClosed { return .closedPool(name) }
    return hasPath(from: pool, to: sources) ? .feedsItself(name) : nil
  }

  /// Opens and reserves the pool that will receive the results of a batch that is being submitted.
  func claim(resultsTo name: String) throws(Problem) -> PoolRecord {
    renewIfUsedUp(name)
    let pool = try open(name)
    pool.claims = pool.claims + 1
    pool.pendingProducerCount = pool.pendingProducerCount + 1
    return pool
  }

  /// Ends the reservation made by `claim(resultsTo:)`. Call this once the batch feeds the pool, or its submission has
  /// failed.
  func endClaim(toFeed pool: PoolRecord) {
    pool.pendingProducerCount -= 1
    guard pool.closesWhenUnfed, pool.pendingProducerCount == 0, batches(feeding: pool).isEmpty else { return }
    pool.intake.close { _ in }
  }

  /// Removes a pool that batches have fed and that is used up (no batch takes from it, and no items are left), so that
  /// the next batch that names it gets a fresh pool. The same pair of batches can thus be run again, however the last
  /// run ended. A pool to which clients have added items with idempotency keys stays closed and keeps those keys.
  func renewIfUsedUp(_ name: String) {
    if let pool = self[name], isRenewable(pool) { remove(pool) }
  }

  /// Whether `renewIfUsedUp` would remove the pool.
  private func isRenewable(_ pool: PoolRecord) -> Bool {
    pool.wasFed && !pool.hasKeys && isUsedUp(pool)
  }

  /// Whether items in `pool` can reach one of the pools named in `targets`, through any chain of batches. The batches
  /// in such a cycle would never end.
  private func hasPath(from pool: PoolRecord, to targets: [String]) -> Bool {
    var unvisited = [pool]
    var seen = Set([pool.id])
    while let next = unvisited.popLast() {
      if targets.contains(next.name) { return true }
      for batch in batches(of: next) {
        if let target = deliveries[batch]?.pool, seen.insert(target.id).inserted { unvisited.append(target) }
      }
    }
    return false
  }

  /// Sets up the delivery of the batch's results, if the batch names a pool for them.
  func deliverResults(of batch: BatchRecord) {
    guard let target = batch.manifest.resultsTo else { return }
    guard let pool = self[target.name], pool.id == target.pool else {
      log.error(
        "results_pool_missing",
        ["batch": batch.id.text, "pool": target.name, "effect": "its results are stored only in the batch"])
      return
    }
    let delivery = ResultDelivery(of: batch, to: pool, self, writer: journal.writer)
    deliveries[batch.id] = delivery
    batch.delivery = delivery
  }

  fileprivate func endDelivery(of batch: BatchRecord) {
    batch.delivery = nil
    deliveries[batch.id] = nil
  }
}

extension Problem {
  fileprivate static func feedsItself(_ name: String) -> Problem {
    Problem(
      status: 409, code: "never_ends", title: "The batch would never end",
      detail: "Its results would go to \(name), which feeds its own tasks, directly or through other batches: a "
        + "pool is closed when the batch that feeds it ends. Name another pool in results_to.")
  }
}
