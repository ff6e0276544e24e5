import Clockwork

/// A simulation's queue of future events: a binary min-heap ordered by time. Events with equal times are returned in
/// insertion order.
///
/// This duplicates the heap in `TimerQueue` on purpose. A shared generic type would have to live in another module,
/// where it is not specialized, which makes simulations nearly twice as slow.
struct EventHeap<Event> {
  private struct Entry {
    let time: Instant
    /// The insertion number, which breaks ties between equal times.
    let order: UInt64
    let event: Event
  }

  private var heap: [Entry] = []
  private var insertionCount: UInt64 = 0

  var nextTime: Instant? { heap.first?.time }

  /// Schedules an event.
  mutating func plan(_ event: Event, at time: Instant) {
    insertionCount += 1
    heap.append(Entry(time: time, order: insertionCount, event: event))
    var child = heap.count - 1
    while child > 0, isBefore(child, (child - 1) / 2) {
      heap.swapAt(child, (child - 1) / 2)
      child = (child - 1) / 2
    }
  }

  mutating func pop() -> (time: Instant, event: Event)? {
    guard let first = heap.first else { return nil }
    heap.swapAt(0, heap.count - 1)
    heap.removeLast()
    var parent = 0
    while true {
      var least = parent
      for child in 2 * parent + 1..<2 * parent + 3 where child < heap.count && isBefore(child, least) { least = child }
      guard least != parent else { return (first.time, first.event) }
      heap.swapAt(parent, least)
      parent = least
    }
  }

  private func isBefore(_ left: Int, _ right: Int) -> Bool {
    (heap[left].time, heap[left].order) < (heap[right].time, heap[right].order)
  }
}
