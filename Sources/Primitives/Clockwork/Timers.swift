/// The pending timers of a state machine, each a deadline and a `Kind` that identifies it.
///
/// A state machine does no I/O, so its shell (the code that drives it) keeps one real timer for it. This type also
/// tracks the wakeup time that was last requested from the shell.
@usableFromInline package struct Timers<Kind: Sendable>: Sendable {
  @usableFromInline struct Timer: Comparable, Sendable {
    @usableFromInline let due: Instant
    @usableFromInline let kind: Kind

    @inlinable init(due: Instant, kind: Kind) { (self.due, self.kind) = (due, kind) }

    @inlinable static func < (left: Timer, right: Timer) -> Bool { left.due < right.due }
    @inlinable static func == (left: Timer, right: Timer) -> Bool { left.due == right.due }
  }

  @usableFromInline var heap = MinHeap<Timer>()
  /// The pending wakeup time that was requested from the shell, if any.
  @usableFromInline var wakesAt: Instant?

  @inlinable package init() {}

  /// The kinds of all pending timers, in no particular order.
  @inlinable package var kinds: [Kind] { heap.elements.map(\.kind) }

  @inlinable package mutating func set(_ due: Instant, _ kind: Kind) { heap.insert(Timer(due: due, kind: kind)) }

  /// Removes and returns the earliest expired timer, or nil if none has expired. Call it until it returns nil.
  @inlinable package mutating func next(at now: Instant) -> Kind? {
    if let wakesAt, wakesAt <= now { self.wakesAt = nil }
    guard let first = heap.first, first.due <= now else { return nil }
    return heap.removeFirst()?.kind
  }

  /// Returns the wakeup time to request from the shell, or nil if there is no deadline or a wakeup is already pending
  /// by then. A wakeup is only ever moved earlier, because waking too early is harmless.
  ///
  /// - Parameter other: an additional deadline that is not stored here.
  @inlinable package mutating func wake(or other: Instant? = nil) -> Instant? {
    guard let due = heap.first.map({ min($0.due, other ?? $0.due) }) ?? other else { return nil }
    if let wakesAt, wakesAt <= due { return nil }
    wakesAt = due
    return due
  }
}
