import Batch
import Clockwork
import JSON
import Loop
import Messages
import Net

/// The registry of all pools and of the batches that take from them. A pool is a collection of input values (items),
/// which are either used once or lent to tasks repeatedly. A batch with a task template takes one item from each of its
/// pools to build a task.
///
/// `PoolMachine` is the state machine that assigns items to batches, and this class performs its effects. Each such
/// batch has a `PoolFeeder`, which builds the tasks. Feeders take turns, so that only a few run at once.
///
/// Guarded by: the loop's thread, which `feed` asserts.
final class PoolRegistry: @unchecked Sendable {
  let retention: BatchRetention
  let loop: EventLoop
  let journal: Journal
  let log: Log
  let keys: AdditionKeys
  private let registry: BatchRegistry
  private let dispatcher: Dispatcher
  /// Knows which pools may be out of date because this coordinator runs on a stale copy of the journal.
  private let fencing: Fencing
  private var machine = PoolMachine()
  var byName: [String: PoolRecord] = [:]
  private var byID: [UUIDv7: PoolRecord] = [:]
  private var feeders: [UUIDv7: PoolFeeder] = [:]
  /// The delivery of each batch's results to its destination pool, by batch ID.
  var deliveries: [UUIDv7: ResultDelivery] = [:]
  /// How long items are held back before they return to their pool, after their task failed without side effects.
  var itemBackoff = CoordinatorLimits.itemReturnDelay
  /// The inputs that `feed` has yet to pass to the machine.
  private var inputs: [PoolMachine.Input] = []
  /// Whether `feed` is running. A reentrant call only queues its input.
  private var isFeeding = false
  /// Whether `scheduleRefill` has a report to the machine pending.
  private var isRefillScheduled = false
  /// Whether the coordinator is shutting down, so that no more tasks are created.
  private var isDraining = false
  /// The feeders that are waiting for their turn.
  private var waitingFeeders: [PoolFeeder] = []
  private var runningFeederCount = 0
  /// The timer of `enqueueLater`.
  private var retryTimer: LoopTimer?
  /// The pools as recovered from the journal, which are needed while the batches are restored at startup. Nil
  /// afterward.
  var restoredPools: RestoredPools?
  /// Pools that are not served, because a batch that may use their items is unreadable. Backups still include them.
  var withheld: [UUIDv7] = []
  private var random = SystemRandomNumberGenerator()

  init(
    dispatcher: Dispatcher, registry: BatchRegistry, retention: BatchRetention, journal: Journal, fencing: Fencing,
    keys: AdditionKeys, loop: EventLoop, log: Log
  ) {
    self.keys = keys
    self.dispatcher = dispatcher
    self.registry = registry
    self.fencing = fencing
    self.loop = loop
    self.log = log
    self.retention = retention
    self.journal = journal
    dispatcher.onInputHandled = { [unowned self] in scheduleRefill() }
    retention.dropUsedUpPool = { [unowned self] in dropUsedUp(since: nil) }
    retention.hasUsedUpPool = { [unowned self] in byName.values.contains(where: isUsedUp) }
    journal.writer.onItemsAdded = { [weak self] in self?.itemsAdded($1, to: $0) }
    journal.writer.onPoolClosed = { [weak self] in self?.feed(.poolClosed($0)) }
  }

  // MARK: Pools

  subscript(name: String) -> PoolRecord? { byName[name] }

  /// All pools, sorted by name.
  var all: [PoolRecord] { byName.values.sorted { $0.name < $1.name } }

  /// The machine's state of the pool, such as how many of its items are free.
  func state(of pool: PoolRecord) -> Pool { machine[pool.id] ?? Pool() }

  /// Whether the pool has single-use items left, or may still get some.
  func hasUnusedItems(_ pool: PoolRecord) -> Bool { !pool.isLent && !state(of: pool).isExhausted }

  /// The batches that take items from the pool.
  func batches(of pool: PoolRecord) -> [UUIDv7] { machine.batches(of: pool.id) }

  /// The bytes that a pool occupies in the journal. This includes the batches built from its single-use items, which
  /// account for most of the bytes of a pool of URLs.
  func storedBytes(of name: String) -> Int {
    guard let pool = byName[name] else { return 0 }
    let takers = pool.isLent ? [] : batches(of: pool).compactMap { registry[$0] }
    return takers.reduce(pool.journal.account.footprint.stored) { $0 + $1.journal.account.footprint.stored }
  }

  /// Returns the pool with this name, and creates it if it does not exist.
  func open(_ name: String) throws(Problem) -> PoolRecord {
    if let pool = byName[name] { return pool }
    guard byName.count < CoordinatorLimits.maxPools else { throw .tooManyPools }
    let manifest = PoolManifest(
      id: UUIDv7(at: WallClock.now, using: &random), name: name, createdAt: WallClock.now, use: .undecided)
    let pool = PoolRecord(manifest, journal.createPool(manifest), journal.writer)
    register(pool, Pool())
    return pool
  }

  /// Adds a new or restored pool to this registry and to the machine.
  func register(_ pool: PoolRecord, _ state: Pool) {
    byName[pool.name] = pool
    byID[pool.id] = pool
    feed(.poolAdded(pool.id, state))
  }

  /// Deletes a pool, and calls `then` once the deletion is durable.
  func remove(_ pool: PoolRecord, _ then: @escaping () -> Void = {}) {
    byName[pool.name] = nil
    byID[pool.id] = nil
    keys.remove(.batchOrPool(pool.id))
    feed(.poolRemoved(pool.id))
    journal.writer.feed(.removePool(pool.id, journal.writer.request { _ in then() }))
  }

  /// The number of pools, and the total numbers of their items that are free and that tasks hold.
  var totals: (pools: Int, free: Int, leased: Int) {
    byName.values.reduce(into: (byName.count, 0, 0)) { sums, pool in
      let state = state(of: pool)
      sums = (sums.0, sums.1 + state.free, sums.2 + state.leased)
    }
  }

  /// Returns the error for a request that sets the named pool to the mode `use` (single-use or lent), or nil if that
  /// mode is allowed.
  func obstacle(to use: Pool.Use?, of name: String) -> Problem? {
    guard let use else { return nil }
    guard let pool = byName[name] else { return nil }
    guard pool.use == .undecided else { return pool.use == use ? nil : .reuseMismatch(pool) }
    // The mode is still undecided. Lending is refused if it could leave a batch with only reusable pools, because that
    // batch would create tasks forever.
    guard case .lent = use else { return nil }
    if pool.claims > 0 { return .poolIsClaimed }
    // Find a batch that still takes items, and whose other pools are all reusable already.
    let endless = machine.batches(of: pool.id).first { id in
      machine.isTaking(id) && feeders[id]?.sources.allSatisfy { $0 === pool || $0?.isLent == true } == true
    }
    return endless.map { .neverEnds(batch: $0, pool: name) }
  }

  /// Called when added items have become durable.
  private func itemsAdded(_ count: Int, to id: UUIDv7) {
    guard let pool = byID[id] else { return }
    // The first addition can decide the pool's mode, so pass that on to the machine.
    if state(of: pool).use != pool.use { feed(.use(pool.id, pool.use)) }
    feed(.itemsAdded(pool.id, count))
  }

  // MARK: Batches

  /// Opens the pools of a batch that is being submitted, and protects them from deletion until `release` is called.
  func claim(_ names: [String]) throws(Problem) -> [PoolRecord] {
    guard !names.allSatisfy({ byName[$0]?.isLent == true }) else {
      throw .onlyReusablePools(names)
    }
    for pool in names.compactMap({ byName[$0] }) where hasUnusedItems(pool) {
      // This coordinator may be running on a stale copy of the journal, such as a restored backup. `dataDoubt` covers
      // the pools whose items another coordinator may then already have used.
      if fencing.dataDoubt.covers(pool: pool.id) { throw .poolInDoubt(pool.name) }
    }
    var pools: [PoolRecord] = []
    for name in names {
      // A used-up pool (closed, empty and unused) is replaced with a fresh one only if a batch has already taken from
      // it. If a producing batch left the pool empty, the first batch that takes from it must see the empty pool, and
      // end with nothing to do.
      if byName[name]?.wasTaken == true { renewIfUsedUp(name) }
      pools.append(try open(name))
    }
    for pool in pools { pool.claims += 1 }
    return pools
  }

  /// Ends the protection from deletion that `claim` gave these pools.
  func release(_ pools: [PoolRecord]) {
    for pool in pools { pool.claims -= 1 }
  }

  /// Starts or resumes a batch's use of pools: delivers its results if it has a destination pool, and builds its tasks
  /// if it has a template.
  func begin(_ batch: BatchRecord) {
    deliverResults(of: batch)
    guard let poolJoin = batch.manifest.poolJoin else { return }
    let template = template(of: batch)
    for source in poolJoin.sources { byID[source.pool]?.wasTaken = true }
    let feeder = PoolFeeder(batch, template, poolJoin.sources.map { byID[$0.pool] }, self)
    batch.feeder = feeder
    feeders[batch.id] = feeder
    feed(.batchAdded(batch.id, pools: poolJoin.sources.map(\.pool)))
    if batch.intake?.state != .open { feed(.stopped(batch.id)) }
    if template == nil {
      log.error("template_unreadable", ["batch": batch.id.text, "effect": "no more tasks are created for it"])
      feeder.close()
    }
    scheduleRefill()
  }

  /// Parses the batch's task template. Returns nil if it has none, or if it is invalid, which a template that a
  /// coordinator has accepted should never be.
  private func template(of batch: BatchRecord) -> TaskTemplate? {
    guard let poolJoin = batch.manifest.poolJoin else { return nil }
    let defaults = batch.manifest.defaults.flatMap { try? TaskFields(JSONValue(trusted: $0[...])) }
    return try? TaskTemplate(
      JSONValue(trusted: poolJoin.template[...]), taking: poolJoin.sources.map(\.name), defaults: defaults)
  }

  /// The number of a batch's tasks that no node has received yet. Nil while the batch is being recovered.
  func waitingTasks(of batch: UUIDv7) -> Int? { dispatcher.waitingTasks(of: batch) }

  /// The names of the batch's pools that currently have no item for it.
  func emptyPoolNames(of batch: UUIDv7) -> [String] { machine.emptyPools(of: batch).map { byID[$0]?.name ?? "?" } }

  /// Called when the feeder's batch has ended.
  func ended(_ feeder: PoolFeeder) {
    feeders[feeder.id] = nil
    feed(.batchEnded(feeder.id))
  }

  // MARK: The machine

  /// Passes an input to the machine, and performs the resulting effects.
  func feed(_ input: PoolMachine.Input) {
    loop.assertCurrent()
    inputs.append(input)
    guard !isFeeding else { return }
    isFeeding = true
    defer { isFeeding = false }
    var effects: [PoolMachine.Effect] = []
    var next = 0
    while next < inputs.count {
      machine.handle(inputs[next], into: &effects)
      next += 1
      for effect in effects { perform(effect) }
      effects.removeAll(keepingCapacity: true)
    }
    inputs.removeAll()
    while let id = machine.popChangedPool() {
      if let pool = byID[id] { pool.journal.updateAccount(for: state(of: pool)) }
    }
  }

  private func perform(_ effect: PoolMachine.Effect) {
    switch effect {
    case .createTasks(let batch, let tasks): feeders[batch]?.add(tasks)
    // A settlement records how a task's use of an item ended.
    case .settled(let pool, let settlements): journal.writer.feed(.itemsSettled(pool, settlements))
    case .exhausted(let batch, _): feeders[batch]?.close()
    case .ignored: break
    }
  }

  // MARK: Scheduling feeders

  /// Reports to the machine how many more tasks each feeder may build (its credit), at most once per event loop
  /// iteration. That number grows as the scheduler sends tasks to nodes.
  private func scheduleRefill() {
    guard !feeders.isEmpty, !isRefillScheduled, !isDraining else { return }
    isRefillScheduled = true
    loop.execute { [self] in
      isRefillScheduled = false
      for (id, feeder) in feeders where machine.isTaking(id) { feed(.credit(id, isDraining ? 0 : feeder.capacity)) }
    }
  }

  /// Whether tasks may be created: the journal is writable, the coordinator is not shutting down, and there is storage
  /// space. Reading this property may delete ended batches to free space.
  var hasCapacity: Bool { journal.engine.failure == nil && !isDraining && retention.freeSpace() }

  /// Queues the feeder for a turn, in which it builds a bounded number of tasks.
  func enqueue(_ feeder: PoolFeeder) {
    guard !waitingFeeders.contains(where: { $0 === feeder }) else { return }
    waitingFeeders.append(feeder)
    runNext()
  }

  /// Starts the turns of waiting feeders, up to the limit on concurrent feeders.
  private func runNext() {
    while runningFeederCount < CoordinatorLimits.maxConcurrentFeeders, !waitingFeeders.isEmpty {
      let feeder = waitingFeeders.removeFirst()
      runningFeederCount += 1
      // Defer the call, because a feeder may finish synchronously, and `runNext` would then recurse for each waiting
      // feeder.
      loop.execute { [self] in
        feeder.run { [self] in
          runningFeederCount -= 1
          runNext()
        }
      }
    }
  }

  /// Queues all feeders that have work, after a delay. A feeder calls this when it cannot make progress right now.
  func enqueueLater() {
    guard retryTimer?.isPending != true, !isDraining else { return }
    retryTimer = loop.schedule(after: CoordinatorLimits.feedRetryDelay) { [weak self] in
      guard let self else { return }
      for feeder in feeders.values where feeder.hasWork { enqueue(feeder) }
    }
  }

  /// Called when the journal's health changes. Resumes the feeders if the journal is writable.
  func journalChanged() {
    guard journal.engine.failure == nil else { return }
    for feeder in feeders.values where feeder.hasWork { enqueue(feeder) }
  }

  /// Stops creating tasks for shutdown. Unused items stay in their pools.
  func drain() {
    isDraining = true
    for (id, feeder) in feeders {
      feed(.credit(id, 0))
      feeder.returnAssignedItems()
    }
  }

  func close() {
    retryTimer?.cancel()
    dispatcher.onInputHandled = {}
    retention.dropUsedUpPool = { false }
    retention.hasUsedUpPool = { false }
  }

  /// Breaks the reference cycles after the journal is closed. Feeders and deliveries retain this object, so that it
  /// outlives any read that completes late.
  func detachBatches() {
    isDraining = true
    feeders = [:]
    deliveries = [:]
    waitingFeeders = []
  }
}
