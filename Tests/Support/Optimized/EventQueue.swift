package import Clockwork

/// A queue of actions scheduled in virtual time. Actions that are due at the same instant keep their insertion order.
package struct EventQueue {
  private struct Entry: Comparable {
    let due: Instant
    let serial: Int
    static func < (left: Entry, right: Entry) -> Bool { (left.due, left.serial) < (right.due, right.serial) }
  }

  private var entries = MinHeap<Entry>()
  private var actions: [Int: () -> Void] = [:]
  private var serial = 0

  package init() {}

  package mutating func add(at due: Instant, _ action: @escaping () -> Void) {
    serial += 1
    actions[serial] = action
    entries.insert(Entry(due: due, serial: serial))
  }

  package mutating func removeFirst(dueBy end: Instant) -> (due: Instant, action: () -> Void)? {
    guard let first = entries.first, first.due <= end else { return nil }
    _ = entries.removeFirst()
    return actions.removeValue(forKey: first.serial).map { (first.due, $0) }
  }
}
