/// Moments that a machine waits for, each with what is to happen then, and the one at which its shell was asked to wake
/// it.
@usableFromInline package struct Timers<Kind: Sendable>: Sendable {
  @usableFromInline struct Timer: Comparable, Sendable {
    @usableFromInline let due: Instant
    @usableFromInline let kind: Kind

    @inlinable init(due: Instant, kind: Kind) { (self.due, self.kind) = (due, kind) }

    @inlinable static func < (left: Timer, right: Timer) -> Bool { left.due < right.due }
    @inlinable static func == (left: Timer, right: Timer) -> Bool { left.due == right.due }
  }

  @usableFromInline var heap = MinHeap<Timer>()
  /// What was asked of the shell.
  @usableFromInline var wakesAt: Instant?

  @inlinable package init() {}

  /// What is still to happen, in no order.
  @inlinable package var kinds: [Kind] { heap.elements.map(\.kind) }

  @inlinable package mutating func set(_ due: Instant, _ kind: Kind) { heap.insert(Timer(due: due, kind: kind)) }

  /// What is due, one after another, until nothing more is.
  @inlinable package mutating func next(at now: Instant) -> Kind? {
    if let wakesAt, wakesAt <= now { self.wakesAt = nil }
    guard let first = heap.first, first.due <= now else { return nil }
    return heap.removeFirst()?.kind
  }

  /// When the shell is to wake the machine; nil where it will by then. Only what is earlier is asked for: a wake that
  /// comes too early does no harm.
  ///
  /// - Parameter other: another moment that the machine waits for.
  @inlinable package mutating func wake(or other: Instant? = nil) -> Instant? {
    guard let due = heap.first.map({ min($0.due, other ?? $0.due) }) ?? other else { return nil }
    if let wakesAt, wakesAt <= due { return nil }
    wakesAt = due
    return due
  }
}
