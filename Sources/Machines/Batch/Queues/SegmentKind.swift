/// The kind of a segment, which is one of the batches that make up a queue. Tasks with a long delay go to a separate
/// segment, because a single waiting task prevents its whole segment from being deleted.
package enum SegmentKind: Sendable, CaseIterable {
  case ordinary
  /// For requests whose tasks all have a long delay.
  case delayed

  private static let longDelayMilliseconds: UInt32 = 600_000

  /// The kind of segment for the tasks of one request (`offer`).
  package init(for offer: borrowing TaskOffer) {
    self = offer.shortestDelay >= Self.longDelayMilliseconds ? .delayed : .ordinary
  }

  var other: SegmentKind { self == .ordinary ? .delayed : .ordinary }
}

/// One value for each kind of segment.
package struct PerKind<Value> {
  private var ordinary: Value
  private var delayed: Value

  package init(_ make: (SegmentKind) -> Value) {
    ordinary = make(.ordinary)
    delayed = make(.delayed)
  }

  package subscript(kind: SegmentKind) -> Value {
    get { kind == .ordinary ? ordinary : delayed }
    _modify { if kind == .ordinary { yield &ordinary } else { yield &delayed } }
  }
}

extension PerKind: Sendable where Value: Sendable {}
