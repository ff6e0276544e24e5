import Clockwork

/// A cursor that finds the oldest task of a batch that still waits for its first attempt. The cursor only moves
/// forward, past tasks that have started or were given a delay, so all searches together examine each task once.
struct OldestWaitingCursor: Sendable {
  /// The maximum number of steps in one search. A search that reaches this limit returns a task that is older than the
  /// correct one, and the next search continues from there.
  static let maxStepsPerSearch = 250_000

  private var index = 0
  /// Ranges of task indexes, at or after `index`, whose delay has ended. All have `due` set to 0, so the heap orders
  /// them by index. They are recorded here because a `TaskSlot` does not show that its task had a delay once the delay
  /// is over.
  private var delayed = MinHeap<DueRanges.Part>()

  mutating func delayEnded(_ part: DueRanges.Part) {
    if part.end > index { delayed.insert(DueRanges.Part(due: 0, first: part.first, end: part.end)) }
  }

  /// - Returns: the index of the oldest task that waits for its first attempt; nil if there is none.
  mutating func advance(in tasks: borrowing ChunkedArray<TaskSlot>) -> Int? {
    for _ in 0..<Self.maxStepsPerSearch {
      guard index < tasks.count else { return nil }
      if let part = delayed.first, part.first <= index {
        index = max(index, Int(part.end))
        _ = delayed.removeFirst()
      } else if tasks[index].awaitsFirstAttempt {
        return index
      } else {
        index += 1
      }
    }
    return index < tasks.count ? index : nil
  }
}

extension BatchState {
  /// Returns the arrival time of the oldest task that waits for its first attempt and never had a delay.
  mutating func oldestWaiting() -> Instant? {
    // `held` counts the tasks that were sent to a node but still wait there.
    guard counts.queued + held.total > 0, !isCancelled else { return nil }
    return oldestWaitingCursor.advance(in: tasks).map { instant(arrivals[$0]) }
  }
}
