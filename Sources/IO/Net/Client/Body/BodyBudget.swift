import Synchronization

/// A limit on the memory that response bodies, and the values parsed from them, may occupy. Several HTTP clients share
/// it. Without it, a thousand slow downloads of one megabyte each would use a gigabyte before the first one is
/// complete.
///
/// If everything waited while the budget is full, nothing would complete and free memory. The limit can therefore be
/// exceeded in two ways: one `BodyReservation` at a time may ignore it, and `BodyThrottle` lets one download at a time
/// continue. If that download stalls, the bytes that it received over the limit count as overdraft, and another one
/// continues.
package final class BodyBudget: Sendable {
  /// The overdraft is capped at `limit / overdraftDivisor`.
  private static let overdraftDivisor = 8

  private let limit: Int
  private let reserved = Atomic<Int>(0)
  /// The bytes that stalled downloads hold beyond the limit.
  private let overdraft = Atomic<Int>(0)
  /// Whether one `BodyReservation` currently has the permission to exceed the limit.
  fileprivate let hasOverLimitReservation = Atomic<Bool>(false)

  package init(limit: Int) { self.limit = limit }

  /// Creates a budget whose limit and overdraft together stay within `total`.
  package convenience init(total: Int) { self.init(limit: total / (Self.overdraftDivisor + 1) * Self.overdraftDivisor) }

  var reservedBytes: Int { reserved.load(ordering: .relaxed) }
  var isFull: Bool { reservedBytes >= limit }

  /// Whether the overdraft has reached its cap, so that no further download may continue in place of a stalled one.
  var isOverdrawn: Bool { overdraft.load(ordering: .relaxed) >= limit / Self.overdraftDivisor }
  func changeOverdraft(by bytes: Int) { overdraft.wrappingAdd(bytes, ordering: .relaxed) }

  /// Whether a `BodyReservation` has already been allowed to exceed the limit.
  var isExceeded: Bool { hasOverLimitReservation.load(ordering: .relaxed) }

  fileprivate func hasCapacity(for bytes: Int) -> Bool { reservedBytes + bytes <= limit }

  func charge(_ bytes: Int) { reserved.wrappingAdd(bytes, ordering: .relaxed) }
  func release(_ bytes: Int) { reserved.wrappingSubtract(bytes, ordering: .relaxed) }
}

/// A reservation of bytes in a `BodyBudget`. The bytes return to the budget when this object is deallocated.
package final class BodyReservation: Sendable {
  private let budget: BodyBudget
  private let reserved = Atomic<Int>(0)
  /// Whether this is the one reservation that may exceed the budget's limit.
  private let mayExceedLimit = Atomic<Bool>(false)

  package init(of budget: BodyBudget) { self.budget = budget }

  deinit {
    resize(0)
    if mayExceedLimit.load(ordering: .relaxed) { budget.hasOverLimitReservation.store(false, ordering: .relaxed) }
  }

  /// Sets the total number of reserved bytes, regardless of the limit.
  package func resize(_ bytes: Int) {
    let before = reserved.exchange(bytes, ordering: .relaxed)
    if bytes != before { budget.charge(bytes - before) }
  }

  /// Sets the total number of reserved bytes, if they fit in the budget or this is the one reservation that may exceed
  /// it.
  ///
  /// - Returns: false if the caller has to wait.
  package func tryResize(_ bytes: Int) -> Bool {
    let additional = bytes - reserved.load(ordering: .relaxed)
    if !budget.hasCapacity(for: additional), !mayExceedLimit.load(ordering: .relaxed) {
      guard !budget.hasOverLimitReservation.exchange(true, ordering: .relaxed) else { return false }
      mayExceedLimit.store(true, ordering: .relaxed)
    }
    resize(bytes)
    return true
  }
}
