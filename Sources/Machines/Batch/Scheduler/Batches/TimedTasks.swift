import Clockwork

/// Tasks of a batch that each wait for a moment, the earliest first. They share one timer.
struct TimedTasks: Sendable {
  private var parts = MinHeap<DueRanges.Part>()
  private(set) var count = 0
  /// When the current timer is due. Timers cannot be cancelled, so replaced ones still fire.
  private var timer: Instant?

  /// In milliseconds after the batch's acceptance.
  var first: Int64? { parts.first?.due }

  mutating func insert(_ part: DueRanges.Part) {
    parts.insert(part)
    count += Int(part.end - part.first)
  }

  /// - Returns: when to set a timer; nil if one fires by then.
  mutating func arm(origin: Instant, notBefore earliest: Instant) -> Instant? {
    guard let first else { return nil }
    let due = max(earliest, origin + .milliseconds(first))
    if let timer, timer <= due { return nil }
    timer = due
    return due
  }

  /// Removes a slice of the tasks that are due, so that a large batch does not block the loop.
  ///
  /// - Returns: nil for a timer that was replaced.
  mutating func fire(age: Int64, at now: Instant) -> [DueRanges.Part]? {
    guard let timer, timer <= now else { return nil }
    self.timer = nil
    var (fired, left) = ([DueRanges.Part](), SchedulerLimits.timedSlice)
    while left > 0, var part = parts.first, part.due <= age {
      var due = part
      due.end = part.first + min(part.end - part.first, UInt32(left))
      fired.append(due)
      count -= Int(due.end - due.first)
      left -= Int(due.end - due.first)
      part.first = due.end
      if part.first == part.end { _ = parts.removeFirst() } else { parts.replaceFirst(with: part) }
    }
    return fired
  }
}

/// The moments that a batch's tasks wait for.
struct BatchSchedule: Sendable {
  enum Kind: CaseIterable { case delay, retry, deadline }

  private var timed = Kind.allCases.map { _ in TimedTasks() }
  private(set) var deadlinesByIndex = DueRanges()
  /// When the pauses end that the batch's parked lanes wait for, one for each lane.
  private var pauseEnds = MinHeap<Instant>()

  subscript(kind: Kind) -> TimedTasks {
    _read { yield timed[kind.offset] }
    _modify { yield &timed[kind.offset] }
  }

  var firstPauseEnd: Instant? { pauseEnds.first }

  /// - Parameter first: the index in the batch of the table's first task.
  mutating func add(_ table: borrowing TaskTable, from first: Int, later milliseconds: Int64) {
    for part in table.delays.parts { self[.delay].insert(part.moved(by: first, later: milliseconds)) }
    for part in table.deadlines.parts {
      let part = part.moved(by: first, later: milliseconds)
      self[.deadline].insert(part)
      deadlinesByIndex.append(part)
    }
  }

  mutating func lanePaused(until end: Instant) { pauseEnds.insert(end) }

  /// Pauses end in the order of their times, so the earliest one stands for the lane's own.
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
