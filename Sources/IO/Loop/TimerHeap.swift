import Clockwork

/// The base class of the timers in a `TimerHeap`; subclasses must override `fire()`. A timer stores neither its
/// deadline nor its event loop. This keeps it small, which matters when 100,000 sleeping tasks have one timer each.
///
/// Guarded by: the event loop's thread.
package class HeapTimer: @unchecked Sendable {
  /// The timer's index in the heap, or `notInHeap` if the timer is not in a heap.
  fileprivate var index: Int32 = HeapTimer.notInHeap
  /// The insertion sequence number, which breaks ties between equal deadlines. It wraps around.
  fileprivate var sequenceNumber: UInt32 = 0

  fileprivate static let notInHeap: Int32 = -1

  /// Whether the timer is in a heap: it has been inserted, and has neither expired nor been removed.
  package final var isPending: Bool { index != Self.notInHeap }

  func fire() { preconditionFailure("a timer that does nothing") }
}

/// A cancellable callback that is scheduled on an event loop.
///
/// Guarded by: the event loop's thread. The loop asserts the thread when the timer is inserted or removed.
package final class LoopTimer: HeapTimer, @unchecked Sendable {
  private unowned let loop: EventLoop
  @exclusivity(unchecked) private var work: (() -> Void)?

  init(loop: EventLoop, work: @escaping () -> Void) {
    self.loop = loop
    self.work = work
  }

  /// Cancels the timer. Does nothing if it has already fired or been canceled.
  package func cancel() {
    if isPending { loop.remove(self) }
    work = nil
  }

  override func fire() {
    let work = self.work
    self.work = nil
    work?()
  }
}

/// A binary min-heap of timers, ordered by deadline. Timers with equal deadlines fire in insertion order. Each timer
/// stores its index, so canceling removes it in O(log n) and leaves no tombstone.
struct TimerHeap {
  private struct Entry {
    let deadline: Instant
    let timer: HeapTimer

    func isBefore(_ other: Entry) -> Bool {
      guard deadline == other.deadline else { return deadline < other.deadline }
      // Serial number arithmetic: the signed difference stays correct when the sequence number wraps around.
      return Int32(bitPattern: timer.sequenceNumber &- other.timer.sequenceNumber) < 0
    }
  }

  private var entries: [Entry] = []
  private var nextSequenceNumber: UInt32 = 0

  var earliestDeadline: Instant? { entries.first?.deadline }
  var count: Int { entries.count }

  mutating func insert(_ timer: HeapTimer, at deadline: Instant) {
    timer.sequenceNumber = nextSequenceNumber
    nextSequenceNumber &+= 1
    entries.append(Entry(deadline: deadline, timer: timer))
    sift(entries.count - 1)
  }

  mutating func popExpired(at now: Instant) -> HeapTimer? {
    guard let first = entries.first, first.deadline <= now else { return nil }
    removeEntry(at: 0)
    return first.timer
  }

  mutating func remove(_ timer: HeapTimer) { removeEntry(at: Int(timer.index)) }

  private mutating func removeEntry(at index: Int) {
    entries.swapAt(index, entries.count - 1)
    entries.removeLast().timer.index = HeapTimer.notInHeap
    if index < entries.count { sift(index) }
  }

  /// Sifts the entry at index `start` up or down to restore the heap order. It swaps entries instead of copying them,
  /// because each copy would cost a retain and a release of the timer.
  private mutating func sift(_ start: Int) {
    entries.withUnsafeMutableBufferPointer { entries in
      var index = start
      while let next = Self.swapTarget(of: index, in: entries) {
        entries.swapAt(index, next)
        entries[index].timer.index = Int32(truncatingIfNeeded: index)
        index = next
      }
      entries[index].timer.index = Int32(truncatingIfNeeded: index)
    }
  }

  /// Returns the index of the parent or child to swap the entry with, or nil if the entry is in heap order.
  @inline(__always)
  private static func swapTarget(of index: Int, in entries: UnsafeMutableBufferPointer<Entry>) -> Int? {
    let parent = (index - 1) / 2
    var child = 2 * index + 1
    if index > 0, entries[index].isBefore(entries[parent]) { return parent }
    if child + 1 < entries.count, entries[child + 1].isBefore(entries[child]) { child += 1 }
    return child < entries.count && entries[child].isBefore(entries[index]) ? child : nil
  }
}
