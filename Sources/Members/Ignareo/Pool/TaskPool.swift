package import Clockwork
internal import JSON
package import Loop
internal import Messages
internal import Net

/// The tasks of a node: takes them, gives them to the loops, keeps their results for a while.
///
/// It lives on loop 0 and shares nothing with the other loops: they get attempts and give back reports, in batches.
/// Guarded by: loop 0's thread; each entry asserts it.
package final class TaskPool: @unchecked Sendable {
  package let loop: EventLoop
  package let capacity: Int
  package let types: TaskTypes
  let runners: [LoopRunner]
  let log: Log

  // Unchecked, here and on a task's further way, is what calls nobody back while it changes: the checks would be an
  // eighth of what a task costs.
  @exclusivity(unchecked) var table = TaskRegistry()
  /// The queued ones, in the order in which they start; some that are not queued any more stand there, too.
  @exclusivity(unchecked) private var line = StartLines<TaskRecord>()
  private(set) var isDraining = false
  @exclusivity(unchecked) var meter: LoadMeter
  @exclusivity(unchecked) private(set) var counts: PoolCounts
  /// The JSON text of the tasks that have not ended, in bytes.
  private(set) var heldBytes = 0
  /// The values of the tasks that have ended, in bytes.
  private(set) var keptBytes = 0
  let keptLimit: Int
  /// For values that wait for clients besides.
  let waitingLimit: Int
  /// For what tasks receive, and for their values until they are sent. Set before the first of them.
  var bodies: BodyBudget?
  /// The attempts that each loop has in its hands, those included that ignore their cancellation.
  @exclusivity(unchecked) private var placesTaken: [Int]
  @exclusivity(unchecked) private var generator: SplitMix64
  /// How many tasks were ever registered; gives each its place in their order.
  private var registered = 0
  private var whenIdle: [() -> Void] = []
  @exclusivity(unchecked) var room = PoolRoom()

  /// - Parameter runners: one for each loop; the first one's is the pool's own.
  /// - Parameter memory: what the whole node may take.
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

  // MARK: Taking

  /// Registers tasks for which `checkRoom` found room in this same turn, and starts what can start.
  package func register(_ drafts: [CheckedTask], by submitter: String? = nil) -> [TaskRecord] {
    let records = drafts.map { insert($0, owner: .node(submitter: submitter), attemptsBefore: 0) }
    fillPlaces()
    return records
  }

  /// The caller ends its series of inserts with `fillPlaces`.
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

  /// Lets a task queue after a while.
  private func wait(_ record: TaskRecord, for pause: Duration) {
    let timer = loop.schedule(after: pause) { [self] in
      queue(record)
      fillPlaces()
    }
    table.move(record, to: .backingOff(timer))
  }

  /// A shard's task that cannot run here, and is told so without being registered.
  func noteUnfit(_ failure: TaskFailure) { counts.noteUnfit(failure) }

  package subscript(id: UUIDv7) -> TaskRecord? {
    loop.assertCurrent()
    return table[id]
  }

  // MARK: Running

  /// Gives queued tasks to the loops until every place is taken, each to the loop that suits it.
  func fillPlaces() {
    loop.assertCurrent()
    guard table[.queued].first != nil else { return }
    var taken = placesTaken.reduce(0, +)
    var outboxes: [[Attempt]] = runners.map { _ in [] }
    // Nothing is written meanwhile: a shard whose reader keeps up need not be asked for each of its tasks.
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

  /// Connections belong to a loop, so a host's tasks stay on one unless that would leave other loops idle.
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

  /// Lets tasks that waited for their shard's reader queue again.
  func requeue(_ records: [TaskRecord]) {
    for record in records {
      if case .keptBack = record.state { queue(record) }
    }
    fillPlaces()
  }

  /// Applies a changed batch to the tasks that loops already have.
  func apply(_ policy: ShardPolicy, to records: some Sequence<TaskRecord>) {
    for record in records {
      switch record.state {
      case .running(let attempt), .placing(let attempt):
        runners[attempt.place].loop.execute { attempt.pass?.change(to: policy) }
      case .queued, .keptBack, .backingOff, .stopping, .ended: break
      }
    }
  }

  /// Cancels a task. One that runs ends when its clean-up is done; any other ends inside this call.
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

  /// Takes a runner's reports, on the runner's loop.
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

  /// Forgets what was kept too long, or is too much.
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
  /// Takes nothing new from now on; `idle` is called once everything has ended.
  package func drain(idle: @escaping () -> Void) {
    loop.assertCurrent()
    if !isDraining { handBack(table.unended) }
    isDraining = true
    whenIdle.append(idle)
    offerRoom()
    noteIdle()
  }

  /// What has not begun here can begin elsewhere, at once.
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
