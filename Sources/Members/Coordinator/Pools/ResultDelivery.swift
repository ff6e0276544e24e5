import Batch
import Clockwork
import JSON
import Loop
import Net

/// Puts the value of each of a batch's tasks that is ok into a pool, when the journal machine asks for that.
///
/// The record that makes items the pool's says up to which result they go: a coordinator that is started again goes on
/// behind it.
/// Guarded by: the loop's thread.
final class ResultDelivery: @unchecked Sendable {
  /// Until it ends, which lets go of this.
  private let batch: BatchRecord
  private let book: PoolBook
  let pool: PoolRecord

  init(of batch: BatchRecord, to pool: PoolRecord, _ book: PoolBook) {
    (self.batch, self.pool, self.book) = (batch, pool, book)
  }

  /// Delivers the first of these results.
  func deliver(after seq: Int, through last: Int) {
    let retry = { [self] in retryLater { [self] in deliver(after: seq, through: last) } }
    batch.journal.readResults(after: seq, through: last, upTo: CoordinatorLimits.deliveredBytes) { [self] read in
      guard case .success(let lines) = read else { return retry() }
      let end = lines.last?.seq ?? last
      // They were durable: what is gone is damaged. A coordinator that starts again runs those tasks anew.
      let lost = end - seq - lines.count
      if lost > 0 {
        batch.noteLostResults(lost)
        book.log.error("results_undelivered", ["batch": batch.id.text, "pool": pool.name, "lost": "\(lost)"])
      }
      let good = lines.filter { $0.status == .ok }
      // A single value may have 64 MiB.
      BackgroundThread.offloadIfLarge(good.reduce(0) { $0 + $1.bytes.count }, on: book.loop, { Self.values(of: good) })
      {
        [self] in offer($0, through: end, retry)
      }
    }
  }

  private static func values(of lines: [ResultLine]) -> [ArraySlice<UInt8>] {
    lines.compactMap { line in JSONValue(trusted: line.bytes.dropLast())["value"].map { Array($0.bytes)[...] } }
  }

  private func offer(_ values: [ArraySlice<UInt8>], through last: Int, _ retry: @escaping () -> Void) {
    guard !values.isEmpty else { return delivered(through: last) }
    guard !pool.intake.isClosed else {
      // Nobody closes a pool that is fed, but for a coordinator that ended in between.
      book.log.error("results_undelivered", ["batch": batch.id.text, "pool": pool.name, "cause": "it is closed"])
      return delivered(through: batch.resultCount)
    }
    pool.wasFed = true
    pool.intake.add(ItemOffer(values, .once, from: .results(of: batch.id, through: last))) { [self] problem in
      if problem == nil { delivered(through: last) } else { retry() }
    }
  }

  private func delivered(through last: Int) { book.journal.writer.feed(.delivered(batch.id, through: last)) }

  private func retryLater(_ step: @escaping () -> Void) {
    book.loop.schedule(after: CoordinatorLimits.feedRetry) { [self] in if batch.delivery === self { step() } }
  }

  /// All results are delivered. Closes the pool unless another batch still feeds it, and calls `then`.
  func finish(_ then: @escaping () -> Void) {
    // A batch without a good result has fed it, too: the next one shall find it so, also with another coordinator.
    if !pool.wasFed {
      pool.intake.add(ItemOffer([], .once, from: .results(of: batch.id, through: batch.resultCount))) { _ in }
      pool.wasFed = true
    }
    guard book.batches(feeding: pool).allSatisfy({ $0 == batch.id }), pool.feedersToCome == 0 else {
      pool.closesWhenUnfed = true
      book.endDelivery(of: batch)
      return then()
    }
    pool.intake.close { [self] problem in
      guard problem == nil else { return retryLater { [self] in finish(then) } }
      book.endDelivery(of: batch)
      then()
    }
  }
}

extension PoolBook {
  /// Batches that put their results into the pool, the oldest first.
  func batches(feeding pool: PoolRecord) -> [UUIDv7] {
    deliveries.filter { $0.value.pool === pool }.map(\.key).sorted()
  }

  /// Why a batch that takes from these pools cannot feed this one; nil where it can.
  func obstacle(toFeeding name: String, takingFrom sources: [String]) -> Problem? {
    guard !sources.contains(name) else { return .feedsItself(name) }
    guard let pool = self[name], !beginsAnew(pool) else { return nil }
    if pool.intake.isClosed { return .closedPool(name) }
    return leads(from: pool, to: sources) ? .feedsItself(name) : nil
  }

  /// The pool that is to get the results of a batch which is being submitted.
  func claim(resultsTo name: String) throws(Problem) -> PoolRecord {
    renewIfUsedUp(name)
    let pool = try open(name)
    (pool.claims, pool.feedersToCome) = (pool.claims + 1, pool.feedersToCome + 1)
    return pool
  }

  /// The batch feeds it by now, or never will.
  func endClaim(toFeed pool: PoolRecord) {
    pool.feedersToCome -= 1
    guard pool.closesWhenUnfed, pool.feedersToCome == 0, batches(feeding: pool).isEmpty else { return }
    pool.intake.close { _ in }
  }

  /// A pool that batches have fed, and that is used up, begins anew with the next batch that names it: the same two
  /// batches can be run again tomorrow, whatever became of them today. One that people bring items to stays closed, and
  /// so do the keys of their calls.
  func renewIfUsedUp(_ name: String) {
    if let pool = self[name], beginsAnew(pool) { remove(pool) }
  }

  private func beginsAnew(_ pool: PoolRecord) -> Bool {
    pool.wasFed && keys[pool.name]?.isEmpty != false && isUsedUp(pool)
  }

  /// Whether what comes into a pool may come back into one of these, over however many batches: none of them would end.
  private func leads(from pool: PoolRecord, to ends: [String]) -> Bool {
    var (left, seen) = ([pool], Set([pool.id]))
    while let next = left.popLast() {
      if ends.contains(next.name) { return true }
      for batch in batches(of: next) {
        if let target = deliveries[batch]?.pool, seen.insert(target.id).inserted { left.append(target) }
      }
    }
    return false
  }

  /// Lets the journal machine deliver the batch's results, if it names a pool for them.
  func deliverResults(of batch: BatchRecord) {
    guard let target = batch.manifest.resultsTo else { return }
    guard let pool = self[target.name], pool.id == target.pool else {
      log.error(
        "results_pool_missing",
        ["batch": batch.id.text, "pool": target.name, "effect": "its results are stored only in the batch"])
      return
    }
    let delivery = ResultDelivery(of: batch, to: pool, self)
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
