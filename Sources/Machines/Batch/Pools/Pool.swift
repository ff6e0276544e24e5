import Clockwork

/// The state of one pool in `PoolMachine`. A pool is a collection of input values (items) from which tasks are built. A
/// task leases its items until it ends. Each item is either used once, or lent to tasks repeatedly.
///
/// Each lease of a single-use item is called a use (`ItemUse`), and each lease of a reusable item is called a loan.
///
/// Only item numbers are tracked here; the contents are in the journal. An unused single-use item takes no memory. A
/// reusable item takes two bytes and an entry in `lendable`.
package struct Pool: Sendable {
  /// How items are used.
  package enum Use: Sendable, Equatable {
    /// No client has chosen a mode yet, so the pool has no items.
    case undecided
    /// Each item is used up by one task, unless that task certainly had no side effects.
    case once
    /// Each item is lent to at most this many tasks at a time, and is returned regardless of their outcome.
    case lent(Int)
  }

  package internal(set) var use: Use
  /// Whether the pool accepts no more items.
  package internal(set) var isClosed = false
  /// The total number of items ever added.
  package internal(set) var count = 0
  /// The number of items that tasks hold. A reusable item counts once per loan.
  package internal(set) var leased = 0
  /// The number of single-use items that are used up.
  package internal(set) var used = 0
  /// The number of items that were dropped, because their tasks failed without side effects too often.
  package internal(set) var failed = 0
  /// The number of times that an item was returned because its task had no side effects.
  package internal(set) var returned = 0
  /// The number of leased items whose tasks are not durable yet.
  var uncommitted = 0
  /// The first item that has never been taken.
  var nextUnused: UInt32 = 0
  /// Items that were taken and are free again. They are taken in this order, before any unused item.
  var returnedItems = FIFO<ItemUse>()
  /// For each reusable item, the number of tasks that hold it.
  var loans: [UInt16] = []
  /// Reusable items that are below their loan limit, least recently lent first.
  var lendable = FIFO<UInt32>()
  /// Items in `lendable` that must be skipped, because loans restored after a restart have brought them to their loan
  /// limit. Removing each item from the queue would take linear time.
  var staleLendable: Set<UInt32> = []
  /// The batches that currently take items from this pool, by their numbers in `PoolMachine`.
  var takers: Set<Int> = []

  package init(_ use: Use = .undecided) { self.use = use }

  /// The number of items that can be taken now.
  package var free: Int {
    if case .lent = use { return lendable.count - staleLendable.count }
    return count - Int(nextUnused) + returnedItems.count
  }

  /// The number of items that have yet to become tasks. It is 0 for a reusable pool, because a batch's other pools
  /// determine its number of tasks.
  package var pending: Int { isReusable ? 0 : free + uncommitted }

  /// Whether no item can ever be taken again. A pool with leased items is not exhausted, because they may be returned.
  package var isExhausted: Bool {
    guard isClosed else { return false }
    if case .lent = use { return count == 0 }
    return free == 0 && leased == 0
  }

  package var isReusable: Bool { if case .lent = use { true } else { false } }

  mutating func add(_ itemCount: Int) {
    if case .lent = use {
      loans += repeatElement(0, count: itemCount)
      for item in count..<count + itemCount { lendable.append(UInt32(item)) }
    }
    count += itemCount
  }

  /// Leases the next item. The pool must have a free item.
  mutating func take() -> ItemUse {
    leased += 1
    uncommitted += 1
    guard case .lent(let maxLoans) = use else {
      if var item = returnedItems.popFirst() {
        item.use += 1
        return item
      }
      nextUnused += 1
      return ItemUse(item: nextUnused - 1, use: 1)
    }
    var item = lendable.popFirst()
    while let lent = item, staleLendable.remove(lent) != nil { item = lendable.popFirst() }
    guard let item else { preconditionFailure("nothing to lend") }
    loans[Int(item)] += 1
    if loans[Int(item)] < maxLoans { lendable.append(item) }
    return ItemUse(item: item)
  }

  /// Returns an item whose task was never created. The item keeps its increased use number, so that a rolled-back
  /// journal record of this use cannot be mistaken for the next use.
  mutating func rollBack(_ item: ItemUse) {
    uncommitted -= 1
    guard !isReusable else { return endLoan(item.item) }
    leased -= 1
    guard item.use < PoolLimits.maxUses else {
      failed += 1
      return
    }
    returnedItems.append(item)
  }

  /// Ends a lease.
  ///
  /// - Returns: whether the outcome must be written to the journal.
  mutating func settle(_ item: ItemUse, _ outcome: ItemOutcome) -> Bool {
    guard !isReusable else {
      endLoan(item.item)
      return false
    }
    leased -= 1
    applyOutcome(item, outcome)
    return true
  }

  /// Counts a single-use item as used up, frees it again, or drops it after too many failures or uses. It does not
  /// change `leased`.
  mutating func applyOutcome(_ item: ItemUse, _ outcome: ItemOutcome) {
    var item = item
    switch outcome {
    case .used:
      used += 1
      return
    case .failed: item.failures += 1
    case .unsent: break
    }
    guard item.failures < PoolLimits.maxFailures, item.use < PoolLimits.maxUses else {
      failed += 1
      return
    }
    returned += 1
    returnedItems.append(item)
  }

  private mutating func endLoan(_ item: UInt32) {
    leased -= 1
    guard case .lent(let maxLoans) = use else { return }
    loans[Int(item)] -= 1
    // An item that was below its loan limit is already in `lendable`. Queue the item only if it has just dropped below
    // the limit, and has no skipped entry in `lendable` that can be used again.
    if Int(loans[Int(item)]) == maxLoans - 1, staleLendable.remove(item) == nil { lendable.append(item) }
  }

  /// Restores a loan to a task that an earlier coordinator created.
  mutating func restoreLoan(_ item: UInt32) {
    guard case .lent(let maxLoans) = use, Int(item) < count else { return }
    leased += 1
    loans[Int(item)] += 1
    // The count can exceed the limit, if the limit was higher when the loans were made.
    // An item at its limit stays in `lendable`, marked to be skipped.
    if Int(loans[Int(item)]) == maxLoans { staleLendable.insert(item) }
  }
}
