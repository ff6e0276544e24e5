import Clockwork

/// What ended batches keep of their last quarter of an hour, all of them together: the oldest lose it first.
struct ActivityRoom {
  private let most: Int
  private var bytes: [UUIDv7: Int] = [:]
  private(set) var total = 0

  init(_ most: Int) { self.most = most }

  /// - Returns: those that are to forget theirs.
  mutating func add(_ id: UUIDv7, _ count: Int) -> [UUIDv7] {
    remove(id)
    bytes[id] = count
    total += count
    guard total > most else { return [] }
    // Some more than need be, so that they are not put in order for each batch that ends. Ids are born in order.
    var gone: [UUIDv7] = []
    for id in bytes.keys.sorted() where total > most / 4 * 3 {
      remove(id)
      gone.append(id)
    }
    return gone
  }

  mutating func remove(_ id: UUIDv7) { total -= bytes.removeValue(forKey: id) ?? 0 }
}
