/// The pending timers of a state machine, each a deadline and a `Kind` that says what the timer is for.
///
/// A state machine does no I/O, so it cannot wait. It asks its shell (the code that drives it) for a single wakeup at
/// the earliest deadline. This type remembers the requested wakeup, to avoid redundant requests.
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
  /// The time of the wakeup that was last requested from the shell. `popExpired` resets it to nil once it has passed.
  @usableFromInline var requestedWakeup: Instant?

  @inlinable package init() {}

  /// The kinds of all pending timers, in no particular order.
  @inlinable package var kinds: [Kind] { heap.elements.map(\.kind) }

  /// Adds a timer. It does not replace a pending timer of the same kind.
  @inlinable package mutating func add(_ deadline: Instant, _ kind: Kind) {
    heap.insert(Timer(deadline: deadline, kind: kind))
  }

  /// Removes the earliest expired timer and returns its kind, or returns nil if none has expired. After a wakeup, call
  /// it until it returns nil.
  @inlinable package mutating func popExpired(at now: Instant) -> Kind? {
    if let requestedWakeup, requestedWakeup <= now { self.requestedWakeup = nil }
    guard let first = heap.first, first.deadline <= now else { return nil }
    return heap.removeFirst()?.kind
  }

  /// Returns the earliest deadline, which the caller must request as a wakeup from the shell, and records it as
  /// requested. Returns nil if there is no deadline, or if a wakeup is already requested at or before that deadline. A
  /// requested wakeup is never postponed, because waking too early is harmless.
  ///
  /// - Parameter other: a deadline that the caller tracks itself. It is considered along with the timers' deadlines.
  @inlinable package mutating func takeWakeupRequest(or other: Instant? = nil) -> Instant? {
    guard let deadline = heap.first.map({ min($0.deadline, other ?? $0.deadline) }) ?? other else { return nil }
    if let requestedWakeup, requestedWakeup <= deadline { return nil }
    requestedWakeup = deadline
    return deadline
  }
}
