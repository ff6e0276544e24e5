import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Handles `/pools`, `/pools/{name}`, `/pools/{name}/items` and `/pools/{name}/close`.
///
/// A pool is a named collection of items, which are inputs that batches turn into tasks. Its items are either used once
/// or lent (reusable). A batch feeds a pool if its results become the pool's items.
///
/// A batch that is still being submitted holds a claim on each pool that it names, which prevents the pool's deletion.
/// A pool's `intake` writes new items to the journal.
///
/// Guarded by: the loop's thread.
final class PoolEndpoints {
  fileprivate let pools: PoolRegistry
  private let retention: BatchRetention
  private let keys: IdempotencyKeys
  fileprivate let journal: Journal
  /// Limits the memory of all requests that are buffered until they are complete.
  fileprivate let memoryBudget: RequestMemoryBudget
  /// Limits the journal space that additions may use.
  fileprivate let quota: AdditionQuota
  private let log: Log

  init(
    _ pools: PoolRegistry, retention: BatchRetention, keys: IdempotencyKeys, journal: Journal,
    memoryBudget: RequestMemoryBudget, quota: AdditionQuota, log: Log
  ) {
    self.pools = pools
    self.retention = retention
    self.keys = keys
    self.journal = journal
    self.memoryBudget = memoryBudget
    self.quota = quota
    self.log = log
  }

  private func find(_ name: String, _ exchange: HTTPExchange) throws(Problem) -> PoolRecord {
    guard PoolName.isValid(name) else { throw .badPoolName(name) }
    guard let pool = pools[name] else { throw .noPool(exchange.request.path) }
    return pool
  }

  func show(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    exchange.respond(json: PoolDocument.bytes(of: try find(name, exchange), pools))
  }

  /// Lists pools by name. The response's `next` field is the `?after=` value for the next page.
  func list(_ exchange: HTTPExchange) throws(Problem) {
    let query = RequestQuery(exchange)
    let limit = try query.integer(
      "limit", in: 1...CoordinatorLimits.maxPageSize, fallback: CoordinatorLimits.defaultPageSize)
    let after = query["after"] ?? ""
    guard after.isEmpty || PoolName.isValid(after) else { throw .badParameter("after", after, "a pool name") }
    let remaining = pools.all.drop { $0.name <= after }
    var writer = JSONWriter()
    writer.object { document in
      document.array("pools") { array in
        for pool in remaining.prefix(limit) { PoolDocument.write(pool, pools, into: &array) }
      }
      if remaining.count > limit, let last = remaining.prefix(limit).last { document.member("next", last.name) }
    }
    exchange.respond(json: writer.bytes)
  }

  func delete(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    let pool = try find(name, exchange)
    let batches = pools.batches(of: pool) + pools.batches(feeding: pool)
    guard batches.isEmpty, pool.claims == 0, pool.intake.isIdle else {
      throw .poolInUse(exchange.request.path, by: batches.map(\.text))
    }
    log.audit(.dropPool, pool.name, by: exchange)
    pools.remove(pool) { exchange.respond(status: 204) }
  }

  func close(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    let pool = try find(name, exchange)
    if let failure { throw failure }
    if let batch = pools.batches(feeding: pool).first { throw .poolIsFed(pool.name, by: batch) }
    // A batch that is still being submitted will feed this pool.
    if pool.pendingProducerCount > 0 { throw .poolIsClaimed }
    log.audit(.closePool, pool.name, by: exchange)
    pool.intake.close { [pools] problem in
      if let problem { return exchange.respond(problem) }
      exchange.respond(json: PoolDocument.bytes(of: pool, pools))
    }
  }

  // MARK: Items

  func addItems(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    guard PoolName.isValid(name) else { throw .badPoolName(name) }
    let head = try SubmissionHead(of: .items, exchange)
    let pool = pools[name]
    try keys.performOnce(exchange, head, in: .pool(name: name, id: pool?.id)) { [pools] _ in
      // The pool may have been deleted while the body was read.
      guard let pool, pools[name] === pool else { return exchange.respond(.keyReused) }
      exchange.respond(json: PoolDocument.bytes(of: pool, pools))
    } perform: { reservation throws(Problem) in
      let addition = ItemAddition(exchange, head, reservation, to: name, self)
      if let problem = addition.rejection { throw problem }
      SubmissionReader(exchange, head, for: addition).start()
    }
  }

  /// The error response while the journal cannot be written.
  fileprivate var failure: Problem? { journal.engine.failure.map { .noSpace($0) } }

  /// The error response if the storage limit is reached, even after deleting finished batches to free space.
  fileprivate var storageRefusal: Problem? { retention.freeSpace() ? nil : retention.refusal }
}

/// One request that adds items to a pool. The items are buffered in memory, so an invalid request stores nothing and
/// does not create the pool.
///
/// Guarded by: the loop's thread. The `SubmissionReader` that reads the body keeps this object alive, and afterwards
/// the pool's intake does.
private final class ItemAddition: SubmissionReceiver {
  /// The items that were read from the body so far.
  let draft: ItemDraft
  private let exchange: HTTPExchange
  private let head: SubmissionHead
  private let reservation: IdempotencyKeys.Reservation?
  private let name: String
  private let endpoint: PoolEndpoints

  init(
    _ exchange: HTTPExchange, _ head: SubmissionHead, _ reservation: IdempotencyKeys.Reservation?, to name: String,
    _ endpoint: PoolEndpoints
  ) {
    self.exchange = exchange
    self.head = head
    self.reservation = reservation
    self.name = name
    self.endpoint = endpoint
    draft = ItemDraft { [endpoint] in endpoint.memoryBudget.usedBytes += $0 }
  }

  /// The mode that the request asks for with `?reuse=`, or nil if it does not specify one.
  private var use: Pool.Use? { head.options.reuse.map { .lent($0) } }

  private var isReusable: Bool { use != nil || endpoint.pools[name]?.isLent == true }

  /// The journal space that the request needs. Reusable items do not create tasks by themselves, so no space is
  /// reserved for tasks and results.
  private var footprint: Footprint { isReusable ? Footprint(stored: draft.footprint.stored) : draft.footprint }

  var rejection: Problem? {
    if let problem = endpoint.failure ?? endpoint.storageRefusal { return problem }
    if endpoint.pools[name]?.intake.isClosed == true { return .closedPool(name) }
    // Reject a `?reuse=` that conflicts with the pool's existing mode.
    if let problem = endpoint.pools.obstacle(to: use, of: name) { return problem }
    if draft.bytes > CoordinatorLimits.maxAdditionBytes { return .itemsTooLarge }
    guard endpoint.quota.admits(footprint, heldBytes: endpoint.pools.storedBytes(of: name)) else {
      return .overQuota(endpoint.quota, pool: name, isReusable: isReusable)
    }
    return endpoint.memoryBudget.isFull ? .requestMemoryExhausted : nil
  }

  /// Does nothing, because nothing is written while the body is read. `rejection` limits the buffered size instead.
  func applyBackpressure(to reader: SubmissionReader<ItemAddition>) {}

  let tooLargeHint = "send the items in several requests."

  func applySettings(_ document: SubmissionDocument) {}

  /// Writes the items to the pool, creating the pool if needed, and responds once they are durable.
  func accept(_ digest: BodyDigest) {
    if let problem = rejection { return refuse(problem) }
    let pool: PoolRecord
    do throws(Problem) { pool = try endpoint.pools.open(name) } catch { return refuse(error) }
    // The idempotency key and digest are stored with the items, so that a repeated request is recognized.
    let origin = reservation.map { ItemOrigin.call($0.addition(of: digest)) }
    let items = draft.takeItems()
    // The first request that contains items decides whether the pool's items are single-use or reusable.
    let use = use ?? (items.isEmpty ? .undecided : .once)
    endpoint.quota.reserve(footprint)
    pool.intake.add(ItemOffer(items, use, from: origin)) { [self, footprint] problem in
      endpoint.quota.release(footprint)
      if let problem { return refuse(problem) }
      reservation?.bind(digest, in: .pool(name: name, id: pool.id), destination: pool.id, receipt: nil)
      if reservation != nil { pool.hasKeys = true }
      endpoint.memoryBudget.usedBytes -= draft.bytes
      exchange.respond(
        status: 202, headers: ["Location": "/pools/\(name)"], json: PoolDocument.bytes(of: pool, endpoint.pools))
    }
  }

  func refuse(_ problem: Problem) {
    endpoint.memoryBudget.usedBytes -= draft.bytes
    reservation?.release()
    exchange.respond(problem)
  }
}

extension Problem {
  fileprivate static func badPoolName(_ name: String) -> Problem {
    .badRequest("'\(name)' is not a valid pool name: \(PoolName.rule).")
  }

  fileprivate static func noPool(_ path: String) -> Problem {
    Problem(
      status: 404, code: "no_pool", title: "No such pool",
      detail: "GET /pools lists the pools; POST /pools/{name}/items creates one.", instance: path)
  }

  fileprivate static func poolInUse(_ path: String, by batches: [String]) -> Problem {
    let reason = batches.isEmpty ? "A request to it is in progress" : "It is used by \(batches.joined(separator: ", "))"
    return Problem(
      status: 409, code: "pool_in_use", title: "The pool is in use",
      detail: "\(reason). Wait for that to finish, or cancel it.", instance: path)
  }

  /// A pool cannot be closed while a batch feeds it, because the batch's later results would be lost.
  fileprivate static func poolIsFed(_ name: String, by batch: UUIDv7) -> Problem {
    Problem(
      status: 409, code: "pool_in_use", title: "The pool receives the results of a batch",
      detail: "The batch \(batch.text) puts its results into \(name), and closes it when it ends. To end it now, "
        + "cancel that batch.")
  }

  fileprivate static func overQuota(_ quota: AdditionQuota, pool name: String, isReusable: Bool) -> Problem {
    let cleanupAdvice =
      isReusable
      ? "delete this pool once its items are no longer needed (`ignareo pool \(name) drop`)"
      : "close this pool (`ignareo pool \(name) close`), which lets retention delete it and its batches once its "
        + "items are used"
    return quota.refusal(
      instance: "/pools/\(name)", fix: "continue with a new pool and batch and \(cleanupAdvice)")
  }

  fileprivate static let itemsTooLarge = Problem(
    status: 413, code: "too_large", title: "The request is too large; nothing was stored",
    detail: "One request can add at most \(CoordinatorLimits.maxAdditionBytes) bytes of items (64 MiB), "
      + "counting \(CoordinatorLimits.bufferedTaskOverheadBytes) extra bytes for each; send them in several requests.")
}
