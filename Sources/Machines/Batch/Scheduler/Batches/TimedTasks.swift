import Clockwork

/// A min-heap of a batch's tasks by due time, with one timer for all of them. Each element is a range of consecutive
/// task indexes that have the same due time.
struct TimedTasks: Sendable {
  private var ranges = MinHeap<DueRanges.Part>()
  private(set) var count = 0
  /// When the current timer is due. Timers cannot be cancelled, so replaced ones still fire.
  private var timer: Instant?

  /// The earliest due time, in milliseconds after the batch was accepted.
  var firstDue: Int64? { ranges.first?.due }

  mutating func insert(_ part: DueRanges.Part) {
    ranges.insert(part)
    count += Int(part.end - part.first)
  }

  /// Records that a timer is needed for the earliest due time.
  ///
  /// - Parameters:
  ///   - origin: when the batch was accepted.
  ///   - earliest: a lower bound for the timer's time.
  /// - Returns: the time for which the caller must set a timer; nil if there are no tasks or the current timer fires
  ///   early enough.
  mutating func arm(origin: Instant, notBefore earliest: Instant) -> Instant? {
    guard let firstDue else { return nil }
    let due = max(earliest, origin + .milliseconds(firstDue))
    if let timer, timer <= due { return nil }
    timer = due
    return due
  }

  /// Removes and returns tasks that are due. The number per call is limited, so that a large batch does not block the
  /// event loop.
  ///
  /// - Parameter age: the milliseconds since the batch was accepted.
  /// - Returns: nil if the timer that fired had been replaced.
  mutating func fire(age: Int64, at now: Instant) -> [DueRanges.Part]? {
    guard let timer, timer <= now else { return nil }
    self.timer = nil
    var fired = [DueRanges.Part]()
    var remaining = SchedulerLimits.timedSlice
    while remaining > 0, var part = ranges.first, part.due <= age {
      var due = part
      due.end = part.first + min(part.end - part.first, UInt32(remaining))
      fired.append(due)
      count -= Int(due.end - due.first)
      remaining -= Int(due.end - due.first)
      part.first = due.end
      if part.first == part.end { _ = ranges.removeFirst() } else { ranges.replaceFirst(with: part) }
    }
    return fired
  }
}

/// The due times of a batch's tasks: the ends of initial delays and retry backoffs, and the deadlines.
struct BatchSchedule: Sendable {
  enum Kind: CaseIterable { case delay, retry, deadline }

  private var timed = Kind.allCases.map { _ in TimedTasks() }
  /// The same deadlines as in the heap, in task order, for looking up the deadline of a given task.
  private(set) var deadlinesByIndex = DueRanges()
  /// The end time of the `Retry-After` pause for each of the batch's paused lanes (queues of similar tasks).
  private var pauseEnds = MinHeap<Instant>()

  subscript(kind: Kind) -> TimedTasks {
    _read { yield timed[kind.offset] }
    _modify { yield &timed[kind.offset] }
  }

  var firstPauseEnd: Instant? { pauseEnds.first }

  /// Adds the delays and deadlines of new tasks.
  ///
  /// - Parameters:
  ///   - first: the index in the batch of the table's first task.
  ///   - milliseconds: how long after the batch the new tasks were accepted.
  mutating func add(_ table: borrowing TaskTable, from first: Int, later milliseconds: Int64) {
    for part in table.delays.parts { self[.delay].insert(part.moved(by: first, later: milliseconds)) }
    for part in table.deadlines.parts {
      let part = part.moved(by: first, later: milliseconds)
      self[.deadline].insert(part)
      deadlinesByIndex.append(part)
    }
  }

  mutating func lanePaused(until end: Instant) { pauseEnds.insert(end) }

  /// Removes the earliest end time. Pauses end in chronological order, so there is no need to look up the resumed
  /// lane's own entry.
  mutating func laneResumed() { _ = pauseEnds.removeFirst() }
}

extension BatchSchedule.Kind {
  fileprivate var offset: Int {
    switch self {
    case .delay: 0
    case .retry: 1
    case .deadline: 2
    }
  }
}
