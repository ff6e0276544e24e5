import Clockwork
import Messages

/// The politeness owed to one key, over all batches.
///
/// The rate is the generic cell rate algorithm (ITU-T I.371): one moment that each start pushes on by its interval.
struct Limiter: Sendable {
  /// A lane with tasks that stands at the limit.
  struct Waiter: Sendable {
    let batch: SlotKey
    let lane: UInt32
    /// When it came, as a number.
    var ticket: UInt64 = 0
  }

  /// Waiters with one limit, first come, first served.
  private struct Line: Sendable {
    let limit: TaskLimit
    var waiters = Fifo<Waiter>()
  }

  let key: TaskKey
  /// Lanes that name it.
  private var references: UInt32 = 0
  private(set) var running: UInt32 = 0
  private var dues = RateDues()
  private var lastStart: Instant?
  private var lines: [Line] = []
  private var tickets: UInt64 = 0
  /// When a timer is set for it.
  private var timerAt: Instant?

  init(key: TaskKey) { self.key = key }

  mutating func join() { references += 1 }

  /// - Returns: whether no lane names it any more.
  mutating func leave() -> Bool {
    references -= 1
    return references == 0
  }

  /// How many tasks with this limit may start now.
  func allowed(_ limit: TaskLimit, at now: Instant) -> Int {
    var allowed = Int.max
    if let concurrency = limit.concurrency { allowed = max(0, concurrency - Int(running)) }
    if let rate = limit.ratePerSecond {
      let credit = now + Self.burst(rate) - max(due(rate), now)
      let starts = credit.inSeconds * rate
      allowed = min(allowed, starts < 0 ? 0 : Int(min(starts + 1e-6, 1e9)) + 1)
    }
    return allowed
  }

  /// When the rate allows the next start.
  private func opens(_ limit: TaskLimit, at now: Instant) -> Instant {
    guard let rate = limit.ratePerSecond else { return now }
    return max(now, Instant(nanoseconds: due(rate).nanoseconds - Self.burst(rate).inNanoseconds))
  }

  mutating func started(_ number: Int, _ limit: TaskLimit, at now: Instant) {
    running += UInt32(number)
    if let rate = limit.ratePerSecond {
      dues.begin(rate, due(rate), at: now)
      dues.set(rate, max(due(rate), now) + Duration(secondsClamped: Double(number) / rate))
    }
    if number > 0 { lastStart = now }
  }

  mutating func count(_ more: Int) { running += UInt32(more) }

  mutating func attemptEnded() { running -= 1 }

  /// Whether nothing would change if it were forgotten.
  func isIdle(at now: Instant) -> Bool { references == 0 && running == 0 && settled <= now }

  /// When nothing is owed to any rate.
  var settled: Instant { dues.settled }

  mutating func wait(_ waiter: Waiter, _ limit: TaskLimit, at now: Instant) {
    if let rate = limit.ratePerSecond { dues.begin(rate, due(rate), at: now) }
    tickets += 1
    var waiter = waiter
    waiter.ticket = tickets
    let line = lines.firstIndex { $0.limit == limit } ?? lines.count
    if line == lines.count { lines.append(Line(limit: limit)) }
    lines[line].waiters.append(waiter)
  }

  /// The first of those that wait, so many of each limit.
  func waiters(upTo number: Int) -> [Waiter] { lines.flatMap { $0.waiters.prefix(number) } }

  mutating func withdraw(_ batch: SlotKey) -> [Waiter] {
    var withdrawn: [Waiter] = []
    for line in lines.indices {
      lines[line].waiters.removeAll { waiter in
        guard waiter.batch == batch else { return false }
        withdrawn.append(waiter)
        return true
      }
    }
    lines.removeAll { $0.waiters.isEmpty }
    return withdrawn
  }

  // MARK: Letting them go

  /// When the limit lets the next one go; nil where that is now, or where a timer is set for it.
  mutating func alarm(for limit: TaskLimit, at now: Instant) -> Instant? {
    let opens = opens(limit, at: now)
    guard opens > now else { return nil }
    if let timerAt, timerAt <= opens { return nil }
    timerAt = opens
    return opens
  }

  mutating func timerFired(at now: Instant) { if let timerAt, timerAt <= now { self.timerAt = nil } }

  /// Takes out as many waiting lanes as there are starts allowed: first come, first served, but who waits for his own
  /// rate lets the others pass.
  ///
  /// - Returns: the lanes, and when to look again.
  mutating func open(
    for batches: SlotTable<BatchState>, at now: Instant
  ) -> (ready: [Waiter], lookAgain: [Instant]) {
    guard !lines.isEmpty else { return ([], []) }
    dropUnwanted(batches)
    var (ready, lookAgain, tasks) = ([Waiter](), [Instant](), 0)
    var passed: Set<TaskLimit> = []
    while let line = firstLine(without: passed), let waiter = lines[line].waiters.first {
      let limit = lines[line].limit
      guard allowed(limit, at: now) > tasks else {
        if let due = alarm(for: limit, at: now) { lookAgain.append(due) }
        // Those made ready may be unable to go (no node of their type): then the others get their chance.
        if tasks > 0 { lookAgain.append(now + SchedulerLimits.linger) }
        guard tasks == 0, isAtRate(limit) else { return (ready, lookAgain) }
        passed.insert(limit)
        continue
      }
      _ = lines[line].waiters.popFirst()
      guard let waiting = batches.tasks(of: waiter) else { continue }
      tasks += waiting
      ready.append(waiter)
    }
    lines.removeAll { $0.waiters.isEmpty }
    return (ready, lookAgain)
  }

  /// The line whose first waiter came first.
  private func firstLine(without passed: Set<TaskLimit>) -> Int? {
    lines.indices.filter { !lines[$0].waiters.isEmpty && !passed.contains(lines[$0].limit) }
      .min { (lines[$0].waiters.first?.ticket ?? 0) < (lines[$1].waiters.first?.ticket ?? 0) }
  }

  private mutating func dropUnwanted(_ batches: SlotTable<BatchState>) {
    for line in lines.indices {
      while let waiter = lines[line].waiters.first, batches.tasks(of: waiter) == nil {
        _ = lines[line].waiters.popFirst()
      }
    }
  }

  /// Whether it is a rate that allows no start now, and not what runs.
  private func isAtRate(_ limit: TaskLimit) -> Bool { limit.concurrency.map { running < $0 } ?? true }

  /// A rate that is not counted yet begins one interval behind the last start of the key.
  private func due(_ rate: Double) -> Instant {
    dues[rate] ?? lastStart.map { $0 + Duration(secondsClamped: 1 / rate) } ?? .zero
  }

  /// What may start at once beyond the first task of a rate.
  private static func burst(_ rate: Double) -> Duration {
    let tasks = max(0, (rate * SchedulerLimits.limitBurst.inSeconds).rounded(.down) - 1)
    return Duration(secondsClamped: tasks / rate)
  }
}

extension SlotTable<BatchState> {
  /// How many tasks the lane has; nil where its batch has ended or is being cancelled.
  fileprivate func tasks(of waiter: Limiter.Waiter) -> Int? {
    guard let batch = slot(of: waiter.batch), !self[batch].isCancelled else { return nil }
    return Int(self[batch].lanes[Int(waiter.lane)].count)
  }
}
