/// The pending timers of a state machine, each a deadline and a `Kind` that identifies it.
///
/// A state machine does no I/O, so its shell (the code that drives it) keeps one real timer for it. This type also
/// tracks the wakeup time that was last requested from the shell.
@usableFromInline package struct Timers<Kind: Sendable>: Sendable {
  @usableFromInline struct Timer: Comparable, Sendable {
    @usableFromInline let deadline: Instant
    @usableFromInline let kind: Kind

    @inlinable init(deadline: Instant, kind: Kind) {
      self.deadline = deadline
      self.kind = kind
    }

    @inlinable static func < (left: Timer, right: Timer) -> Bool { left.deadline < right.deadline }
    @inlinable static func == (left: Timer, right: Timer) -> Bool { left.deadline == right.deadline }
  }

  @usableFromInline var heap = MinHeap<Timer>()
  /// The pending wakeup time that was requested from the shell, if any.
  @usableFromInline var requestedWakeup: Instant?

  @inlinable package init() {}

  /// The kinds of all pending timers, in no particular order.
  @inlinable package var kinds: [Kind] { heap.elements.map(\.kind) }

  /// Adds a timer. It does not replace a pending timer of the same kind.
  @inlinable package mutating func set(_ deadline: Instant, _ kind: Kind) {
    heap.insert(Timer(deadline: deadline, kind: kind))
  }

  /// Removes and returns the earliest expired timer, or nil if none has expired. Call it until it returns nil.
  @inlinable package mutating func popExpired(at now: Instant) -> Kind? {
    if let requestedWakeup, requestedWakeup <= now { self.requestedWakeup = nil }
    guard let first = heap.first, first.deadline <= now else { return nil }
    return heap.removeFirst()?.kind
  }

  /// Returns the wakeup time to request from the shell, and records it as requested. Returns nil if there is no
  /// deadline, or if a wakeup is already pending at or before the earliest deadline. A pending wakeup is never
  /// postponed, because waking too early is harmless.
  ///
  /// - Parameter other: An additional deadline that is not stored here.
  @inlinable package mutating func nextWakeup(or other: Instant? = nil) -> Instant? {
    guard let deadline = heap.first.map({ min($0.deadline, other ?? $0.deadline) }) ?? other else { return nil }
    if let requestedWakeup, requestedWakeup <= deadline { return nil }
    requestedWakeup = deadline
    return deadline
  }
}
