import Synchronization

/// A limit on the memory that response bodies, and the values parsed from them, may occupy. Several HTTP clients share
/// it. Without it, a thousand slow downloads of one megabyte each would use a gigabyte before the first one is
/// complete. Memory is charged to the budget through a `BodyReservation` (below), and each client's `BodyThrottle`
/// pauses downloads while the budget is full.
///
/// If all downloads and reservations waited while the budget is full, none would complete and free memory. The limit
/// can therefore be exceeded in two ways:
/// - One `BodyReservation` at a time may ignore the limit.
/// - `BodyThrottle` exempts one download at a time from being paused. If that download stalls, the exemption passes to
///   another one. The bytes that stalled downloads received over the limit are called the overdraft.
package final class BodyBudget: Sendable {
  /// The cap of the overdraft is `limit / overdraftDivisor`. See `isOverdrawn`.
  private static let overdraftDivisor = 8

  private let limit: Int
  private let reserved = Atomic<Int>(0)
  /// The bytes that stalled downloads hold beyond the limit.
  private let overdraft = Atomic<Int>(0)
  /// Set by the one `BodyReservation` that may exceed the limit, and cleared when that reservation is deallocated.
  fileprivate let hasOverLimitReservation = Atomic<Bool>(false)

  package init(limit: Int) { self.limit = limit }

  /// Creates a budget whose limit and overdraft cap add up to at most `total` bytes.
  package convenience init(total: Int) { self.init(limit: total / (Self.overdraftDivisor + 1) * Self.overdraftDivisor) }

  var reservedBytes: Int { reserved.load(ordering: .relaxed) }
  var isFull: Bool { reservedBytes >= limit }

  /// Whether the overdraft has reached its cap, so that no further download may continue in place of a stalled one.
  var isOverdrawn: Bool { overdraft.load(ordering: .relaxed) >= limit / Self.overdraftDivisor }
  func changeOverdraft(by bytes: Int) { overdraft.wrappingAdd(bytes, ordering: .relaxed) }

  /// Whether one `BodyReservation` currently has the permission to exceed the limit.
  var isReservationOverLimit: Bool { hasOverLimitReservation.load(ordering: .relaxed) }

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

  /// Sets the size of this reservation to `bytes`, regardless of the limit.
  package func resize(_ bytes: Int) {
    let before = reserved.exchange(bytes, ordering: .relaxed)
    if bytes != before { budget.charge(bytes - before) }
  }

  /// Sets the size of this reservation to `bytes` if the budget has capacity for it. If the budget does not, the call
  /// still succeeds, provided that no other reservation has the permission to exceed the limit. This reservation then
  /// keeps that permission until it is deallocated.
  ///
  /// - Returns: false if the size is unchanged and the caller has to try again later.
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
