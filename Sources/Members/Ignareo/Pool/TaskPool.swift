package import Clockwork
internal import JSON
package import Loop
internal import Messages
internal import Net

/// Holds all tasks of a node. The pool queues tasks, distributes their attempts across the event loops, and retains the
/// results of directly registered tasks (those that no coordinator sent) for a limited time. It has `capacity` slots,
/// and each attempt that is assigned to a loop occupies one.
///
/// The pool runs on loop 0 and shares no state with the other loops. It sends them attempts and receives their reports,
/// several at a time.
///
/// Guarded by: loop 0's thread. Each entry point asserts that it runs there.
package final class TaskPool: @unchecked Sendable {
  package let loop: EventLoop
  package let capacity: Int
  package let types: TaskTypes
  let runners: [LoopRunner]
  let log: Log

  // Exclusivity checks are disabled, here and elsewhere on a task's hot path, for properties that invoke no callbacks
  // while they are mutated. The checks would account for an eighth of the cost of a task.
  @exclusivity(unchecked) var table = TaskRegistry()
  /// The queued tasks, in the order in which they start. The queue may also contain stale entries for cancelled tasks.
  @exclusivity(unchecked) private var line = StartLines<TaskRecord>()
  private(set) var isDraining = false
  @exclusivity(unchecked) var meter: LoadMeter
  @exclusivity(unchecked) private(set) var counts: PoolCounts
  /// The total size of the JSON text of all unfinished tasks, in bytes.
  private(set) var heldBytes = 0
  /// The total size of the retained results of finished tasks, in bytes.
  private(set) var keptBytes = 0
  let keptLimit: Int
  /// The limit, in bytes, for results that wait to be sent to clients. It applies in addition to `keptLimit`.
  let waitingLimit: Int
  /// The memory budget for response bodies, and for task values until they are sent. Set it before the first task is
  /// registered.
  var bodies: BodyBudget?
  /// The number of slots in use on each loop. An attempt that ignores its cancellation keeps its slot until it returns.
  @exclusivity(unchecked) private var placesTaken: [Int]
  @exclusivity(unchecked) private var generator: SplitMix64
  /// The number of tasks ever registered, which provides each task's serial number.
  private var registered = 0
  private var whenIdle: [() -> Void] = []
  @exclusivity(unchecked) var room = PoolRoom()

  /// - Parameter runners: one runner for each event loop. The pool runs on the loop of the first runner.
  /// - Parameter memory: the memory budget of the whole node, in bytes.
  package init(runners: [LoopRunner], capacity: Int, types: TaskTypes, memory: Int = .max, log: Log) {
    keptLimit = min(Limits.keptBytes, memory / 8)
    waitingLimit = min(Limits.waitingBytes, memory / 4)
    self.runners = runners
    self.capacity = capacity
    self.types = types
    self.log = log
    loop = runners[0].loop
    placesTaken = runners.map { _ in 0 }
    meter = LoadMeter(now: MonotonicClock.now)
    counts = PoolCounts(types)
    generator = SplitMix64(seed: UInt64.random(in: .min ... .max))
  }

  // MARK: Registering

  /// Registers tasks and starts as many as possible. `checkRoom` must have succeeded for the tasks in the same loop
  /// iteration.
  package func register(_ drafts: [CheckedTask], by submitter: String? = nil) -> [TaskRecord] {
    let records = drafts.map { insert($0, owner: .node(submitter: submitter), attemptsBefore: 0) }
    fillPlaces()
    return records
  }

  /// Registers one task without starting it. Call `fillPlaces` after a series of inserts.
  func insert(_ draft: CheckedTask, owner: TaskRecord.Owner, attemptsBefore: Int) -> TaskRecord {
    loop.assertCurrent()
    let time = WallClock.now
    registered += 1
    let type = counts[draft.type]
    type.registered += 1
    let record = TaskRecord(
      id: UUIDv7(at: time, using: &generator), serial: registered, type: type, draft: draft, owner: owner,
      attemptsBefore: attemptsBefore, createdAt: time, acceptedAt: MonotonicClock.now)
    heldBytes += draft.bytes
    table.insert(record)
    if let deadline = draft.deadline {
      record.deadlineTimer = loop.schedule(after: deadline) { [self, weak record] in
        guard let record else { return }
        record.isOverdue = true
        cancel(record)
      }
    }
    if draft.delay > .zero { wait(record, for: draft.delay) } else { line.append(record, to: record.startLine) }
    return record
  }

  /// Queues the task after a delay.
  private func wait(_ record: TaskRecord, for pause: Duration) {
    let timer = loop.schedule(after: pause) { [self] in
      queue(record)
      fillPlaces()
    }
    table.move(record, to: .backingOff(timer))
  }

  /// Counts a shard's task that cannot run on this node. Such a task fails without being registered.
  func noteUnfit(_ failure: TaskFailure) { counts.noteUnfit(failure) }

  package subscript(id: UUIDv7) -> TaskRecord? {
    loop.assertCurrent()
    return table[id]
  }

  // MARK: Running

  /// Assigns queued tasks to event loops until all slots are in use.
  func fillPlaces() {
    loop.assertCurrent()
    guard table[.queued].first != nil else { return }
    var taken = placesTaken.reduce(0, +)
    var outboxes: [[Attempt]] = runners.map { _ in [] }
    // The last shard that was found not to be congested. No results are written during this call, so the check need not
    // be repeated for each task of that shard.
    var flowing: ShardRun?
    while taken < capacity, let record = nextQueued() {
      if case .shard(let shard, _) = record.owner, shard !== flowing {
        guard !shard.isCongested else {
          table.move(record, to: .keptBack)
          shard.hold(record)
          continue
        }
        flowing = shard
      }
      let place = chooseLoop(for: record)
      outboxes[place].append(begin(record, at: place))
      taken += 1
    }
    for (place, outbox) in outboxes.enumerated() where !outbox.isEmpty {
      let runner = runners[place]
      runner.loop.execute { [self] in runner.start(outbox, reportTo: receive) }
    }
  }

  /// Returns the index of the loop that should run the task. Connections belong to a loop, so tasks for the same host
  /// stay on one loop unless that would leave other loops idle.
  private func chooseLoop(for record: TaskRecord) -> Int {
    let emptiest = placesTaken.indices.min { placesTaken[$0] < placesTaken[$1] }!
    guard let task = record.draft?.policy, let host = task.host else { return emptiest }
    let home = Int(host.hash >> 33) % runners.count
    if placesTaken[home] <= placesTaken[emptiest] * 5 / 4 + Limits.loopImbalance { return home }
    guard case .shard(let shard, _) = record.owner else { return emptiest }
    let limit = shard.policy.limit(of: task)
    let isLight =
      limit.ratePerSecond ?? .infinity <= Limits.oneLoopRate || limit.concurrency ?? .max <= Limits.oneLoopConcurrency
    return isLight ? home : emptiest
  }

  private func nextQueued() -> TaskRecord? {
    while let record = line.popFirst() {
      if case .queued = record.state { return record }
    }
    return nil
  }

  private func queue(_ record: TaskRecord) {
    table.move(record, to: .queued)
    line.append(record, to: record.startLine)
  }

  private func begin(_ record: TaskRecord, at place: Int) -> Attempt {
    guard let draft = record.draft else { preconditionFailure("task \(record.id.text) runs after its end") }
    record.attemptsBegun += 1
    record.type.attempts += 1
    placesTaken[place] += 1
    var pass: TaskPass?
    if case .shard(let shard, let index) = record.owner {
      shard.startLine.noteHandedOut()
      pass = TaskPass(
        draft, shard.policy, group: shard.group, index: index, order: record.serial, on: runners[place].loop)
    }
    let attempt = Attempt(record: record, draft: draft, number: record.attemptsBegun, place: place, pass: pass)
    table.move(record, to: attempt.isToldToWait ? .placing(attempt) : .running(attempt))
    return attempt
  }

  /// Requeues tasks that were held back until their coordinator caught up with reading the shard's results.
  func requeue(_ records: [TaskRecord]) {
    for record in records {
      if case .keptBack = record.state { queue(record) }
    }
    fillPlaces()
  }

  /// Applies a batch's updated policy (such as its rate limits) to the tasks that are already assigned to loops.
  func apply(_ policy: ShardPolicy, to records: some Sequence<TaskRecord>) {
    for record in records {
      switch record.state {
      case .running(let attempt), .placing(let attempt):
        runners[attempt.place].loop.execute { attempt.pass?.change(to: policy) }
      case .queued, .keptBack, .backingOff, .stopping, .ended: break
      }
    }
  }

  /// Cancels a task. A task that is assigned to a loop ends when its cleanup has finished. Any other task ends before
  /// this call returns.
  package func cancel(_ record: TaskRecord) {
    loop.assertCurrent()
    switch record.state {
    case .queued, .keptBack:
      end(record, .cancelled, span: nil, at: MonotonicClock.now)
      forgetCancelled()
    case .backingOff(let timer):
      timer.cancel()
      end(record, .cancelled, span: nil, at: MonotonicClock.now)
    case .running(let attempt), .placing(let attempt):
      table.move(record, to: .stopping(attempt))
      let runner = runners[attempt.place]
      runner.loop.execute { [self] in runner.stop(attempt, .requested, reportTo: receive) }
    case .stopping, .ended: break
    }
    if isDraining { noteIdle() }
  }

  /// Receives a runner's reports. Called on the runner's loop.
  @Sendable private func receive(_ reports: [AttemptReport]) {
    if loop.isCurrent { take(reports) } else { loop.execute { [self] in take(reports) } }
  }

  private func take(_ reports: [AttemptReport]) {
    let now = MonotonicClock.now
    for report in reports {
      switch report {
      case .ended(let attempt, let outcome, let span, let releasesPlace):
        if releasesPlace { placesTaken[attempt.place] -= 1 }
        conclude(attempt.record, outcome, span, at: now)
      case .progressed(let attempt): if case .shard(let shard, _) = attempt.record.owner { shard.tasksProgressed() }
      case .placeReleased(let attempt): placesTaken[attempt.place] -= 1
      case .waitsForPlace(let attempt, let waits): note(attempt, waits: waits)
      }
    }
    fillPlaces()
    forgetOld(now)
    if isDraining { noteIdle() }
  }

  private func note(_ attempt: Attempt, waits: Bool) {
    let record = attempt.record
    switch record.state {
    case .running(let present) where waits && present === attempt: table.move(record, to: .placing(attempt))
    case .placing(let present) where !waits && present === attempt: table.move(record, to: .running(attempt))
    default: break
    }
  }

  private func conclude(_ record: TaskRecord, _ outcome: TaskOutcome, _ span: AttemptSpan?, at now: Instant) {
    if let span { note(span, of: record) }
    switch (record.state, outcome) {
    case (.stopping, .error): end(record, .cancelled, span: span, at: now)
    case (_, .error(let failure)) where mayRetry(record, failure): backOff(record, failure)
    default: end(record, outcome, span: span, at: now)
    }
  }

  private func note(_ span: AttemptSpan, of record: TaskRecord) {
    record.type.note(run: span.duration)
    record.remarks = span.remarks
    record.attemptsBegun += span.remarks.stepRetries
    guard record.firstStart == nil else { return }
    (record.firstStart, record.held) = (span.begin, span.held)
    record.type.note(queued: span.begin - record.acceptedAt)
  }

  private func mayRetry(_ record: TaskRecord, _ failure: TaskFailure) -> Bool {
    guard case .node = record.owner, let draft = record.draft else { return false }
    return failure.isRetryable && record.attemptsBegun < draft.attempts
      && (draft.isRepeatable || !failure.mayHaveTakenEffect)
  }

  private func backOff(_ record: TaskRecord, _ failure: TaskFailure) {
    record.lastFailure = failure
    let own = Self.backoff.pause(afterFailures: record.attemptsBegun, using: &generator)
    let pause = failure.retryAfter.map { $0 + own / 10 } ?? own
    wait(record, for: pause)
  }

  private static let backoff = Backoff(first: Limits.firstBackoff, longest: Limits.longestBackoff)

  /// Removes cancelled tasks from the queue once they are numerous and outnumber the queued tasks.
  private func forgetCancelled() {
    let stale = line.count - table[.queued].count
    guard stale > Limits.cancelledInLine, stale > table[.queued].count else { return }
    line.removeAll { if case .queued = $0.state { false } else { true } }
  }

  // MARK: Ending

  private func end(_ record: TaskRecord, _ outcome: TaskOutcome, span: AttemptSpan?, at now: Instant) {
    let result = TaskEnding(
      outcome: outcome, endedAt: now, finishedAt: WallClock.now,
      queued: (record.firstStart ?? now) - record.acceptedAt, duration: span?.duration ?? .zero)
    heldBytes -= record.bytes
    record.deadlineTimer?.cancel()
    record.deadlineTimer = nil
    meter.note(outcome)
    counts.note(outcome, of: record.type)
    record.draft = nil
    switch record.owner {
    case .node:
      table.move(record, to: .ended(result))
      keptBytes += result.bytes
    case .shard(let shard, let index):
      table.forget(record)
      record.state = .ended(result)
      let hasBegun = record.firstStart != nil || !record.isHandedBack
      shard.ended(
        index, result, startedAt: record.firstStart, held: record.held, hasBegun: hasBegun, remarks: record.remarks)
    }
    let joins = record.joins
    record.joins = []
    for join in joins { join.leave() }
    let whenEnded = record.whenEnded
    record.whenEnded = nil
    whenEnded?(record)
    offerRoom()
  }

  /// Evicts the oldest results while they have expired, or while the limit on their count or size is exceeded.
  func forgetOld(_ now: Instant) {
    while let record = table.oldestKept, case .ended(let result) = record.state {
      let isOld = now - result.endedAt > Limits.keptFor
      // The latest result stays whatever its size, because its client has had no time to read it.
      let isTooMuch = keptBytes > keptLimit && table.kept > 1
      guard isOld || table.kept > Limits.keptTasks || isTooMuch else { return }
      keptBytes -= result.bytes
      table.forget(record)
    }
  }
}

// MARK: Draining

extension TaskPool {
  /// Stops accepting tasks, and calls `idle` once all tasks have ended.
  package func drain(idle: @escaping () -> Void) {
    loop.assertCurrent()
    if !isDraining { handBack(table.unended) }
    isDraining = true
    whenIdle.append(idle)
    offerRoom()
    noteIdle()
  }

  /// Returns the shard tasks that have not begun to their coordinators, which can immediately run them on other nodes.
  func handBack(_ records: [TaskRecord]) {
    loop.assertCurrent()
    let now = MonotonicClock.now
    for record in records {
      guard case .shard = record.owner else { continue }
      record.isHandedBack = true
      switch record.state {
      case .queued, .keptBack: end(record, .cancelled, span: nil, at: now)
      case .running(let attempt), .placing(let attempt):
        let runner = runners[attempt.place]
        runner.loop.execute { [self] in runner.handBack(attempt, reportTo: receive) }
      case .backingOff, .stopping, .ended: break
      }
    }
    forgetCancelled()
  }

  package func cancelAll() {
    for record in table.unended { cancel(record) }
    noteIdle()
  }

  private func noteIdle() {
    guard table.running + table.queued == 0, !whenIdle.isEmpty else { return }
    let callbacks = whenIdle
    whenIdle = []
    for callback in callbacks { callback() }
  }
}
