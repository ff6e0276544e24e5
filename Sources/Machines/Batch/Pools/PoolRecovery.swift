package import Clockwork

/// Rebuilds a pool (a collection of input values, called items, from which tasks are built) after a restart.
///
/// A task takes (leases) an item, and either uses it up or returns it when the task ends. Each such lease is called a
/// use, and the uses of an item are numbered. Recovery reads the pool's item log, then the pool's log of uses, and
/// finally the uses that running batches have recorded. Only the latest use of an item counts, so it does not matter
/// which log recorded a use, or whether two logs did.
///
/// Items after the last `itemsAccepted` record were never acknowledged to the client, and are dropped.
package struct PoolRecovery: Sendable {
  private enum State: UInt8 { case fresh, leased, used, returned }

  /// The recovered state of one item. It takes four bytes, and is needed only until the `Pool` is built.
  private struct Item: Sendable {
    /// The number of the item's latest use, or 0 if none is known.
    var use: UInt16 = 0
    var failures: UInt8 = 0
    var state = State.fresh.rawValue
  }

  /// Nil if the log has no valid manifest.
  package private(set) var manifest: PoolManifest?
  package private(set) var isClosed = false
  /// A sparse index from item numbers to offsets in the item log.
  package private(set) var itemIndex = SparseIndex()
  /// The offset at which the acknowledged records end. The log must be truncated here before more is written.
  package private(set) var committedEnd = 0
  /// The idempotency keys of the requests that added items, oldest first.
  package private(set) var additions: [BatchManifest.Addition] = []
  /// A batch can add its result values to a pool as items. For each such batch, this is the sequence number of the last
  /// result that has been processed.
  package private(set) var resultsThrough: [UUIDv7: Int] = [:]
  /// When a batch last added its results as items, if that was recorded. It is in milliseconds on a clock that advances
  /// only while a coordinator runs.
  package private(set) var resultsAddedAt: Int64?
  /// Human-readable descriptions of lost data. Empty if nothing was lost.
  package private(set) var corruptionReports: [String] = []
  /// Whether a batch may have taken items whose records are lost. If so, an item with no recorded use counts as used if
  /// a later item was taken.
  package var mayHaveLostUses = false
  /// The maximum number of items that were taken and whose records are lost. Items are taken in order, so this many
  /// items after the last one known to be taken also count as used.
  package var maxLostUses = 0

  /// The number of items in the log. Only the first `count` of them were acknowledged.
  private var written = 0
  /// The number of acknowledged items.
  package private(set) var count = 0
  /// The state of each item by number, up to the last item with a known use.
  private var items: [Item] = []
  /// The number of times that a task returned an item to the pool.
  private var returned = 0
  /// Item outcomes that batches have recorded, but that are missing from the pool's log of uses.
  package private(set) var unwritten: [ItemSettlement] = []

  package init() {}

  /// Applies one record of the item log.
  package mutating func applyItemRecord(_ payload: ArraySlice<UInt8>, at offset: Int) {
    let end = offset + RecordFrame.headerBytes + payload.count
    switch JournalRecord(payload) {
    case .pool(let bytes)?:
      manifest = PoolManifest(bytes) ?? manifest
      committedEnd = end
    case .item(let number, _)?:
      guard Int(number) >= written else { return }
      written = Int(number) + 1
      itemIndex.add(Int(number), at: offset)
    case .itemsAccepted(let total, let bytes)?:
      count = total
      written = max(written, total)
      committedEnd = end
      switch ItemOrigin(bytes) {
      case .call(let addition)?: additions.append(addition)
      case .results(let batch, let seq, let uptime)?:
        resultsThrough[batch] = seq
        resultsAddedAt = uptime
      case nil: break
      }
    case .poolClosed?:
      isClosed = true
      committedEnd = end
    default: break
    }
  }

  /// Finishes reading the item log.
  ///
  /// - Parameter scanner: the scanner that read the item log, after it has finished.
  package mutating func endItems(_ scanner: RecordScanner) {
    itemIndex.truncate(at: committedEnd)
    recordCorruption(scanner, in: "items.log")
  }

  /// Applies one record of the log of uses.
  package mutating func applyUseRecord(_ payload: ArraySlice<UInt8>) {
    guard case .itemsSettled(let settlements)? = JournalRecord(payload) else { return }
    for settlement in settlements { _ = apply(settlement.use, settlement.outcome) }
  }

  /// Finishes reading the log of uses. Corruption in that log means that uses may be lost.
  package mutating func endUses(_ scanner: RecordScanner) {
    recordCorruption(scanner, in: "uses.log")
    if !scanner.corruptRanges.isEmpty { mayHaveLostUses = true }
  }

  private mutating func recordCorruption(_ scanner: RecordScanner, in log: String) {
    guard let first = scanner.corruptRanges.first else { return }
    corruptionReports.append("\(scanner.corruptBytes) bytes of \(log) are corrupt, starting at byte \(first.offset)")
  }

  /// Applies a use that a running batch has recorded. A batch's log is not recovered once the batch has ended, so an
  /// outcome that the pool's own log lacks is added to `unwritten`.
  package mutating func applyBatchUse(_ use: ItemUse, _ outcome: ItemOutcome?) {
    guard apply(use, outcome), let outcome else { return }
    unwritten.append(ItemSettlement(use, outcome))
  }

  /// Applies a use of an item. `outcome` is nil if the use has not ended.
  ///
  /// - Returns: whether the use changed the item's state.
  private mutating func apply(_ use: ItemUse, _ outcome: ItemOutcome?) -> Bool {
    let index = Int(use.item)
    // The use number is 0 for a reusable item, whose uses are not tracked.
    guard use.use > 0, index < max(written, count) else { return false }
    if items.count <= index { items += repeatElement(Item(), count: index + 1 - items.count) }
    // Accept only a later use, or the outcome of the use that currently holds the item.
    guard use.use > items[index].use || use.use == items[index].use && items[index].state == State.leased.rawValue
    else { return false }
    items[index].use = use.use
    items[index].failures = use.failures
    switch outcome {
    case nil: items[index].state = State.leased.rawValue
    case .used?: items[index].state = State.used.rawValue
    case .unsent?, .failed?:
      if outcome == .failed { items[index].failures += 1 }
      items[index].state = State.returned.rawValue
      returned += 1
    }
    return true
  }

  /// Whether this use is the item's latest, and has not ended.
  package func isHeld(_ use: ItemUse) -> Bool {
    let index = Int(use.item)
    // A reusable item has use number 0, and counts as held if it exists.
    if use.use == 0 { return index < count }
    return index < items.count && items[index].use == use.use && items[index].state == State.leased.rawValue
  }

  /// The outcome of the item's latest use, with `failed` reported as `unsent`. Nil if the item is unused or leased.
  func outcome(of item: Int) -> ItemOutcome? {
    switch item < items.count ? State(rawValue: items[item].state) : nil {
    case .used?: .used
    case .returned?: .unsent
    case .fresh?, .leased?, nil: nil
    }
  }

  /// Builds the state for `PoolMachine`. For a reusable pool, the loans of running batches are restored later.
  package func pool() -> Pool {
    var pool = Pool(manifest?.use ?? .undecided)
    pool.isClosed = isClosed
    guard !pool.isReusable else {
      pool.add(count)
      return pool
    }
    pool.count = count
    // Items are taken in order, and `items` ends at the last one with a known use. So `taken` covers those items, plus
    // any whose uses may be lost. The inner `min` prevents an overflow, because `maxLostUses` can be `Int.max`.
    let taken = min(count, items.count + min(count, mayHaveLostUses ? maxLostUses : 0))
    pool.nextUnused = UInt32(taken)
    // A fresh item in this range has no recorded use, so it is free again unless uses were lost. A returned item is
    // applied as `unsent`, because its `failures` already include the latest outcome.
    for number in 0..<taken {
      let item = number < items.count ? items[number] : Item()
      switch State(rawValue: item.state) ?? .used {
      case .leased: pool.leased += 1
      case .used: pool.used += 1
      case .fresh where mayHaveLostUses: pool.used += 1
      case .fresh: pool.returnedItems.append(ItemUse(item: UInt32(number)))
      case .returned: pool.applyOutcome(ItemUse(item: UInt32(number), use: item.use, failures: item.failures), .unsent)
      }
    }
    // Items that were dropped after too many failures do not count as returned.
    pool.returned = max(0, returned - pool.failed)
    return pool
  }
}
