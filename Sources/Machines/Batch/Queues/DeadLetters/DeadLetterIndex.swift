/// The in-memory index of one dead letter log. A queue is a chain of batches (segments). When a segment's task fails,
/// the task and its result are copied into the segment's dead letter log, where the copy is called an item. A client
/// can later retry or discard the item.
///
/// The index tracks how far copying has progressed, and stores each item's state in one byte.
package struct DeadLetterIndex: Sendable {
  package enum State: UInt8, Sendable {
    /// The item has been neither retried nor discarded.
    case pending
    /// The task was added to its queue again, or discarded. A retry of the segment itself skips it.
    case removed
    /// A separate batch retried the task, or the item is corrupt. Neither affects a retry of the segment itself.
    case dismissed
  }

  /// The sequence number of the last result of the segment that was examined.
  package private(set) var lastExaminedSeq = 0
  /// When items were last copied, in milliseconds of the coordinators' cumulative running time.
  package private(set) var copiedAt: Int64 = 0
  /// The numbers of items in the states `pending` and `removed`.
  package private(set) var pending = 0
  package private(set) var removed = 0
  private var states: [State] = []

  package init() {}

  /// Restores the index from the journal. The log is stored as a pool (the journal's generic collection of items), in
  /// which the outcome `used` stands for `removed` and any other outcome for `dismissed`.
  package init(_ recovery: PoolRecovery, of name: DeadLetterLogName) {
    append(recovery.count, through: recovery.resultsThrough[name.segment] ?? 0, at: recovery.resultsAddedAt ?? 0)
    for item in 0..<recovery.count {
      if let outcome = recovery.outcome(of: item) { settle(item, as: outcome == .used ? .removed : .dismissed) }
    }
  }

  /// How many of a segment's failures are not copied yet.
  ///
  /// - Parameter results: the segment's total number of results, including the failures.
  package func uncopied(of failures: Int, among results: Int) -> Int {
    lastExaminedSeq >= results ? 0 : max(0, failures - states.count)
  }

  /// Up to `count` items that are in `state`, in ascending order.
  package func items(_ state: State, from first: Int, upTo count: Int) -> [Int] {
    Array(states.indices.dropFirst(first).lazy.filter { states[$0] == state }.prefix(count))
  }

  /// Records that `count` more items are durable, and that the results up to `seq` have been examined.
  package mutating func append(_ count: Int, through seq: Int, at time: Int64) {
    states += repeatElement(.pending, count: count)
    pending += count
    copiedAt = time
    skip(through: seq)
  }

  /// Records that the results up to `seq` contain no more failures to copy.
  package mutating func skip(through seq: Int) { lastExaminedSeq = max(lastExaminedSeq, seq) }

  /// Moves pending items to a final state. Other items are left unchanged, so the call is safe to repeat after a crash.
  ///
  /// - Returns: the records to write.
  package mutating func settle(_ items: [Int], as state: State) -> [ItemSettlement] {
    items.compactMap { item in
      guard settle(item, as: state) else { return nil }
      // The log is stored as a pool, so the state is encoded as the outcome of the item's first and only use: `used`
      // for `removed`, and `unsent` for `dismissed`.
      return ItemSettlement(ItemUse(item: UInt32(item), use: 1), state == .removed ? .used : .unsent)
    }
  }

  @discardableResult private mutating func settle(_ item: Int, as state: State) -> Bool {
    precondition(state != .pending, "a settled item stays settled")
    guard states.indices.contains(item), states[item] == .pending else { return false }
    states[item] = state
    pending -= 1
    if state == .removed { removed += 1 }
    return true
  }
}
