import Clockwork

/// Finds the oldest task of a batch that waits for its first attempt. It only moves forward, past tasks that have
/// started or were given a delay, so all searches together examine each task once.
struct WaitingMark: Sendable {
  /// A search that is cut off returns a task that is too old, and the next one continues there.
  static let stepsPerSearch = 250_000

  private var index = 0
  /// Tasks from `index` on whose delay has ended, the lowest index first. Their slots no longer show the delay.
  private var delayed = MinHeap<DueRanges.Part>()

  mutating func delayEnded(_ part: DueRanges.Part) {
    if part.end > index { delayed.insert(DueRanges.Part(due: 0, first: part.first, end: part.end)) }
  }

  /// - Returns: the index of that task; nil if none waits.
  mutating func advance(in tasks: borrowing Pieces<TaskSlot>) -> Int? {
    for _ in 0..<Self.stepsPerSearch {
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
  /// When the oldest task arrived that waits for its first attempt and never had a delay.
  mutating func oldestWaiting() -> Instant? {
    guard counts.queued + held.total > 0, !isCancelled else { return nil }
    return waitingMark.advance(in: tasks).map { moment(arrivals[$0]) }
  }
}
