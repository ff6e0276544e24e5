import Synchronization

/// A lock-free multi-producer, single-consumer queue for work that other threads submit to an event loop. It preserves
/// each thread's submission order.
///
/// It is a Treiber stack ("Systems Programming: Coping with Parallelism", 1986): producers push with compare-and-swap,
/// and the loop takes the whole stack at once. Nodes are never popped individually, so there is no ABA problem.
final class Inbox: @unchecked Sendable {
  // Guarded by: atomic operations on `top`. The pushing thread owns a node until the push succeeds. The node is then
  // immutable, and the thread that takes it in `takeAll()` becomes its owner.
  private struct Node {
    let work: EventLoop.Work
    var next: UnsafeMutablePointer<Node>?
  }

  private let top = Atomic<UnsafeMutablePointer<Node>?>(nil)

  deinit { _ = takeAll() }

  var isEmpty: Bool { top.load(ordering: .relaxed) == nil }

  /// Adds `work`. Returns true if the queue was empty, in which case the caller must wake the event loop.
  func push(_ work: EventLoop.Work) -> Bool {
    let node = UnsafeMutablePointer<Node>.allocate(capacity: 1)  // Owned by: the stack, then by `takeAll()`.
    node.initialize(to: Node(work: work, next: top.load(ordering: .relaxed)))
    while true {
      let expected = node.pointee.next
      let (exchanged, found) = top.compareExchange(
        expected: expected, desired: node, successOrdering: .releasing, failureOrdering: .relaxed)
      if exchanged { return expected == nil }
      node.pointee.next = found
    }
  }

  /// Removes and returns all queued work, oldest first.
  func takeAll() -> [EventLoop.Work] {
    guard !isEmpty else { return [] }
    var work: [EventLoop.Work] = []
    var next = top.exchange(nil, ordering: .acquiring)  // Owned by: this call, which frees every node.
    while let node = next {
      let taken = node.move()
      node.deallocate()
      work.append(taken.work)
      next = taken.next
    }
    work.reverse()
    return work
  }
}
