internal import Clockwork
internal import Gate
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// One shard on a node. Tracks the shard's unfinished tasks, and retains its results until the coordinator has stored
/// them durably. The results stream to the coordinator over an HTTP exchange.
///
/// If the coordinator reads too slowly, queued tasks do not start, so the number of running tasks bounds the buffered
/// results. If the exchange breaks, the tasks keep running for a grace period, during which the coordinator can
/// re-attach. After that, they are stopped or handed back (returned to the coordinator, which can send them elsewhere)
/// as `GraceMachine` decides. The results are retained much longer.
///
/// Guarded by: the task pool's event loop.
final class ShardRun: @unchecked Sendable {
  private enum Phase {
    case running
    /// Every task has ended.
    case ended
    /// The shard was discarded, and sends nothing more.
    case discarded
  }

  let id: UUIDv7
  let batch: String?
  let sender: ShardSender
  /// The indexes of the shard's tasks in their batch.
  let indexes: [Int]
  /// Whether all of the shard's tasks are safe to run more than once.
  let isRepeatable: Bool
  /// The queue in which the shard's tasks wait to start.
  let startGroup: StartGroup
  /// A hash of the batch ID, by which the rate limiter groups the tasks of all shards of the batch.
  let batchHash: Int
  /// The priority and rate limits under which the shard's tasks start.
  private(set) var policy: ShardPolicy
  private let pool: TaskPool
  private weak var registry: ShardRegistry?
  let receivedAt: Instant

  private var phase = Phase.running
  /// The unfinished tasks, by their index in the batch.
  @exclusivity(unchecked) private var records: [Int: TaskRecord] = [:]
  /// Tasks that may not start until the coordinator has caught up on reading results.
  private var heldForBackpressure: [TaskRecord] = []
  private lazy var writer = ResultLineWriter(on: pool.loop, receivedAt: receivedAt) { [weak self] in self?.append($0)
  }
  /// Counts this shard's large results until the coordinator acknowledges them. The node pauses its outgoing requests
  /// while too many such bytes are unacknowledged.
  private lazy var window = registry?.bounds.window.map { ResultWindow.Share(of: $0) }
  /// The number of result lines that the coordinator has acknowledged as durable.
  private var durableLines = 0
  /// Charges the unsent results to the node's memory budget for response bodies.
  private lazy var bodyReservation = pool.bodyBudget.map { BodyReservation(of: $0) }
  /// The process that sent the shard, as gossip knows it.
  private let senderProcess: MemberProcessID?
  /// Nil until the first exchange breaks or is replaced, which for most shards is never.
  private var grace: ShardGrace?
  /// Runs while the shard is finished and has no reader. Discards the shard when it fires.
  private var retentionTimer: LoopTimer?
  /// Reports to the coordinator which tasks have not started yet. The report calls these tasks "held".
  private lazy var startReporter = StartReporter(
    startGroup, on: pool.loop, scan: { [weak self] in self?.heldTasks }, send: { [weak self] in self?.send($0) ?? true }
  )
  /// Hands back the tasks that have not started by `startDeadline`.
  private var startDeadlineTimer: LoopTimer?
  /// The time by which the coordinator wants the tasks to start, or nil if there is no such limit.
  private var startDeadline: Instant?
  private var hasHandedBackUnstarted = false
  /// Retains the result lines, and streams them to the coordinator.
  private lazy var outlet = ShardOutlet(maxBacklogBytes: registry?.bounds.maxBacklogBytes ?? 0) { [unowned self] in
    handle($0)
  }
  /// Whether `ShardRegistry` accounts for this shard as finished and without a reader.
  var isIdle = false

  init(
    _ parameters: ShardParameters, contents: ShardReader, policy: ShardPolicy, pool: TaskPool, registry: ShardRegistry
  ) {
    let lines = contents.lines
    id = parameters.id
    batch = parameters.batch
    sender = parameters.sender
    senderProcess = parameters.process
    self.pool = pool
    self.registry = registry
    self.policy = policy
    batchHash = parameters.batch.hashValue
    indexes = lines.map(\.index)
    isRepeatable = lines.allSatisfy { (try? $0.draft.get())?.isRepeatable == true }
    let hasWritingWorkers =
      !isRepeatable && lines.contains { (try? $0.draft.get()).map { !$0.isRepeatable && $0.runsInWorker } ?? false }
    startGroup = StartGroup(
      sender: parameters.sender.name, batchID: parameters.batch, trace: parameters.trace,
      batch: parameters.batch == nil ? nil : contents.batch,
      hasStorePeer: parameters.hasStorePeer, workers: hasWritingWorkers ? ShardWorkers() : nil)
    receivedAt = MonotonicClock.now
    if let time = parameters.beginWithin { startDeadline = receivedAt + time }
  }

  /// Starts the response stream and the tasks.
  func start(_ lines: [ShardedTask], on exchange: HTTPExchange) {
    outlet.attach(exchange, after: 0)
    records.reserveCapacity(lines.count)
    // Only the results of repeatable tasks may be delayed. If the node crashes with an unsent result, the outcome of a
    // non-repeatable task is lost for good.
    if isRepeatable { writer.coalescer = registry?.coalescer }
    for line in lines {
      switch line.draft {
      case .success(let draft):
        records[line.index] = pool.insert(
          draft, owner: .shard(self, index: line.index), attemptsBefore: line.attempt - 1)
      case .failure(let failure):
        pool.recordInvalidTask(failure)
        write(line.index, .error(failure.truncated), startedAt: nil, duration: .zero, hasBegun: false)
      }
    }
    // The coordinator waits for non-repeatable tasks to start before it sends more, so starts are reported promptly.
    startReporter.isUrgent = records.values.contains { $0.checkedTask?.isRepeatable == false }
    handBack(ifDueBy: receivedAt)
    if let startDeadline {
      startDeadlineTimer = pool.loop.schedule(at: startDeadline) { [weak self] in self?.handBack(ifDueBy: startDeadline)
      }
    }
    pool.fillSlots()
    startReporter.begin()
    endIfDone()
  }

  /// Records that a task has finished, or is being handed back.
  ///
  /// - Parameters:
  ///   - held: how long the task waited for a resource, such as a connection.
  ///   - hasBegun: false if the task is being handed back.
  ///   - remarks: details to report with the outcome, such as warnings and added tasks.
  func taskEnded(
    _ index: Int, _ result: TaskEnding, startedAt: Instant?, held: Duration, hasBegun: Bool, remarks: AttemptRemarks
  ) {
    records[index] = nil
    startReporter.taskEnded(index)
    guard case .running = phase else { return }
    let outcome = hasBegun ? result.outcome : .error(Self.handedBack)
    write(
      index, outcome, startedAt: startedAt, held: held, duration: result.duration, hasBegun: hasBegun, remarks: remarks)
    endIfDone()
  }

  static let handedBack = TaskFailure(.rejected, "the node returned the task before it started")

  /// Cancels the tasks with the given indexes, or all tasks if `indexes` is nil.
  ///
  /// - Returns: the number of selected tasks that were unfinished.
  func cancel(_ indexes: [Int]?) -> Int {
    let chosen = records(of: indexes)
    for record in chosen { pool.cancel(record) }
    return chosen.count
  }

  /// Hands back the tasks with the given indexes, or all tasks if `indexes` is nil. Tasks that have already started
  /// keep running.
  ///
  /// - Returns: the number of selected tasks that were unfinished. Only their event loops know which of them have
  ///   started.
  func handBack(_ indexes: [Int]?) -> Int {
    let chosen = records(of: indexes)
    pool.handBack(chosen)
    return chosen.count
  }

  /// Hands back all unstarted tasks if the shard's start deadline is at or before `moment`.
  func handBack(ifDueBy moment: Instant) {
    if let startDeadline, startDeadline <= moment { handBackUnstarted() }
  }

  /// Hands back all unstarted tasks. Only the first call has an effect.
  func handBackUnstarted() {
    guard !hasHandedBackUnstarted else { return }
    hasHandedBackUnstarted = true
    _ = handBack(nil)
  }

  private func records(of indexes: [Int]?) -> [TaskRecord] {
    indexes.map { $0.compactMap { records[$0] } } ?? Array(records.values)
  }

  /// Reports the node's load on the response stream. Also removes from `window` the results whose acknowledgment is
  /// overdue.
  func reportLoad(_ load: NodeLoad) {
    window?.releaseOverdue(at: pool.loop.now)
    guard case .running = phase, isAttached else { return }
    flush()
    var line = JSONWriter()
    line.object { $0.object("load") { load.memberLoad.writeLoad(into: &$0) } }
    line.endLine()
    outlet.writeTransient(line.bytes)
  }

  /// Applies a change to the batch's priority and rate limits.
  func change(to new: ShardPolicy) {
    let old = exchange(&policy, with: new)
    // A task that had no limit has already passed the rate limiter. If it has a limit under the new policy and has not
    // started, it is handed back so that the coordinator sends it again.
    pool.handBack(
      records.values.filter { record in
        // `holdReason` is nil once the task has started, and an empty `TaskLimit()` means unlimited.
        guard let task = record.checkedTask?.policy, record.holdReason != nil else { return false }
        return old.limit(of: task) == TaskLimit() && new.limit(of: task) != TaskLimit()
      })
    pool.apply(new, to: records.values.sorted { $0.serial < $1.serial })
  }

  // MARK: Start reports

  /// Called when the node's event loops have picked up or started tasks of this shard, so that a report may be due.
  func tasksProgressed() { if !hasEnded { startReporter.tasksProgressed() } }

  /// The tasks that have not started, each with the reason; nil if they cannot be reported to the coordinator.
  private var heldTasks: [HeldTask]? {
    guard case .running = phase, isAttached else { return nil }
    return records.compactMap { index, record in
      guard var reason = record.holdReason else { return nil }
      // `limit` only says that the task waits at the rate limiter (`gate`), which knows the more specific reason.
      if reason == .limit, let key = record.checkedTask?.policy.key {
        reason = policy.gate.read { $0.holdReason(key, at: pool.loop.now) }
      }
      return HeldTask(index: index, reason: reason)
    }
  }

  /// Sends a report of the unstarted tasks, after any buffered results. Returns whether the report was written.
  private func send(_ held: [HeldTask]) -> Bool {
    flush()
    var line = JSONWriter()
    ShardLine.write(held: held, into: &line)
    return outlet.writeTransient(line.bytes)
  }

  // MARK: State

  var hasEnded: Bool { if case .running = phase { false } else { true } }
  var endedCount: Int { indexes.count - records.count }
  var isAttached: Bool { outlet.isReading }
  var isInGracePeriod: Bool { grace?.isWaiting == true }
  /// The shard's grace period, if the exit of its coordinator would earn any task an extension.
  var graceInNeedOfEvidence: ShardGrace? { hasTasksAtStake && grace?.needsEvidence == true ? grace : nil }
  /// Whether the shard may have unfinished tasks that are not repeatable.
  private var hasTasksAtStake: Bool { !isRepeatable && !hasEnded }
  /// During an outage, the time from which the coordinator may take the non-repeatable tasks for stopped.
  var stoppedBy: Instant? { hasTasksAtStake ? grace?.stopTime.map { $0 + GraceLimits.killTime } : nil }
  var workersAtStake: ShardWorkers? { hasEnded ? nil : startGroup.workers }
  var sharesMachineWithCoordinator: Bool {
    (grace.map(\.reader.process) ?? senderProcess)?.boot.map { $0 == BootClock.id } ?? false
  }
  /// Whether the exchange broke before all results were sent.
  var isDetached: Bool { if case .discarded = phase { false } else { outlet.isDetached } }
  /// The number of results so far.
  var lineCount: Int { outlet.count + writer.pendingLines }
  /// The shard's entry in the response to `GET /shards`.
  var listing: RetainedShard {
    // Omits unsuccessful tasks, including handed-back tasks, whose result lines were already acknowledged and freed. A
    // restarted coordinator would otherwise wait for their results.
    let omitted = writer.failedIndexes(through: durableLines)
    return RetainedShard(
      id: id, batch: nil, epoch: sender.epoch, indexes: indexes.filter { !omitted.contains($0) },
      finishedCount: endedCount - omitted.count, isAttached: isAttached)
  }
  /// The shard's memory footprint in bytes, including its own overhead.
  var footprint: Int { Limits.recordOverheadBytes + indexes.count * MemoryLayout<Int>.stride + outlet.footprint }
  /// The memory footprint of the lines that were already sent.
  var sentFootprint: Int { outlet.sentFootprint }
  /// Discards result lines that were already sent, until `bytes` bytes are freed or no sent lines remain.
  func discardSent(by bytes: Int) { outlet.discardSent(downTo: outlet.footprint - bytes) }

  /// Frees the lines that are durable on the coordinator.
  func release(through number: Int) {
    durableLines = max(durableLines, min(number, outlet.count))
    window?.release(through: durableLines)
    outlet.release(through: durableLines)
  }

  // MARK: Back-pressure

  /// Whether tasks must not start, because their results would pile up. The causes are a slow or absent reader, a
  /// backlog of results to serialize, and, for a detached shard, the node's full budget for retained results.
  var isCongested: Bool {
    outlet.isCongested || writer.serializingBytes > outlet.maxBacklogBytes
      || (outlet.isDetached && registry?.isFull == true)
  }

  /// Keeps a task from starting until the coordinator has caught up on reading results.
  func hold(_ record: TaskRecord) { heldForBackpressure.append(record) }

  // MARK: The current exchange

  /// Streams the results to `exchange`, starting after the line that the coordinator names. Aborts the previous
  /// exchange, if any.
  func attach(_ exchange: HTTPExchange, _ resumption: ShardResumption) {
    retentionTimer.take()?.cancel()
    let isOnProbation = currentGrace().attached(resumption, hasTasksAtStake: hasTasksAtStake)
    flush()
    registry?.markActive(self)
    outlet.attach(
      exchange, after: resumption.after,
      ackTimeout: isOnProbation ? GraceLimits.probationAckTimeout : GraceLimits.ackTimeout)
    startReporter.begin()
  }

  /// Charges the results that are being serialized or are unsent to the node's budget for response bodies.
  private func updateBodyReservation() { bodyReservation?.resize(writer.serializingBytes + outlet.unsentBytes) }

  private func handle(_ event: ShardOutlet.Event) {
    if case .discarded = phase { return }
    updateBodyReservation()
    switch event {
    case .drained:
      registry?.trim()
      requeueHeld()
    case .finished: becomeIdle()
    case .disconnected:
      window?.release(through: .max)
      pool.log.info("shard_detached", ["shard": id.text, "coordinator": sender.name])
      currentGrace().detached(records.values)
      if hasEnded { becomeIdle() } else { registry?.onDetach() }
    }
  }

  private func currentGrace() -> ShardGrace {
    let current =
      grace
      ?? ShardGrace(registry?.bounds.grace ?? .zero, reader: (sender, senderProcess), pool: pool) { [weak self] in
        self?.perform($0)
      }
    grace = current
    return current
  }

  /// Counts a stall toward the grace period.
  func resume(after stall: Stall) {
    guard hasTasksAtStake, stall.length > Limits.minStall else { return }
    currentGrace().resumed(after: stall, isAttached: isAttached)
    outlet.setAckTimeout(GraceLimits.probationAckTimeout)
  }

  /// Stops all tasks, as the end of a grace period does.
  func stopTasks() { perform(.stop) }

  private func perform(_ verdict: GraceMachine.Verdict) {
    guard verdict != .recovered else { return outlet.setAckTimeout(GraceLimits.ackTimeout) }
    // A task that ignores its cancellation, also one that has timed out, runs as long as its process has other tasks.
    if verdict == .stop, let workers = startGroup.workers {
      pool.loop.schedule(after: GraceLimits.killTime) { workers.kill() }
    }
    guard !hasEnded else { return }
    let unfinished = records(of: nil)
    if !hasHandedBackUnstarted { registry?.handBackDetached(of: sender.name) }
    pool.evict(unfinished, verdict == .extend ? .restartable : .all)
    guard verdict == .extend else {
      let count = "\(unfinished.count)"
      return pool.log.info("shard_broken", ["shard": id.text, "coordinator": sender.name, "cancelled": count])
    }
    if !hasEnded { grace?.extend(records.values) }
    let effect = "its non-restartable tasks continue, because the coordinator's process is gone"
    pool.log.info("shard_extended", ["shard": id.text, "coordinator": sender.name, "effect": effect])
  }

  /// Starts the retention period of a shard that has finished and has no reader.
  private func becomeIdle() {
    // A shard without tasks has no results to retain.
    if indexes.isEmpty { return discard(isReleased: true) }
    retentionTimer?.cancel()
    retentionTimer = pool.loop.schedule(after: registry?.bounds.retention ?? .zero) { [weak self] in
      self?.discard(isReleased: false)
    }
    // From here on, the results count toward the budget for finished shards, so they do not delay the requests of other
    // tasks.
    bodyReservation?.resize(0)
    registry?.markIdle(self)
  }

  /// Returns the tasks in `heldForBackpressure` to the pool's queue.
  private func requeueHeld() {
    guard !heldForBackpressure.isEmpty else { return }
    let waiting = heldForBackpressure
    heldForBackpressure = []
    // Deferred, because the pool's dispatch code may be further up the call stack.
    pool.loop.execute { [pool] in pool.requeue(waiting) }
  }

  // MARK: Writing

  /// Passes a task's result to `writer`. A large result is serialized off the event loop.
  ///
  /// - Parameter hasBegun: false if the task is handed back or cannot run on this node.
  private func write(
    _ index: Int, _ outcome: TaskOutcome, startedAt: Instant?, held: Duration = .zero, duration: Duration,
    hasBegun: Bool = true, remarks: AttemptRemarks = AttemptRemarks()
  ) {
    var result = AttemptResult(
      index: index,
      outcome: AttemptResult.Outcome(outcome, startedAt: startedAt, hasBegun: hasBegun, lastWrite: remarks.lastWrite),
      startedMilliseconds: ((startedAt ?? MonotonicClock.now) - receivedAt).inMilliseconds,
      durationMilliseconds: duration.inMilliseconds, heldMilliseconds: held.inMilliseconds)
    result.lateMilliseconds = remarks.lateMilliseconds
    result.stepRetries = remarks.stepRetries
    result.warnings = remarks.warnings
    result.worker = remarks.worker
    if case .ok = outcome { result.additions = remarks.additions }
    guard result.largeValueBytes > Limits.maxBytesOnLoop else { return writer.write(result) }
    writer.writeLarge(result) { [self] in endIfDone() }
    updateBodyReservation()
  }

  /// Ends the shard once every task has finished and every result is serialized.
  private func endIfDone() {
    guard records.isEmpty, writer.serializingBytes == 0, case .running = phase else { return }
    flush()
    phase = .ended
    startReporter.stop()
    grace?.cancelExtensions()
    startGroup.workers?.move(to: nil)
    outlet.close()
    if outlet.isDetached { becomeIdle() }
  }

  private func flush() { writer.flush() }

  /// Passes serialized lines from `writer` to `outlet`, and accounts for their memory.
  private func append(_ lines: ResultLineWriter.Lines) {
    // Only an attached coordinator acknowledges lines, so only then do they count in `window`.
    if lines.largeValueBytes > 0, isAttached {
      window?.add(line: outlet.count + lines.count, bytes: lines.largeValueBytes, at: pool.loop.now)
    }
    let before = footprint
    outlet.append(lines.parts, count: lines.count)
    updateBodyReservation()
    registry?.recordGrowth(self, by: footprint - before)
  }

  // MARK: Discarding

  /// Cancels the remaining tasks and discards the retained results, without notifying the coordinator.
  ///
  /// - Parameter isReleased: whether the coordinator has confirmed that it no longer needs the shard.
  func discard(isReleased: Bool) {
    guard phase != .discarded else { return }
    grace.take()?.cancel()
    startGroup.workers?.move(to: nil)
    retentionTimer.take()?.cancel()
    registry?.remove(self, isReleased: isReleased)
    let wasRunning = phase == .running
    let wasUnread = outlet.isDetached
    phase = .discarded
    heldForBackpressure = []
    window = nil
    writer.close()
    startReporter.stop()
    startDeadlineTimer?.cancel()
    bodyReservation?.resize(0)
    let cancelledCount = cancel(nil)
    if wasRunning || wasUnread {
      pool.log.info("shard_broken", ["shard": id.text, "coordinator": sender.name, "cancelled": "\(cancelledCount)"])
    }
    if !wasRunning { outlet.abort() }
  }
}

extension AttemptResult.Outcome {
  fileprivate init(_ outcome: TaskOutcome, startedAt: Instant?, hasBegun: Bool, lastWrite: FlowWrite.Name?) {
    switch outcome {
    case .ok(let value): self = .ok(value.bytes)
    case .error(let failure):
      var json = JSONWriter()
      failure.write(into: &json)
      var error = AttemptError(
        code: ErrorCode(rawValue: failure.codeName), json: json.bytes[...], isRetryable: failure.isRetryable,
        mayHaveActed: failure.mayHaveTakenEffect, hasBegun: hasBegun, retryAfter: failure.retryAfter,
        isExcused: failure.isExcused)
      error.isAccessDenied = failure.isAccessDenied
      error.pausesBatch = failure.pausesBatch
      error.failedStore = failure.failedStore
      error.hadResponse = failure.hadResponse
      error.hasFailedToLoad = failure.hasFailedToLoad
      self = .error(error)
    case .cancelled: self = .cancelled(mayHaveActed: startedAt != nil, lastWrite: lastWrite?.text)
    }
  }
}
