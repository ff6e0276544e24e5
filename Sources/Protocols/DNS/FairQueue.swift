import Clockwork

/// A queue of callers that wait for a DNS lookup to start. Each caller belongs to a group. The queue is round-robin
/// between groups, so that one group cannot starve the others, and FIFO within a group. All operations take amortized
/// constant time.
struct FairQueue {
  private struct Entry {
    let group: UInt64
    var previous: WaiterID?
    var next: WaiterID?
  }

  /// The nodes of the doubly linked lists, one list per group.
  private var entries: [WaiterID: Entry] = [:]
  /// The head and tail of each group's list. The keys are exactly the groups in `turns`. A group that becomes empty
  /// stays in both until `popFirst` reaches it.
  private var ends: [UInt64: (first: WaiterID?, last: WaiterID?)] = [:]
  /// The groups, in the order in which they are served next.
  private var turns = FIFO<UInt64>()

  mutating func append(_ waiter: WaiterID, group: UInt64) {
    let list = ends[group]
    if list == nil { turns.append(group) }
    entries[waiter] = Entry(group: group, previous: list?.last)
    if let last = list?.last { entries[last]?.next = waiter }
    ends[group] = (list?.first ?? waiter, waiter)
  }

  mutating func remove(_ waiter: WaiterID) {
    guard let entry = entries.removeValue(forKey: waiter) else { return }
    if let previous = entry.previous {
      entries[previous]?.next = entry.next
    } else {
      ends[entry.group]?.first = entry.next
    }
    if let next = entry.next {
      entries[next]?.previous = entry.previous
    } else {
      ends[entry.group]?.last = entry.previous
    }
  }

  mutating func popFirst() -> WaiterID? {
    while let group = turns.popFirst() {
      if let waiter = ends[group]?.first {
        remove(waiter)
        turns.append(group)
        return waiter
      }
      ends[group] = nil
    }
    return nil
  }
}
