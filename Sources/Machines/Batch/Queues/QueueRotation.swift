/// Decides which segment receives new tasks, and when to start a new segment. A queue is a chain of batches (segments),
/// and has at most one open segment of each `SegmentKind`: one for ordinary tasks and one for tasks with a long delay.
/// Times are in milliseconds.
package struct QueueRotation: Sendable {
  /// The newest segment of a kind, while it is open.
  package struct Head: Sendable {
    let tasks: Int
    let results: Int
    let bytes: Int
    /// The time since the segment was created.
    let age: Int64
    /// Also true while the segment waits for an operator's decision because another coordinator may have run its tasks.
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
    /// A new segment is needed, but too many segments are unfinished.
    case refuse
  }

  private let heads: PerKind<Head?>
  private let limits: QueueChain.Limits
  /// Whether the limit on unfinished segments allows another segment.
  private let mayGrow: Bool

  package init(_ heads: PerKind<Head?>, unfinishedSegments: Int, limits: QueueChain.Limits) {
    self.heads = heads
    self.limits = limits
    mayGrow = unfinishedSegments < limits.maxUnfinishedSegments
  }

  /// Decides where tasks of this kind go. No segment is created during a pause, because its tasks would escape the
  /// pause. If a kind has no open segment and none can be created, its tasks go to the other kind's segment.
  package func step(for kind: SegmentKind) -> Step {
    if let head = heads[kind] {
      if !isFull(head) || isPaused(kind) { return .add(to: kind) }
    } else if heads[kind.other] != nil, isPaused(kind.other) || !mayGrow {
      return step(for: kind.other)
    }
    return mayGrow ? .create(kind) : .refuse
  }

  /// The kind that needs a new segment right away, without waiting for more tasks. Rotating early matters because only
  /// a closed segment can be deleted.
  ///
  /// - Parameter isPinned: whether the unfinished segments alone exceed the queue's limit on unacknowledged bytes. The
  ///   queue then refuses new tasks, so its open segment would never fill up.
  package func kindDueForRotation(isPinned: Bool) -> SegmentKind? {
    SegmentKind.allCases.first { kind in
      // A missing ordinary segment is created in advance. A delayed segment is created only when tasks need it.
      guard let head = heads[kind] else { return kind == .ordinary && step(for: kind) == .create(kind) }
      // A finished segment is closed early to free its bytes, but only from an eighth of the maximum size. Tiny
      // segments would free little.
      let isWorthFreeing = isPinned && head.results == head.tasks && head.bytes >= limits.maxSegmentBytes / 8
      return head.tasks > 0 && (isFull(head) || isWorthFreeing) && mayGrow && !isPaused(kind)
    }
  }

  private func isFull(_ head: Head) -> Bool {
    head.tasks >= limits.maxSegmentTasks || head.bytes >= limits.maxSegmentBytes || head.age >= limits.maxSegmentAge
  }

  /// A pause of the ordinary segment applies to both kinds.
  private func isPaused(_ kind: SegmentKind) -> Bool {
    heads[kind]?.isPaused == true || heads[.ordinary]?.isPaused == true
  }
}
