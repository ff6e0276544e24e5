import Synchronization

/// What bodies may take, and what is made of them until it has left, over all clients that share it: a thousand slow
/// pages of a megabyte are a gigabyte before the first of them is whole.
package final class BodyBudget: Sendable {
  private let limit: Int
  private let held = Atomic<Int>(0)
  private let overdraft = Atomic<Int>(0)
  /// Whether a share that found no room goes on all the same: one at a time, so that one always ends.
  fileprivate let oneGoesOn = Atomic<Bool>(false)

  package init(limit: Int) { self.limit = limit }

  var heldBytes: Int { held.load(ordering: .relaxed) }
  var isFull: Bool { heldBytes >= limit }

  /// Whether bodies that stalled beyond the limit hold so much that no further one may go beyond it.
  var isOverdrawn: Bool { overdraft.load(ordering: .relaxed) >= limit / 2 }
  func changeOverdraft(by bytes: Int) { overdraft.wrappingAdd(bytes, ordering: .relaxed) }

  /// Whether somebody is beyond the limit already.
  var isExceeded: Bool { oneGoesOn.load(ordering: .relaxed) }

  fileprivate func hasRoom(for bytes: Int) -> Bool { heldBytes + bytes <= limit }

  func take(_ bytes: Int) { held.wrappingAdd(bytes, ordering: .relaxed) }
  func giveBack(_ bytes: Int) { held.wrappingSubtract(bytes, ordering: .relaxed) }
}

/// What somebody holds of the budget, given back when nobody holds on to this any more.
package final class BodyShare: Sendable {
  private let budget: BodyBudget
  private let held = Atomic<Int>(0)
  private let isOne = Atomic<Bool>(false)

  package init(of budget: BodyBudget) { self.budget = budget }

  deinit {
    hold(0)
    if isOne.load(ordering: .relaxed) { budget.oneGoesOn.store(false, ordering: .relaxed) }
  }

  /// Says what is held in all.
  package func hold(_ bytes: Int) {
    let before = held.exchange(bytes, ordering: .relaxed)
    if bytes != before { budget.take(bytes - before) }
  }

  /// The same where there is room for it.
  ///
  /// - Returns: false where it has to wait.
  package func holdIfRoom(_ bytes: Int) -> Bool {
    let more = bytes - held.load(ordering: .relaxed)
    if !budget.hasRoom(for: more) {
      guard !budget.oneGoesOn.exchange(true, ordering: .relaxed) else { return false }
      isOne.store(true, ordering: .relaxed)
    }
    hold(bytes)
    return true
  }
}
