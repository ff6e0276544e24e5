import Clockwork

/// A memory budget for the activity charts (the last 15 minutes) of all ended batches together. When the budget is
/// exceeded, the oldest batches lose their charts first.
struct ActivityBudget {
  private let maxBytes: Int
  private var bytes: [UUIDv7: Int] = [:]
  private(set) var total = 0

  init(_ maxBytes: Int) { self.maxBytes = maxBytes }

  /// Records that a batch's charts use `count` bytes.
  ///
  /// - Returns: the batches that must discard their charts.
  mutating func add(_ id: UUIDv7, _ count: Int) -> [UUIDv7] {
    remove(id)
    bytes[id] = count
    total += count
    guard total > maxBytes else { return [] }
    // Free a quarter of the budget, to avoid sorting every time a batch ends. IDs sort by creation time.
    var discarded: [UUIDv7] = []
    for id in bytes.keys.sorted() where total > maxBytes / 4 * 3 {
      remove(id)
      discarded.append(id)
    }
    return discarded
  }

  mutating func remove(_ id: UUIDv7) { total -= bytes.removeValue(forKey: id) ?? 0 }
}
