import Clockwork

/// A queue of claims (tasks or requests that wait for a rate or concurrency limit), ordered by priority and then by
/// arrival. Any entry can be removed in amortized logarithmic time.
struct ClaimQueue: Sendable {
  struct Entry: Comparable, Sendable {
    let priority: Int
    let order: Int
    let id: Int

    init(_ id: Int, _ terms: Claim.Terms) {
      priority = terms.priority
      order = terms.order
      self.id = id
    }

    static func < (left: Entry, right: Entry) -> Bool {
      // The priorities are swapped, so that the higher one sorts first.
      (right.priority, left.order, left.id) < (left.priority, right.order, right.id)
    }
  }

  /// Kept outside the heap, because most queues never hold more than one entry and then allocate nothing.
  private(set) var first: Entry?
  private var rest = MinHeap<Entry>()
  /// Entries that were removed from the queue but are still in `rest`.
  private var removed = MinHeap<Entry>()
  private(set) var count = 0

  mutating func insert(_ entry: Entry) {
    count += 1
    if let first { rest.insert(max(first, entry)) }
    first = min(first ?? entry, entry)
  }

  /// The entry must be in the queue.
  mutating func remove(_ entry: Entry) {
    count -= 1
    if entry == first { first = popRest() } else { removed.insert(entry) }
    // Rebuilds the heap once removed entries outnumber the live ones.
    guard removed.elements.count > max(64, count) else { return }
    var live = MinHeap<Entry>()
    while let next = popRest() { live.insert(next) }
    rest = live
  }

  private mutating func popRest() -> Entry? {
    while let next = rest.removeFirst() {
      guard next == removed.first else { return next }
      _ = removed.removeFirst()
    }
    return nil
  }
}
