/// Decides which open segment takes an addition, and when a queue needs a new one. Times are in milliseconds.
package struct QueueRotation: Sendable {
  /// The newest segment of a kind, while it is open.
  package struct Head: Sendable {
    let tasks: Int
    let results: Int
    let bytes: Int
    let age: Int64
    /// Also while it is in doubt.
    let isPaused: Bool

    package init(tasks: Int, results: Int, bytes: Int, age: Int64, isPaused: Bool) {
      self.tasks = tasks
      self.results = results
      self.bytes = bytes
      self.age = age
      self.isPaused = isPaused
    }
  }

  package enum Step: Sendable, Equatable {
    case add(to: SegmentKind)
    case create(SegmentKind)
    /// A new segment is due, but too many are unfinished.
    case refuse
  }

  private let heads: PerKind<Head?>
  private let limits: QueueChain.Limits
  private let mayGrow: Bool

  package init(_ heads: PerKind<Head?>, unfinishedSegments: Int, limits: QueueChain.Limits) {
    self.heads = heads
    self.limits = limits
    mayGrow = unfinishedSegments < limits.unfinishedSegments
  }

  /// No segment is created during a pause, which later tasks would escape. A kind that cannot get its first segment
  /// shares that of the other one.
  package func step(for kind: SegmentKind) -> Step {
    if let head = heads[kind] {
      if !isFull(head) || isPaused(kind) { return .add(to: kind) }
    } else if heads[kind.other] != nil, isPaused(kind.other) || !mayGrow {
      return step(for: kind.other)
    }
    return mayGrow ? .create(kind) : .refuse
  }

  /// The kind whose new segment does not wait for an addition, because only a closed segment can be freed.
  ///
  /// - Parameter isPinned: the unfinished segments alone exceed the queue's share, so no addition will fill a segment.
  package func due(isPinned: Bool) -> SegmentKind? {
    SegmentKind.allCases.first { kind in
      guard let head = heads[kind] else { return kind == .ordinary && step(for: kind) == .create(kind) }
      // Tiny segments would free little, and shorten the time for which idempotency keys are stored.
      let isWorthFreeing = isPinned && head.results == head.tasks && head.bytes >= limits.segmentBytes / 8
      return head.tasks > 0 && (isFull(head) || isWorthFreeing) && mayGrow && !isPaused(kind)
    }
  }

  private func isFull(_ head: Head) -> Bool {
    head.tasks >= limits.segmentTasks || head.bytes >= limits.segmentBytes || head.age >= limits.segmentAge
  }

  private func isPaused(_ kind: SegmentKind) -> Bool {
    heads[kind]?.isPaused == true || heads[.ordinary]?.isPaused == true
  }
}
