import Batch
import Clockwork

/// Pools: those who fill them, and what `PoolBook` and `PoolFeeder` do around the machine that joins their items.
extension BatchWorld {
  private static let patience = Duration.seconds(2)
  /// Tasks of a batch that are made before nodes have room for them.
  private static let tasksWaiting = 24

  /// A batch that takes an item of one or two pools for each of its tasks; of a pool that others take from, too, now
  /// and then.
  mutating func submitJoined(upTo items: Int) {
    let number = batches.count
    let seat = number % seats.count
    var sources = [pool(at: seat, upTo: items, use: .once)]
    if Bool.random(using: &generator) {
      let use = Bool.random(using: &generator) ? Pool.Use.once : .lent(Int.random(in: 1...3, using: &generator))
      sources.append(pool(at: seat, upTo: items, use: use))
    }
    var batch = VirtualBatch(number: number, tasks: [], first: 0)
    (batch.seat, batch.sources) = (seat, Array(Set(sources)).sorted())
    batches.append(batch)
    heap.plan(.submit(number), at: now)
  }

  private mutating func pool(at seat: Int, upTo items: Int, use: Pool.Use) -> Int {
    let known = pools.filter { $0.seat == seat && $0.use == use }
    if let pool = known.randomElement(using: &generator), Int.random(in: 0..<3, using: &generator) == 0 {
      return pool.number
    }
    let total = use == .once ? Int.random(in: 0...items, using: &generator) : Int.random(in: 1...4, using: &generator)
    pools.append(VirtualPool(number: pools.count, seat: seat, total: total, use: use))
    heap.plan(.bring(pools.count - 1), at: now)
    return pools.count - 1
  }

  // MARK: What comes to a pool

  /// Whoever fills it goes on from what the coordinator has, until that is all and the pool is closed.
  mutating func bring(to number: Int) {
    guard !pools[number].isDone else { return }
    heap.plan(.bring(number), at: now + generator.jitter(upTo: Self.patience))
    guard coordinator != nil, coordinator?.journal.isInTrouble == false else { return }
    let pool = open(number)
    guard !pool.isBusy else { return }
    let log = VirtualDisk.Log(batch: pool.id, kind: .items)
    coordinator?.pools[number]?.isBusy = true
    guard pool.count < pools[number].total else {
      if !pool.isClosed { coordinator?.journal.append(.poolClosed, to: log) }
      return makeDurable(log, .poolClosed(number))
    }
    let end = Int.random(in: pool.count + 1...pools[number].total, using: &generator)
    for item in pool.count..<end {
      coordinator?.journal.append(.item(number: UInt32(item), bytes: Array("\(item)".utf8)[...]), to: log)
    }
    coordinator?.journal.append(.itemsAccepted(total: end, origin: []), to: log)
    makeDurable(log, .brought(number, through: end))
  }

  private mutating func open(_ number: Int) -> VirtualPool.Kept {
    if let pool = coordinator?.pools[number] { return pool }
    let pool = VirtualPool.Kept(id: UUIDv7(at: wallClock, using: &generator))
    let manifest = PoolManifest(id: pool.id, name: pools[number].name, createdAt: wallClock, use: pools[number].use)
    for kind in [VirtualDisk.Kind.items, .uses] {
      coordinator?.journal.create(VirtualDisk.Log(batch: pool.id, kind: kind))
    }
    coordinator?.journal.append(.pool(manifest.bytes[...]), to: VirtualDisk.Log(batch: pool.id, kind: .items))
    coordinator?.pools[number] = pool
    feedPools(.poolAdded(pool.id, Pool(pools[number].use)))
    return pool
  }

  mutating func brought(_ number: Int, through end: Int) {
    guard var pool = coordinator?.pools[number] else { return }
    let new = end - pool.count
    (pool.isBusy, pool.isKept, pool.count) = (false, true, end)
    coordinator?.pools[number] = pool
    feedPools(.itemsAdded(pool.id, new))
  }

  mutating func poolClosed(_ number: Int) {
    guard var pool = coordinator?.pools[number] else { return }
    (pool.isBusy, pool.isKept, pool.isClosed) = (false, true, true)
    coordinator?.pools[number] = pool
    feedPools(.poolClosed(pool.id))
    pools[number].isDone = true
    watchTheEnd()
  }

  // MARK: The machine

  mutating func feedPools(_ input: PoolMachine.Input) {
    coordinator?.poolInputs.append(input)
    guard coordinator?.poolInputs.count == 1 else { return }
    var next = 0
    while let input = coordinator?.poolInputs[next] {
      var effects: [PoolMachine.Effect] = []
      coordinator?.joiner.handle(input, into: &effects)
      for effect in effects { perform(effect) }
      next += 1
      if next == coordinator?.poolInputs.count { break }
    }
    coordinator?.poolInputs = []
  }

  private mutating func perform(_ effect: PoolMachine.Effect) {
    switch effect {
    case .make(let id, let tasks):
      coordinator?.batches[id]?.takes += tasks
      makeTasks(of: id)
    case .settled(let pool, let settlements):
      coordinator?.journal.append(.itemsSettled(settlements), to: VirtualDisk.Log(batch: pool, kind: .uses))
    case .exhausted(let id, _):
      coordinator?.batches[id]?.isExhausted = true
      makeTasks(of: id)
    case .ignored: break
    }
  }

  /// What the scheduler took leaves room for more.
  mutating func refill() {
    guard let order = coordinator?.order, coordinator?.journal.isInTrouble == false else { return }
    for id in order {
      guard let coordinator, let batch = coordinator.batches[id], batch.manifest.joining != nil, batch.outcome == nil
      else { continue }
      if coordinator.joiner.isTaking(id), let waiting = coordinator.machine.scheduler.waitingTasks(of: id) {
        let underWay = coordinator.additions[id]?.count ?? 0
        feedPools(.room(id, max(0, Self.tasksWaiting - waiting - batch.takes.count - underWay)))
      }
      makeTasks(of: id)
    }
  }

  // MARK: Tasks of items

  /// Makes some tasks of what was taken for them; closes the batch when nothing more can come.
  mutating func makeTasks(of id: UUIDv7) {
    guard let coordinator, !coordinator.journal.isInTrouble, coordinator.additions[id] == nil,
      let batch = coordinator.batches[id], !batch.isClosed, !batch.isStopped
    else { return }
    let (log, number) = (VirtualDisk.Log(batch: id, kind: .tasks), batch.number)
    guard !batch.takes.isEmpty else {
      guard batch.isExhausted else { return }
      self.coordinator?.batches[id]?.isStopped = true
      self.coordinator?.journal.append(.closed, to: log)
      return makeDurable(log, .closed(id))
    }
    let count = Int.random(in: 1...batch.takes.count, using: &generator)
    self.coordinator?.batches[id]?.takes.removeFirst(count)
    batches[number].tasks += (0..<count).map { _ in Workload.joinedTask(using: &generator) }
    var manifest = batch.manifest
    manifest.addedAt = wallClock
    let part = batch.total..<batch.total + count
    let addition = write(part, of: number, manifest, lanes: batch.lanes, taken: Array(batch.takes[..<count]))
    self.coordinator?.additions[id] = addition
    makeDurable(log, .added(id))
  }

  /// Before the scheduler gets them.
  mutating func noteTaken(_ addition: VirtualCoordinator.Draft, by id: UUIDv7) {
    guard !addition.taken.isEmpty, let first = coordinator?.batches[id]?.total else { return }
    let sources = batches[addition.number].sources.map { pools[$0] }
    for (place, uses) in addition.taken.enumerated() {
      checkers.pools.made(BatchTask(batch: addition.number, index: first + place), of: uses, from: sources)
    }
    feedPools(.made(id, first: first, addition.taken))
  }

  /// Nothing more is made for the batch: what is no task yet goes back.
  mutating func stopTaking(for id: UUIDv7) {
    guard let batch = coordinator?.batches[id], batch.manifest.joining != nil else { return }
    coordinator?.batches[id]?.isStopped = true
    coordinator?.batches[id]?.takes = []
    feedPools(.stopped(id))
    if !batch.takes.isEmpty { feedPools(.unmade(id, batch.takes)) }
  }

  /// A batch with pools has begun.
  mutating func beginTaking(for id: UUIDv7) {
    guard let joining = coordinator?.batches[id]?.manifest.joining else { return }
    feedPools(.batchAdded(id, pools: joining.sources.map(\.pool)))
  }

  // MARK: A coordinator that is started again

  /// - Parameter running: what the logs say of batches that have not ended.
  mutating func restorePools(_ running: [(id: UUIDv7, recovery: BatchRecovery)]) {
    let joined = running.filter { $0.recovery.manifest?.joining != nil }
    let ids = disk.pools
    let found = ids.compactMap { recoverPool($0) }
    let restored = RestoredPools(
      found, takenBy: fault == .forgetsTakes ? [] : joined.map(\.recovery), isWhole: true)
    for recovery in restored.all {
      guard let manifest = recovery.manifest, let number = pools.firstIndex(where: { $0.name == manifest.name }) else {
        continue
      }
      coordinator?.pools[number] = VirtualPool.Kept(
        id: manifest.id, count: recovery.count, isClosed: recovery.isClosed, isKept: true)
      if !recovery.unwritten.isEmpty {
        coordinator?.journal.append(
          .itemsSettled(recovery.unwritten), to: VirtualDisk.Log(batch: manifest.id, kind: .uses))
      }
      feedPools(.poolAdded(manifest.id, recovery.pool()))
    }
    for (id, recovery) in joined { restoreTaking(for: id, recovery, restored) }
  }

  private mutating func recoverPool(_ id: UUIDv7) -> PoolRecovery? {
    let (items, uses) = (VirtualDisk.Log(batch: id, kind: .items), VirtualDisk.Log(batch: id, kind: .uses))
    var recovery = PoolRecovery()
    _ = scan(disk.bytes(of: items) ?? [], { recovery.takeItem($1, at: $0) }, { recovery.endItems($0) })
    guard recovery.manifest != nil else {
      disk.remove(id)
      return nil
    }
    take(items, recovery.promisedEnd)
    take(uses, scan(disk.bytes(of: uses) ?? [], { recovery.takeUse($1) }, { recovery.endUses($0) }))
    return recovery
  }

  private mutating func restoreTaking(for id: UUIDv7, _ recovery: BatchRecovery, _ restored: RestoredPools) {
    guard let number = coordinator?.batches[id]?.number, let joining = recovery.manifest?.joining else { return }
    let (width, sources) = (joining.sources.count, batches[number].sources.map { pools[$0] })
    for index in recovery.seqs.indices {
      let uses = Array(recovery.taken[index * width..<(index + 1) * width])
      checkers.pools.made(BatchTask(batch: number, index: index), of: uses, from: sources)
    }
    beginTaking(for: id)
    if !recovery.isOpen { stopTaking(for: id) }
    feedPools(.restored(id, restored.uses(of: recovery)))
  }
}
