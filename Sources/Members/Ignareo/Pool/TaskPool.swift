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
  /// The node's `--tag`s. Set them before the first task is registered.
  var tags: [String: String] = [:]
  var directTaskRules: DirectTaskRules { DirectTaskRules(types: types, tags: tags) }
  /// One runner for each event loop. A runner executes the attempts that the pool assigns to its loop.
  let runners: [LoopRunner]
  let log: Log

  // Exclusivity checks are disabled, here and elsewhere on a task's hot path, for properties that invoke no callbacks
  // while they are mutated. The checks would account for an eighth of the cost of a task.
  @exclusivity(unchecked) var registry = TaskRegistry()
  /// The queued tasks, in the order in which they start. The queue may also contain stale entries for cancelled tasks.
  @exclusivity(unchecked) private var startQueue = FairStartQueue<TaskRecord>()
  /// Whether the pool has stopped accepting tasks, because the node is shutting down.
  private(set) var isDraining = false
  /// The number of directly registered tasks that an eviction has cancelled.
  private(set) var lostDirectTasks = 0
  /// Measures the node's recent throughput.
  @exclusivity(unchecked) var meter: LoadMeter
  /// The metrics of each task type.
  @exclusivity(unchecked) private(set) var counts: PoolCounts
  /// The total size of the JSON text of all unfinished tasks, in bytes.
  private(set) var heldBytes = 0
  /// The total size of the retained results of finished tasks, in bytes.
  private(set) var retainedBytes = 0
  let maxRetainedBytes: Int
  /// The limit, in bytes, for results that wait to be sent to clients. It applies in addition to `maxRetainedBytes`.
  let maxWaitingBytes: Int
  /// The memory budget for response bodies, and for task values until they are sent. Set it before the first task is
  /// registered.
  var bodyBudget: BodyBudget?
  /// The number of slots in use on each loop. An attempt that ignores its cancellation keeps its slot until it returns.
  @exclusivity(unchecked) private var slotsInUse: [Int]
  @exclusivity(unchecked) private var generator: SplitMix64
  /// The number of tasks ever registered, which provides each task's serial number.
  private var registeredCount = 0
  /// The callbacks of `drain(idle:)`, which are called once all tasks have ended.
  private var idleCallbacks: [() -> Void] = []
  /// The state of admission control: the byte budget, the reserved capacity, and the submitters that wait for capacity.
  @exclusivity(unchecked) var admission = AdmissionState()

  /// - Parameter runners: one runner for each event loop. The pool runs on the loop of the first runner.
  /// - Parameter memory: the memory budget of the whole node, in bytes.
  package init(runners: [LoopRunner], capacity: Int, types: TaskTypes, memory: Int = .max, log: Log) {
    maxRetainedBytes = min(Limits.maxRetainedBytes, memory / 8)
    maxWaitingBytes = min(Limits.maxBufferedValueBytes, memory / 4)
    self.runners = runners
    self.capacity = capacity
    self.types = types
    self.log = log
    loop = runners[0].loop
    slotsInUse = runners.map { _ in 0 }
    meter = LoadMeter(now: MonotonicClock.now)
    counts = PoolCounts(types)
    generator = SplitMix64(seed: UInt64.random(in: .min ... .max))
  }

  // MARK: Registering

  /// Registers tasks and starts as many as possible. `checkCapacity` must have succeeded for the tasks in the same loop
  /// iteration.
  package func register(_ tasks: [CheckedTask], by submitter: String? = nil) -> [TaskRecord] {
    let records = tasks.map { insert($0, owner: .node(submitter: submitter), attemptsBefore: 0) }
    fillSlots()
    return records
  }

  /// Registers one task without starting it. Call `fillSlots` after a series of inserts.
  ///
  /// - Parameter attemptsBefore: the number of attempts that the task used in earlier shards.
  func insert(_ task: CheckedTask, owner: TaskRecord.Owner, attemptsBefore: Int) -> TaskRecord {
    loop.assertCurrent()
    let time = WallClock.now
    registeredCount += 1
    let type = counts[task.type]
    type.registered += 1
    let record = TaskRecord(
      id: UUIDv7(at: time, using: &generator), serial: registeredCount, type: type, checkedTask: task, owner: owner,
      attemptsBefore: attemptsBefore, createdAt: time, acceptedAt: MonotonicClock.now)
    heldBytes += task.bytes
    registry.insert(record)
    if let deadline = task.deadline {
      record.deadlineTimer = loop.schedule(after: deadline) { [self, weak record] in
        guard let record else { return }
        record.isOverdue = true
        cancel(record)
      }
    }
    if task.delay > .zero { wait(record, for: task.delay) } else { startQueue.append(record, to: record.startGroup) }
    return record
  }

  /// Queues the task after a delay.
  private func wait(_ record: TaskRecord, for pause: Duration) {
    let timer = loop.schedule(after: pause) { [self] in
      queue(record)
      fillSlots()
    }
    registry.move(record, to: .backingOff(timer))
  }

  /// Counts a shard's task that cannot run on this node. Such a task fails without being registered.
  func recordInvalidTask(_ failure: TaskFailure) { counts.recordInvalidTask(failure) }

  package subscript(id: UUIDv7) -> TaskRecord? {
    loop.assertCurrent()
    return registry[id]
  }

  // MARK: Running

  /// Assigns queued tasks to event loops until all slots are in use.
  func fillSlots() {
    loop.assertCurrent()
    guard registry[.queued].first != nil else { return }
    var usedSlots = slotsInUse.reduce(0, +)
    var outboxes: [[Attempt]] = runners.map { _ in [] }
    // The last shard that was found not to be congested (its coordinator keeps up with reading the results). No results
    // are written during this call, so the check need not be repeated for each task of that shard.
    var uncongestedShard: ShardRun?
    while usedSlots < capacity, let record = nextQueued() {
      if case .shard(let shard, _) = record.owner, shard !== uncongestedShard {
        guard !shard.isCongested else {
          registry.move(record, to: .heldBack)
          shard.hold(record)
          continue
        }
        uncongestedShard = shard
      }
      let loopIndex = chooseLoop(for: record)
      outboxes[loopIndex].append(begin(record, at: loopIndex))
      usedSlots += 1
    }
    for (loopIndex, outbox) in outboxes.enumerated() where !outbox.isEmpty {
      let runner = runners[loopIndex]
      runner.loop.execute { [self] in runner.start(outbox, reportTo: receive) }
    }
  }

  /// Returns the index of the loop that should run the task. Connections belong to a loop, so tasks for the same host
  /// stay on one loop unless that would leave other loops idle.
  private func chooseLoop(for record: TaskRecord) -> Int {
    let leastLoaded = slotsInUse.indices.min { slotsInUse[$0] < slotsInUse[$1] }!
    guard let policy = record.checkedTask?.policy, let host = policy.host else { return leastLoaded }
    // Each host has a preferred loop, which the upper bits of its hash select.
    let hostLoop = Int(host.hash >> 33) % runners.count
    // The host's own loop may be up to a quarter busier than the least loaded loop, plus a constant allowance.
    if slotsInUse[hostLoop] <= slotsInUse[leastLoaded] * 5 / 4 + Limits.maxLoopImbalance { return hostLoop }
    guard case .shard(let shard, _) = record.owner else { return leastLoaded }
    // One loop can handle a host with a low rate or concurrency limit, however many of its tasks wait.
    let limit = shard.policy.limit(of: policy)
    let hasLowLimit =
      limit.ratePerSecond ?? .infinity <= Limits.oneLoopRate || limit.concurrency ?? .max <= Limits.oneLoopConcurrency
    return hasLowLimit ? hostLoop : leastLoaded
  }

  private func nextQueued() -> TaskRecord? {
    while let record = startQueue.popFirst() {
      if case .queued = record.state { return record }
    }
    return nil
  }

  private func queue(_ record: TaskRecord) {
    registry.move(record, to: .queued)
    startQueue.append(record, to: record.startGroup)
  }

  /// Creates the task's next attempt, which occupies a slot on the given loop. The caller sends the attempt to that
  /// loop.
  private func begin(_ record: TaskRecord, at loopIndex: Int) -> Attempt {
    guard let task = record.checkedTask else { preconditionFailure("task \(record.id.text) runs after its end") }
    record.attemptsBegun += 1
    record.type.attempts += 1
    slotsInUse[loopIndex] += 1
    // A pass is the attempt's ticket for the node's rate and concurrency limits. Only a shard's tasks have one.
    var pass: TaskPass?
    if case .shard(let shard, let index) = record.owner {
      shard.startGroup.noteHandedOut()
      pass = TaskPass(
        task, shard.policy, group: shard.batchHash, index: index, order: record.serial, on: runners[loopIndex].loop)
    }
    let attempt = Attempt(record: record, task: task, number: record.attemptsBegun, runnerIndex: loopIndex, pass: pass)
    registry.move(record, to: attempt.isReportedAsWaiting ? .waitingToStart(attempt) : .running(attempt))
    return attempt
  }

  /// Requeues tasks that were held back until their coordinator caught up with reading the shard's results.
  func requeue(_ records: [TaskRecord]) {
    for record in records {
      if case .heldBack = record.state { queue(record) }
    }
    fillSlots()
  }

  /// Applies a batch's updated policy (such as its rate limits) to the tasks that are already assigned to loops.
  func apply(_ policy: ShardPolicy, to records: some Sequence<TaskRecord>) {
    for record in records {
      switch record.state {
      case .running(let attempt), .waitingToStart(let attempt):
        runners[attempt.runnerIndex].loop.execute { attempt.pass?.change(to: policy) }
      case .queued, .heldBack, .backingOff, .stopping, .ended: break
      }
    }
  }

  /// Cancels a task. A task that is assigned to a loop ends when its cleanup has finished. Any other task ends before
  /// this call returns.
  package func cancel(_ record: TaskRecord) {
    loop.assertCurrent()
    switch record.state {
    case .queued, .heldBack:
      end(record, .cancelled, span: nil, at: MonotonicClock.now)
      purgeCancelled()
    case .backingOff(let timer):
      timer.cancel()
      end(record, .cancelled, span: nil, at: MonotonicClock.now)
    case .running(let attempt), .waitingToStart(let attempt):
      registry.move(record, to: .stopping(attempt))
      let runner = runners[attempt.runnerIndex]
      runner.loop.execute { [self] in runner.stop(attempt, .requested, reportTo: receive) }
    case .stopping, .ended: break
    }
    if isDraining { notifyIfIdle() }
  }

  /// Receives a runner's reports. Called on the runner's loop.
  @Sendable private func receive(_ reports: [AttemptReport]) {
    if loop.isCurrent { handle(reports) } else { loop.execute { [self] in handle(reports) } }
  }

  private func handle(_ reports: [AttemptReport]) {
    let now = MonotonicClock.now
    for report in reports {
      switch report {
      case .ended(let attempt, let outcome, let span, let releasesSlot):
        if releasesSlot { slotsInUse[attempt.runnerIndex] -= 1 }
        conclude(attempt.record, outcome, span, at: now)
      case .progressed(let attempt): if case .shard(let shard, _) = attempt.record.owner { shard.tasksProgressed() }
      case .slotReleased(let attempt): slotsInUse[attempt.runnerIndex] -= 1
      case .waitingChanged(let attempt, let isWaiting): updateState(attempt, isWaiting: isWaiting)
      }
    }
    fillSlots()
    evictOldResults(now)
    if isDraining { notifyIfIdle() }
  }

  /// Updates a task's state after its attempt has started or stopped waiting, for example for a connection. Ignores a
  /// report that arrives after the attempt was cancelled or replaced.
  private func updateState(_ attempt: Attempt, isWaiting: Bool) {
    let record = attempt.record
    switch record.state {
    case .running(let current) where isWaiting && current === attempt:
      registry.move(record, to: .waitingToStart(attempt))
    case .waitingToStart(let current) where !isWaiting && current === attempt:
      registry.move(record, to: .running(attempt))
    default: break
    }
  }

  /// Handles the end of an attempt, by either scheduling a retry or ending the task.
  private func conclude(_ record: TaskRecord, _ outcome: TaskOutcome, _ span: AttemptSpan?, at now: Instant) {
    if let span { recordSpan(span, of: record) }
    switch (record.state, outcome) {
    // A cancelled attempt that fails is reported as cancelled.
    case (.stopping, .error): end(record, .cancelled, span: span, at: now)
    case (_, .error(let failure)) where mayRetry(record, failure): backOff(record, failure)
    default: end(record, outcome, span: span, at: now)
    }
  }

  /// Adds an attempt's timing and remarks (such as warnings) to the task's record and to the metrics.
  private func recordSpan(_ span: AttemptSpan, of record: TaskRecord) {
    record.type.record(run: span.duration)
    record.remarks = span.remarks
    // The retry of a step in a flow (a multi-step task) uses up an attempt too.
    record.attemptsBegun += span.remarks.stepRetries
    guard record.firstStart == nil else { return }
    record.firstStart = span.begin
    record.heldDuration = span.held
    record.type.record(queued: span.begin - record.acceptedAt)
  }

  /// Only directly registered tasks are retried here. A shard's task is retried by its coordinator.
  private func mayRetry(_ record: TaskRecord, _ failure: TaskFailure) -> Bool {
    guard case .node = record.owner, record.eviction != .all, let task = record.checkedTask else { return false }
    return failure.isRetryable && record.attemptsBegun < task.attempts
      && (task.isRepeatable || !failure.mayHaveTakenEffect)
  }

  private func backOff(_ record: TaskRecord, _ failure: TaskFailure) {
    record.lastFailure = failure
    let backoffDelay = Self.backoff.pause(afterFailures: record.attemptsBegun, using: &generator)
    // Obey `Retry-After`, and add a little jitter so that tasks do not all retry at once.
    let pause = failure.retryAfter.map { $0 + backoffDelay / 10 } ?? backoffDelay
    wait(record, for: pause)
  }

  private static let backoff = Backoff(initialPause: Limits.initialBackoff, maxPause: Limits.maxBackoff)

  /// Removes cancelled tasks from the queue once they are numerous and outnumber the queued tasks.
  private func purgeCancelled() {
    let stale = startQueue.count - registry[.queued].count
    guard stale > Limits.maxCancelledInQueue, stale > registry[.queued].count else { return }
    startQueue.removeAll { if case .queued = $0.state { false } else { true } }
  }

  // MARK: Ending

  /// Ends a task and notifies its waiters. The pool retains the result of a directly registered task, and passes the
  /// result of a shard's task to the shard.
  private func end(_ record: TaskRecord, _ outcome: TaskOutcome, span: AttemptSpan?, at now: Instant) {
    let result = TaskEnding(
      outcome: outcome, endedAt: now, finishedAt: WallClock.now,
      queued: (record.firstStart ?? now) - record.acceptedAt, duration: span?.duration ?? .zero)
    heldBytes -= record.bytes
    record.deadlineTimer?.cancel()
    record.deadlineTimer = nil
    meter.record(outcome)
    counts.record(outcome, of: record.type)
    record.checkedTask = nil
    switch record.owner {
    case .node:
      // A task that is `stopping` was cancelled by a client or by its deadline.
      if record.eviction != nil, case .cancelled = outcome, !record.isStopping { lostDirectTasks += 1 }
      registry.move(record, to: .ended(result))
      retainedBytes += result.bytes
    case .shard(let shard, let index):
      registry.remove(record)
      record.state = .ended(result)
      var isHandedBack = record.eviction != nil && record.firstStart == nil
      if case .cancelled = outcome, record.remarks.isHandedBack { isHandedBack = true }
      shard.taskEnded(
        index, result, startedAt: record.firstStart, held: record.heldDuration, hasBegun: !isHandedBack,
        remarks: record.remarks)
    }
    let joins = record.joins
    record.joins = []
    for join in joins { join.taskDidEnd() }
    let whenEnded = record.whenEnded
    record.whenEnded = nil
    whenEnded?(record)
    notifyCapacityWaiters()
  }

  /// Evicts the oldest results while they have expired, or while the limit on their count or size is exceeded.
  func evictOldResults(_ now: Instant) {
    while let record = registry.oldestRetained, case .ended(let result) = record.state {
      let isOld = now - result.endedAt > Limits.taskRetention
      // The latest result stays whatever its size, because its client has had no time to read it.
      let isOverByteLimit = retainedBytes > maxRetainedBytes && registry.retained > 1
      guard isOld || registry.retained > Limits.maxRetainedTasks || isOverByteLimit else { return }
      retainedBytes -= result.bytes
      registry.remove(record)
    }
  }
}

// MARK: Draining

extension TaskPool {
  /// Stops accepting tasks, and calls `idle` once all tasks have ended.
  package func drain(idle: @escaping () -> Void) {
    loop.assertCurrent()
    if !isDraining { handBack(registry.unfinished) }
    isDraining = true
    idleCallbacks.append(idle)
    notifyCapacityWaiters()
    notifyIfIdle()
  }

  /// Returns the shard tasks that have not begun to their coordinators, which can immediately run them on other nodes.
  func handBack(_ records: [TaskRecord]) {
    evict(records.filter { if case .shard = $0.owner { true } else { false } }, .unstarted)
  }

  /// Stops those of the tasks that the eviction includes.
  func evict(_ records: some Sequence<TaskRecord>, _ eviction: Eviction) {
    loop.assertCurrent()
    let now = MonotonicClock.now
    for record in records {
      // A directly registered task that has started keeps its remaining attempts.
      if eviction != .all, record.isStartedDirectTask { continue }
      record.eviction = eviction
      switch record.state {
      case .queued, .heldBack: end(record, .cancelled, span: nil, at: now)
      case .backingOff(let timer) where eviction != .unstarted:
        timer.cancel()
        end(record, .cancelled, span: nil, at: now)
      case .running(let attempt), .waitingToStart(let attempt):
        let runner = runners[attempt.runnerIndex]
        runner.loop.execute { [self] in runner.evict(attempt, eviction, reportTo: receive) }
      case .backingOff, .stopping, .ended: break
      }
    }
    purgeCancelled()
    if isDraining { notifyIfIdle() }
  }

  /// Applies the eviction to all tasks, in slices that let the loops do other work in between.
  func evict(_ eviction: Eviction) async {
    let records = registry.unfinished
    for start in stride(from: 0, to: records.count, by: Limits.tasksPerTurn) {
      evict(records[start...].prefix(Limits.tasksPerTurn), eviction)
      try? await loop.sleep(for: .zero)
    }
  }

  var isIdle: Bool { registry.running + registry.queued == 0 }

  package func cancelAll() {
    for record in registry.unfinished { cancel(record) }
    notifyIfIdle()
  }

  private func notifyIfIdle() {
    guard isIdle, !idleCallbacks.isEmpty else { return }
    let callbacks = idleCallbacks
    idleCallbacks = []
    for callback in callbacks { callback() }
  }
}
