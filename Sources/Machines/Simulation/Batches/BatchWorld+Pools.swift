import Batch
import Clockwork

/// Simulates pools: named lists of items from which a batch creates its tasks. This covers the clients that fill pools,
/// and the shell of `PoolMachine`, which assigns items to batches (`PoolRegistry` and `PoolFeeder` in production).
///
/// An item is either used once or lent to tasks repeatedly. A joined batch takes one item from each of its pools per
/// task. A seat holds one coordinator across restarts.
extension BatchWorld {
  /// The maximum delay between two requests of a client that fills a pool.
  private static let maxAddInterval = Duration.seconds(2)
  /// How many tasks of a batch are created ahead of time, before nodes have capacity for them.
  private static let maxWaitingTasks = 24

  /// Submits a batch that creates each task from the items of one or two pools. Sometimes it shares a pool with other
  /// batches.
  mutating func submitJoined(upTo items: Int) {
    let number = batches.count
    let seat = number % seats.count
    var sources = [choosePool(at: seat, upTo: items, use: .once)]
    if Bool.random(using: &generator) {
      let use = Bool.random(using: &generator) ? Pool.Use.once : .lent(Int.random(in: 1...3, using: &generator))
      sources.append(choosePool(at: seat, upTo: items, use: use))
    }
    var batch = VirtualBatch(number: number, tasks: [], initialTaskCount: 0)
    batch.seat = seat
    batch.sources = Array(Set(sources)).sorted()
    batches.append(batch)
    eventQueue.plan(.submit(number), at: now)
  }

  /// Returns the number of a new pool, or sometimes of an existing one with the same coordinator and usage mode.
  private mutating func choosePool(at seat: Int, upTo items: Int, use: Pool.Use) -> Int {
    let candidates = pools.filter { $0.seat == seat && $0.use == use }
    if let pool = candidates.randomElement(using: &generator), Int.random(in: 0..<3, using: &generator) == 0 {
      return pool.number
    }
    let total = use == .once ? Int.random(in: 0...items, using: &generator) : Int.random(in: 1...4, using: &generator)
    pools.append(VirtualPool(number: pools.count, seat: seat, total: total, use: use))
    eventQueue.plan(.addItems(pools.count - 1), at: now)
    return pools.count - 1
  }

  // MARK: Filling a pool

  /// Sends the client's next request for a pool. The client continues from the number of items that the coordinator
  /// has, and closes the pool after the last item.
  mutating func addItems(to number: Int) {
    guard !pools[number].isDone else { return }
    eventQueue.plan(.addItems(number), at: now + generator.jitter(upTo: Self.maxAddInterval))
    guard let coordinator, !coordinator.store.isFailing else { return }
    let id = ensurePool(number)
    let first = coordinator.journal.offered(to: id)
    let total = pools[number].total
    guard first < total else { return feedJournal(.close(id, coordinator.makeRequest(of: .poolCloser(number)))) }
    let items = (first..<Int.random(in: first + 1...total, using: &generator)).map { Array("\($0)".utf8)[...] }
    feedJournal(.addItems(id, ItemOffer(items, pools[number].use, from: nil), coordinator.makeRequest(of: .source)))
  }

  /// Returns the pool's ID, and creates the pool first if the coordinator does not have it.
  mutating func ensurePool(_ number: Int) -> UUIDv7 {
    if let id = coordinator?.pools[number] { return id }
    let id = UUIDv7(at: wallClock, using: &generator)
    coordinator?.pools[number] = id
    feedJournal(
      .createPool(PoolManifest(id: id, name: pools[number].name, createdAt: wallClock, use: pools[number].use)))
    feedPools(.poolAdded(id, Pool(pools[number].use)))
    return id
  }

  // MARK: The pool machine

  /// Passes an input to `PoolMachine` and performs the effects. Inputs that those effects cause are queued.
  mutating func feedPools(_ input: PoolMachine.Input) {
    coordinator?.poolInputs.append(input)
    // In a reentrant call, the outer call's loop handles the input.
    guard coordinator?.poolInputs.count == 1 else { return }
    var next = 0
    while let input = coordinator?.poolInputs[next] {
      var effects: [PoolMachine.Effect] = []
      coordinator?.poolMachine.handle(input, into: &effects)
      for effect in effects { perform(effect) }
      next += 1
      if next == coordinator?.poolInputs.count { break }
    }
    coordinator?.poolInputs = []
  }

  private mutating func perform(_ effect: PoolMachine.Effect) {
    switch effect {
    case .createTasks(let id, let tasks):
      coordinator?.batches[id]?.reservedItems += tasks
      makeTasks(of: id)
    // Tasks have finished with these items, and the journal records what became of each item.
    case .settled(let pool, let settlements): feedJournal(.itemsSettled(pool, settlements))
    case .exhausted(let id, _):
      coordinator?.batches[id]?.isExhausted = true
      makeTasks(of: id)
    case .ignored: break
    }
  }

  /// Creates more tasks from pool items, to replace those that the scheduler has dispatched.
  mutating func refillPoolBatches() {
    guard let order = coordinator?.batchIDs, coordinator?.store.isFailing == false else { return }
    for id in order {
      guard let coordinator, let batch = coordinator.batches[id], batch.manifest.poolJoin != nil, batch.outcome == nil
      else { continue }
      // `isTaking` means that the batch still takes items. A credit is the number of further tasks that it may create.
      if coordinator.poolMachine.isTaking(id), let waiting = coordinator.machine.scheduler.waitingTasks(of: id) {
        // Allow as many new tasks as keep the queued, reserved and not yet durable ones within the limit.
        feedPools(
          .credit(id, max(0, Self.maxWaitingTasks - waiting - batch.reservedItems.count - batch.pendingTaskCount)))
      }
      makeTasks(of: id)
    }
  }

  // MARK: Creating tasks from items

  /// Creates tasks from some of the items reserved for the batch. Closes the batch when its pools are exhausted.
  mutating func makeTasks(of id: UUIDv7) {
    // Do nothing unless the journal accepts more tasks for the batch, and the tasks created earlier are durable.
    guard let coordinator, !coordinator.store.isFailing, coordinator.journal.intakeState(of: id) == .open,
      let batch = coordinator.batches[id], batch.pendingTaskCount == 0
    else { return }
    guard !batch.reservedItems.isEmpty else {
      if batch.isExhausted { feedJournal(.close(id, coordinator.makeRequest(of: .closer(id)))) }
      return
    }
    let count = Int.random(in: 1...batch.reservedItems.count, using: &generator)
    coordinator.batches[id]?.reservedItems.removeFirst(count)
    coordinator.batches[id]?.pendingTaskCount = count
    batches[batch.number].tasks += (0..<count).map { _ in Workload.joinedTask(using: &generator) }
    offerTasks(batch.total..<batch.total + count, to: id, taken: Array(batch.reservedItems[..<count]))
  }

  /// Handles the journal's response to newly created tasks. `taken` lists each task's items. Rejected tasks are created
  /// again from the same items.
  mutating func tasksOffered(_ taken: [[ItemUse]], for id: UUIDv7, isAccepted: Bool) {
    guard let coordinator, let number = coordinator.batches[id]?.number else { return }
    coordinator.batches[id]?.pendingTaskCount = 0
    if !isAccepted {
      batches[number].tasks.removeLast(taken.count)
      coordinator.batches[id]?.reservedItems.insert(contentsOf: taken, at: 0)
      if coordinator.journal.intakeState(of: id) != .open { stopTaking(for: id) }
    }
    makeTasks(of: id)
  }

  /// Records which items newly durable tasks use. Called before the scheduler gets the tasks.
  mutating func recordTakenItems(_ tasks: JournalMachine.PublishedTasks, by id: UUIDv7) {
    guard !tasks.taken.isEmpty, let number = coordinator?.batches[id]?.number else { return }
    let sources = batches[number].sources.map { pools[$0] }
    for (index, uses) in zip(tasks.indexes, tasks.taken) {
      checkers.pools.taskCreated(BatchTask(batch: number, index: index), of: uses, from: sources)
    }
    feedPools(.tasksCommitted(id, first: tasks.indexes.lowerBound, tasks.taken))
  }

  /// Stops creating tasks for the batch, and returns its unused items to their pools.
  mutating func stopTaking(for id: UUIDv7) {
    guard let batch = coordinator?.batches[id], batch.manifest.poolJoin != nil else { return }
    coordinator?.batches[id]?.reservedItems = []
    feedPools(.stopped(id))
    if !batch.reservedItems.isEmpty { feedPools(.tasksRolledBack(id, batch.reservedItems)) }
  }

  /// Starts taking items for a newly accepted or restored batch, if it has pools.
  mutating func beginTaking(for id: UUIDv7) {
    guard let joining = coordinator?.batches[id]?.manifest.poolJoin else { return }
    feedPools(.batchAdded(id, pools: joining.sources.map(\.pool)))
  }

  // MARK: Recovery after a restart

  /// Recovers all pools from the disk.
  ///
  /// - Parameter running: the recovered state of the batches that have not ended.
  mutating func restorePools(_ running: [(id: UUIDv7, recovery: BatchRecovery)]) {
    let joined = running.filter { $0.recovery.manifest?.poolJoin != nil }
    let ids = disk.pools
    let recoveries = ids.compactMap { recoverPool($0) }
    let restored = RestoredPools(
      recoveries, takenBy: fault == .forgetsTakes ? [] : joined.map(\.recovery), allBatchesAreReadable: true)
    for recovery in restored.all {
      guard let manifest = recovery.manifest, let number = pools.firstIndex(where: { $0.name == manifest.name }) else {
        continue
      }
      coordinator?.pools[number] = manifest.id
      feedJournal(.poolRestored(recovery))
      feedPools(.poolAdded(manifest.id, recovery.pool()))
    }
    for (id, recovery) in joined { restoreTaking(for: id, recovery, restored) }
  }

  /// Reads a pool's item log and use log. Removes the pool and returns nil if its creation was not durable.
  private mutating func recoverPool(_ id: UUIDv7) -> PoolRecovery? {
    let items = LogID(id, .items)
    let uses = LogID(id, .uses)
    var recovery = PoolRecovery()
    _ = scan(disk.bytes(of: items) ?? [], { recovery.applyItemRecord($1, at: $0) }, { recovery.endItems($0) })
    guard recovery.manifest != nil else {
      disk.remove(id)
      return nil
    }
    reopenLog(items, recovery.committedEnd)
    reopenLog(uses, scan(disk.bytes(of: uses) ?? [], { recovery.applyUseRecord($1) }, { recovery.endUses($0) }))
    return recovery
  }

  /// Resumes taking items for a restored batch, and reports which items its existing tasks use.
  private mutating func restoreTaking(for id: UUIDv7, _ recovery: BatchRecovery, _ restored: RestoredPools) {
    guard let number = coordinator?.batches[id]?.number, let joining = recovery.manifest?.poolJoin else { return }
    let poolCount = joining.sources.count
    let sources = batches[number].sources.map { pools[$0] }
    // `seqs` has one entry per task, and `takenItems` is a flat list with one entry per task and pool.
    for index in recovery.seqs.indices {
      let uses = Array(recovery.takenItems[index * poolCount..<(index + 1) * poolCount])
      checkers.pools.taskCreated(BatchTask(batch: number, index: index), of: uses, from: sources)
    }
    beginTaking(for: id)
    if !recovery.isOpen { stopTaking(for: id) }
    feedPools(.restored(id, restored.uses(of: recovery)))
  }
}
