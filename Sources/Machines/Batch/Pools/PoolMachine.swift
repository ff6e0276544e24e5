package import Clockwork

/// A state machine that assigns pool items to new tasks. A pool is a collection of input values (items). Each task of a
/// batch takes one item from each of the batch's pools, as soon as all of those pools have a free item.
///
/// The machine knows items only by number. It follows these rules:
/// - **Atomicity.** A task takes all of its items or none, so two batches that share pools cannot deadlock.
/// - **Fairness.** If several batches could create a task, the least recently served batch goes first.
/// - **Backpressure.** A batch creates no more tasks than the caller has granted credit for. The remaining items stay
///   in the pools, available to other batches.
/// - **Outcomes.** An item is used up when its task ends, unless the task certainly had no side effects. In that case
///   the item is free again, and is taken before unused items. Recovery may read an item's uses in any order, because
///   only the latest use counts.
/// - **Exhaustion.** A batch gets no more tasks once one of its pools is closed and empty, and no leased item can
///   return to that pool.
package struct PoolMachine: Sendable {
  package enum Input: Sendable {
    /// A pool was created, or restored from its log.
    case poolAdded(UUIDv7, Pool)
    /// Sets whether the pool's items are single-use or reusable.
    case use(UUIDv7, Pool.Use)
    case itemsAdded(UUIDv7, Int)
    case poolClosed(UUIDv7)
    case poolRemoved(UUIDv7)
    /// A batch was added that takes items from these pools, in this order.
    case batchAdded(UUIDv7, pools: [UUIDv7])
    /// Restores the items held by unfinished tasks that an earlier coordinator created, by task index.
    case restored(UUIDv7, [(index: Int, items: [ItemUse])])
    /// Sets the number of additional tasks that may be created for the batch.
    case credit(UUIDv7, Int)
    /// The tasks built from these items are durable. They have consecutive indexes, starting at `first`.
    case tasksCommitted(UUIDv7, first: Int, [[ItemUse]])
    /// The tasks for these items could not be created, so the items return to their pools.
    case tasksRolledBack(UUIDv7, [[ItemUse]])
    /// These tasks of the batch have ended.
    case ended(UUIDv7, [(index: Int, end: ItemOutcome)])
    /// No more tasks may be created for the batch.
    case stopped(UUIDv7)
    /// All tasks of the batch have ended.
    case batchEnded(UUIDv7)
  }

  package enum Effect: Sendable, Equatable {
    /// Create one task for the batch from each inner array, which has one item from each of the batch's pools.
    case createTasks(UUIDv7, [[ItemUse]])
    /// These uses of the pool's items have ended. Write them to the pool's log.
    case settled(UUIDv7, [ItemSettlement])
    /// One of the batch's pools is closed and empty, so the batch gets no more tasks.
    case exhausted(UUIDv7, pool: UUIDv7)
    /// The input referred to an unknown pool.
    case ignored
  }

  /// A batch that takes items from pools.
  private struct Taker: Sendable {
    let id: UUIDv7
    let pools: [UUIDv7]
    /// The number of additional tasks that may be created for the batch.
    var credit = 0
    /// The value of `served` when the batch last got a task.
    var servedAt: UInt64 = 0
    /// The items that unfinished tasks hold, by task index.
    var leases: [Int: [ItemUse]] = [:]
    /// Whether tasks are still being created for the batch.
    var isTaking = true
  }

  private var pools: [UUIDv7: Pool] = [:]
  /// The batches, keyed by a number that is assigned in order of arrival.
  private var takers: [Int: Taker] = [:]
  private var takerNumbers: [UUIDv7: Int] = [:]
  private var lastTakerNumber = 0
  /// The number of tasks created for all batches. It serves as the logical clock for fairness.
  private var served: UInt64 = 0
  /// Batches to recheck, because they may be able to create a task or may have an exhausted pool.
  private var takersToCheck: Set<Int> = []
  /// Pools that have changed, until the caller collects them with `popChangedPool`.
  private var changedPools: Set<UUIDv7> = []

  package init() {}

  package subscript(pool: UUIDv7) -> Pool? { pools[pool] }

  /// Batches that take from the pool or hold items of it.
  package func batches(of pool: UUIDv7) -> [UUIDv7] {
    takers.values.filter { $0.pools.contains(pool) }.map(\.id).sorted()
  }

  /// Whether tasks are still being created for the batch.
  package func isTaking(_ batch: UUIDv7) -> Bool { takerNumber(batch).map { takers[$0]?.isTaking ?? false } ?? false }

  /// The batch's pools that currently have no free item.
  package func emptyPools(of batch: UUIDv7) -> [UUIDv7] {
    guard let taker = takerNumber(batch).flatMap({ takers[$0] }), taker.isTaking else { return [] }
    return taker.pools.filter { pools[$0].map { $0.free == 0 } ?? true }
  }

  /// Removes and returns a pool whose `pending` or `isExhausted` may have changed.
  package mutating func popChangedPool() -> UUIDv7? { changedPools.popFirst() }

  package mutating func handle(_ input: Input, into effects: inout [Effect]) {
    switch input {
    case .poolAdded(let id, let pool):
      pools[id] = pool
      markChanged(id)
    case .use(let id, let use): change(id, into: &effects) { $0.use = use }
    case .itemsAdded(let id, let count): change(id, into: &effects) { $0.add(count) }
    case .poolClosed(let id): change(id, into: &effects) { $0.isClosed = true }
    case .poolRemoved(let id): pools[id] = nil
    case .batchAdded(let id, let pools): add(id, pools)
    case .restored(let id, let tasks): restoreLeases(id, tasks)
    case .credit(let id, let credit):
      guard let number = takerNumber(id) else { break }
      takers[number]?.credit = credit
      takersToCheck.insert(number)
    case .tasksCommitted(let id, let first, let tasks): lease(tasks, to: id, from: first)
    case .tasksRolledBack(let id, let tasks): rollBack(id, tasks)
    case .ended(let id, let ends): settle(id, ends, into: &effects)
    case .stopped(let id): if let number = takerNumber(id) { stop(number) }
    case .batchEnded(let id): remove(id, into: &effects)
    }
    stopExhaustedBatches(into: &effects)
    createTasks(into: &effects)
  }

  private func takerNumber(_ batch: UUIDv7) -> Int? { takerNumbers[batch] }

  private mutating func markChanged(_ pool: UUIDv7) {
    takersToCheck.formUnion(pools[pool]?.takers ?? [])
    changedPools.insert(pool)
  }

  private mutating func change(_ id: UUIDv7, into effects: inout [Effect], _ body: (inout Pool) -> Void) {
    guard pools[id] != nil else { return effects.append(.ignored) }
    body(&pools[id]!)
    markChanged(id)
  }

  // MARK: Batches

  private mutating func add(_ id: UUIDv7, _ sources: [UUIDv7]) {
    lastTakerNumber += 1
    // A new batch counts as just served, so it does not overtake the existing batches.
    takers[lastTakerNumber] = Taker(id: id, pools: sources, servedAt: served)
    takerNumbers[id] = lastTakerNumber
    for source in sources { pools[source]?.takers.insert(lastTakerNumber) }
    takersToCheck.insert(lastTakerNumber)
  }

  private mutating func stop(_ number: Int) {
    takers[number]?.isTaking = false
    for source in takers[number]?.pools ?? [] { pools[source]?.takers.remove(number) }
    takersToCheck.remove(number)
  }

  private mutating func remove(_ id: UUIDv7, into effects: inout [Effect]) {
    guard let number = takerNumber(id), let taker = takers[number] else { return }
    // A batch with a corrupt log may have ended without reporting the end of every task.
    settle(id, taker.leases.keys.sorted().map { ($0, .used) }, into: &effects)
    stop(number)
    takers[number] = nil
    takerNumbers[id] = nil
  }

  private mutating func restoreLeases(_ id: UUIDv7, _ tasks: [(index: Int, items: [ItemUse])]) {
    guard let number = takerNumber(id), let sources = takers[number]?.pools else { return }
    for (index, items) in tasks where items.count == sources.count {
      takers[number]?.leases[index] = items
      for (item, source) in zip(items, sources) where item != .none && pools[source]?.isReusable == true {
        pools[source]?.restoreLoan(item.item)
      }
    }
  }

  // MARK: Items

  private mutating func lease(_ tasks: [[ItemUse]], to id: UUIDv7, from first: Int) {
    guard let number = takerNumber(id), let sources = takers[number]?.pools else { return }
    for (offset, items) in tasks.enumerated() { takers[number]?.leases[first + offset] = items }
    for source in sources { pools[source]?.uncommitted -= tasks.count }
    changedPools.formUnion(sources)
  }

  private mutating func rollBack(_ id: UUIDv7, _ tasks: [[ItemUse]]) {
    guard let number = takerNumber(id), let sources = takers[number]?.pools else { return }
    for (item, source) in tasks.lazy.flatMap({ zip($0, sources) }) { pools[source]?.rollBack(item) }
    for source in sources { markChanged(source) }
  }

  private mutating func settle(_ id: UUIDv7, _ outcomes: [(index: Int, end: ItemOutcome)], into effects: inout [Effect])
  {
    guard let number = takerNumber(id), let sources = takers[number]?.pools else { return }
    var settled = sources.map { _ in [ItemSettlement]() }
    for (index, outcome) in outcomes {
      guard let items = takers[number]?.leases.removeValue(forKey: index) else { continue }
      for (offset, item) in items.enumerated() where item != .none {
        guard pools[sources[offset]]?.settle(item, outcome) == true else { continue }
        settled[offset].append(ItemSettlement(item, outcome))
      }
    }
    for (source, settlements) in zip(sources, settled) {
      if !settlements.isEmpty { effects.append(.settled(source, settlements)) }
      markChanged(source)
    }
  }

  private mutating func stopExhaustedBatches(into effects: inout [Effect]) {
    for number in takersToCheck.sorted() {
      guard let taker = takers[number] else { continue }
      // A pool that is missing because its log is unreadable counts as exhausted.
      guard let empty = taker.pools.first(where: { pools[$0].map(\.isExhausted) ?? true }) else { continue }
      stop(number)
      effects.append(.exhausted(taker.id, pool: empty))
    }
  }

  // MARK: Creating tasks

  private func canCreateTask(_ number: Int) -> Bool {
    guard let taker = takers[number], taker.isTaking, taker.credit > 0 else { return false }
    return taker.pools.allSatisfy { pools[$0].map { $0.free > 0 } ?? false }
  }

  /// Creates as many tasks as possible, round-robin across batches. A batch that cannot create a task is dropped from
  /// the rotation, because pools only get emptier during this call.
  private mutating func createTasks(into effects: inout [Effect]) {
    guard !takersToCheck.isEmpty else { return }
    var rotation = takersToCheck.filter(canCreateTask).sorted {
      (takers[$0]!.servedAt, $0) < (takers[$1]!.servedAt, $1)
    }
    takersToCheck.removeAll()
    guard !rotation.isEmpty else { return }
    let all = rotation
    var created: [Int: [[ItemUse]]] = [:]
    while !rotation.isEmpty {
      rotation.removeAll { number in
        guard canCreateTask(number), let sources = takers[number]?.pools else { return true }
        served += 1
        takers[number]?.servedAt = served
        takers[number]?.credit -= 1
        created[number, default: []].append(sources.map { pools[$0]!.take() })
        return false
      }
    }
    for number in all {
      if let tasks = created[number], let id = takers[number]?.id { effects.append(.createTasks(id, tasks)) }
    }
  }
}
