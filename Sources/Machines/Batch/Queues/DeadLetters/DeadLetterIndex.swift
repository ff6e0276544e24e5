/// How far the copy of one segment's failures has come, and what became of each. It takes a byte for each item.
package struct DeadLetterIndex: Sendable {
  package enum State: UInt8, Sendable {
    case pending
    /// Its queue has added it again.
    case retried
    /// It was discarded, or a batch has retried it. The segment's own retry is not affected by either.
    case dismissed
  }

  /// The last `seq` of the segment that was looked at.
  package private(set) var through = 0
  /// The worked time of the latest copy, in milliseconds.
  package private(set) var copiedAt: Int64 = 0
  package private(set) var pending = 0
  package private(set) var retried = 0
  private var states: [State] = []

  package init() {}

  package init(_ recovery: PoolRecovery, of name: DeadLetterLogName) {
    append(recovery.count, through: recovery.resultsThrough[name.segment] ?? 0, at: recovery.resultsAddedAt ?? 0)
    for item in 0..<recovery.count {
      if let end = recovery.end(of: item) { settle(item, as: end == .used ? .retried : .dismissed) }
    }
  }

  /// How many of a segment's failures are not copied yet.
  ///
  /// - Parameter results: how many results the segment has, with these failures among them.
  package func uncopied(of failures: Int, among results: Int) -> Int {
    through >= results ? 0 : max(0, failures - states.count)
  }

  /// Up to `count` items in that state, ascending.
  package func items(_ state: State, from first: Int, upTo count: Int) -> [Int] {
    Array(states.indices.dropFirst(first).lazy.filter { states[$0] == state }.prefix(count))
  }

  /// More items are durable.
  package mutating func append(_ count: Int, through seq: Int, at time: Int64) {
    states += repeatElement(.pending, count: count)
    pending += count
    copiedAt = time
    skip(through: seq)
  }

  /// The results up to `seq` have no further failure.
  package mutating func skip(through seq: Int) { through = max(through, seq) }

  /// Only the first settlement of an item counts, so it may be repeated after a crash.
  ///
  /// - Returns: the records to write.
  package mutating func settle(_ items: [Int], as state: State) -> [ItemSettlement] {
    items.compactMap { item in
      guard settle(item, as: state) else { return nil }
      return ItemSettlement(ItemUse(item: UInt32(item), use: 1), state == .retried ? .used : .unsent)
    }
  }

  @discardableResult private mutating func settle(_ item: Int, as state: State) -> Bool {
    precondition(state != .pending, "a settled item stays settled")
    guard states.indices.contains(item), states[item] == .pending else { return false }
    states[item] = state
    pending -= 1
    if state == .retried { retried += 1 }
    return true
  }
}
