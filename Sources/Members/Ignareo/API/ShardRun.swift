internal import Clockwork
internal import Gate
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// One shard in the node: its tasks that have not ended, and its results until its coordinator has them for good.
///
/// A reader that does not keep up holds its shard's queued tasks back, so that what is buffered for it is bounded by
/// what runs. An exchange that breaks leaves the tasks running for the grace period, in which the coordinator can
/// re-attach. Then they are cancelled, or handed back if they have not started; the results are kept much longer.
/// Guarded by: the pool's loop.
final class ShardRun: @unchecked Sendable {
  private enum Phase {
    case running
    /// Every task has ended.
    case ended
    /// Nobody gets anything of it any more.
    case over
  }

  let id: UUIDv7
  let batch: String?
  let sender: ShardSender
  let indexes: [Int]
  /// Whether all of its tasks are.
  let isRepeatable: Bool
  /// Where its tasks wait for their start.
  let startLine: StartLine
  /// The same for all shards of a batch.
  let group: Int
  private(set) var policy: ShardPolicy
  private let pool: TaskPool
  private weak var shelf: ShardShelf?
  let receivedAt: Instant

  private var phase = Phase.running
  @exclusivity(unchecked) private var records: [Int: TaskRecord] = [:]
  private var keptBack: [TaskRecord] = []
  private lazy var writer = ResultLineWriter(on: pool.loop, receivedAt: receivedAt) { [weak self] in self?.handOver($0)
  }
  private lazy var window = shelf?.bounds.window.map { ResultWindow.Share(of: $0) }
  /// So many of its lines are durable on the coordinator.
  private var durableLines = 0
  /// What its results take of the node's memory for bodies, until they are sent.
  private lazy var share = pool.bodies.map { BodyReservation(of: $0) }
  /// Runs from the break of its exchange.
  private var graceTimer: LoopTimer?
  /// Runs while it has ended and nobody reads it.
  private var retentionTimer: LoopTimer?
  /// Which answers its coordinator understands.
  private var version: Int
  private lazy var starts = StartReporter(
    startLine, on: pool.loop, scan: { [weak self] in self?.heldTasks }, send: { [weak self] in self?.send($0) ?? true })
  /// Hands back what has not begun in time.
  private var beginTimer: LoopTimer?
  private var beginBy: Instant?
  private var hasHandedBackRest = false
  private lazy var outlet = ShardOutlet(backlog: shelf?.bounds.backlog ?? 0) { [unowned self] in note($0) }
  /// Whether the shelf counts it among those that have ended.
  var isResting = false

  init(_ heading: ShardParameters, contents: ShardReader, policy: ShardPolicy, pool: TaskPool, shelf: ShardShelf) {
    let lines = contents.lines
    (id, batch, sender, version) = (heading.id, heading.batch, heading.sender, heading.version)
    (self.pool, self.shelf, self.policy, group) = (pool, shelf, policy, heading.batch.hashValue)
    indexes = lines.map(\.index)
    isRepeatable = lines.allSatisfy { (try? $0.draft.get())?.isRepeatable == true }
    let takesAdditions = heading.batch != nil && heading.version >= MessageVersion.scraping
    startLine = StartLine(
      sender: heading.sender.name, batchID: heading.batch, trace: heading.trace,
      batch: takesAdditions ? contents.batch(version: heading.version) : nil, hasStorePeer: heading.hasStorePeer)
    receivedAt = MonotonicClock.now
    if let time = heading.beginWithin { beginBy = receivedAt + time }
  }

  /// Begins the answer and the tasks.
  func start(_ lines: [ShardedTask], on exchange: HTTPExchange) {
    outlet.attach(exchange, after: 0)
    records.reserveCapacity(lines.count)
    // A result that is lost with the node costs a non-repeatable task its outcome.
    if isRepeatable { writer.coalescer = shelf?.coalescer }
    for line in lines {
      switch line.draft {
      case .success(let draft):
        records[line.index] = pool.insert(
          draft, owner: .shard(self, index: line.index), attemptsBefore: line.attempt - 1)
      case .failure(let failure):
        pool.noteUnfit(failure)
        write(line.index, .error(failure.bounded), startedAt: nil, duration: .zero, hasBegun: false)
      }
    }
    starts.isUrgent = records.values.contains { $0.draft?.isRepeatable == false }
    handBack(ifDueBy: receivedAt)
    if let beginBy { beginTimer = pool.loop.schedule(at: beginBy) { [weak self] in self?.handBack(ifDueBy: beginBy) } }
    pool.fillPlaces()
    starts.begin(acknowledges: version >= MessageVersion.leases || starts.isUrgent)
    endIfDone()
  }

  /// One of its tasks has ended, or goes back without having begun.
  func ended(
    _ index: Int, _ result: TaskEnding, startedAt: Instant?, held: Duration, hasBegun: Bool, remarks: AttemptRemarks
  ) {
    records[index] = nil
    starts.taskEnded(index)
    guard case .running = phase else { return }
    let outcome = hasBegun ? result.outcome : .error(Self.handedBack)
    write(
      index, outcome, startedAt: startedAt, held: held, duration: result.duration, hasBegun: hasBegun, remarks: remarks)
    endIfDone()
  }

  static let handedBack = TaskFailure(.rejected, "the node returned the task before it started")

  /// Cancels some of its tasks, or all.
  ///
  /// - Returns: how many of them had not ended.
  func cancel(_ indexes: [Int]?) -> Int {
    let chosen = records(of: indexes)
    for record in chosen { pool.cancel(record) }
    return chosen.count
  }

  /// Gives some of its tasks back that have not begun here, or all; the others go on.
  ///
  /// - Returns: how many of them had not ended; which have begun, only their loops know.
  func handBack(_ indexes: [Int]?) -> Int {
    let chosen = records(of: indexes)
    pool.handBack(chosen)
    return chosen.count
  }

  /// Gives back all that has not begun, if the time for that is over by then.
  func handBack(ifDueBy moment: Instant) {
    if let beginBy, beginBy <= moment { handBackRest() }
  }

  /// Gives back all that has not begun. Once, however many ask.
  func handBackRest() {
    guard !hasHandedBackRest else { return }
    hasHandedBackRest = true
    _ = handBack(nil)
  }

  private func records(of indexes: [Int]?) -> [TaskRecord] {
    indexes.map { $0.compactMap { records[$0] } } ?? Array(records.values)
  }

  func tell(_ load: NodeLoad) {
    window?.releaseOverdue(at: pool.loop.now)
    guard case .running = phase, isAttached else { return }
    flush()
    var line = JSONWriter()
    line.object { $0.object("load") { load.told.writeLoad(into: &$0) } }
    line.endLine()
    outlet.mention(line.bytes)
  }

  /// Takes over a changed priority and changed limits.
  func change(to new: ShardPolicy) {
    let old = exchange(&policy, with: new)
    // A task that had no limit has already passed the gate. If it has not begun, it is sent again.
    pool.handBack(
      records.values.filter { record in
        guard let task = record.draft?.policy, record.holdReason != nil else { return false }
        return old.limit(of: task) == TaskLimit() && new.limit(of: task) != TaskLimit()
      })
    pool.apply(new, to: records.values.sorted { $0.serial < $1.serial })
  }

  // MARK: Start reports

  func tasksProgressed() { if !hasEnded { starts.tasksProgressed() } }

  private var heldTasks: [HeldTask]? {
    guard case .running = phase, isAttached, version >= 2 else { return nil }
    return records.compactMap { index, record in
      guard var reason = record.holdReason else { return nil }
      if reason == .limit, let key = record.draft?.policy.key {
        reason = policy.gate.read { $0.holdReason(key, at: pool.loop.now) }
      }
      return HeldTask(index: index, reason: reason)
    }
  }

  private func send(_ held: [HeldTask]) -> Bool {
    flush()
    var line = JSONWriter()
    ShardLine.write(held: held, into: &line)
    return outlet.mention(line.bytes)
  }

  // MARK: What others ask

  var hasEnded: Bool { if case .running = phase { false } else { true } }
  var endedCount: Int { indexes.count - records.count }
  var isAttached: Bool { outlet.isReading }
  /// Whether it is detached and within the grace period.
  var isAwaitingCoordinator: Bool { isDetached && graceTimer != nil }
  /// Whether its exchange broke before everything was told.
  var isDetached: Bool { if case .over = phase { false } else { outlet.isLost } }
  /// How many results there have been.
  var lineCount: Int { outlet.count + writer.pendingLines }
  /// As `GET /shards` tells it.
  var kept: RetainedShard {
    // A restarted coordinator must not wait here for a task that was handed back in a line that is freed.
    let gone = writer.failedIndexes(through: durableLines)
    return RetainedShard(
      id: id, batch: nil, epoch: sender.epoch, indexes: indexes.filter { !gone.contains($0) },
      finishedCount: endedCount - gone.count, isAttached: isAttached)
  }
  /// What it keeps in memory, in bytes, its own record included.
  var weight: Int { Limits.recordBytes + indexes.count * MemoryLayout<Int>.stride + outlet.weight }
  var sentWeight: Int { outlet.sentWeight }
  /// Lets go of so many bytes of lines that were sent, or of all of them.
  func forgetSent(by bytes: Int) { outlet.forgetSent(downTo: outlet.weight - bytes) }

  /// Frees the lines that are durable on the coordinator.
  func release(through number: Int) {
    durableLines = max(durableLines, min(number, outlet.count))
    window?.release(through: durableLines)
    outlet.release(through: durableLines)
  }

  // MARK: Back-pressure

  var isCongested: Bool {
    outlet.isCongested || writer.bytesUnderWay > outlet.backlog || (outlet.isLost && shelf?.isFull == true)
  }

  /// Keeps a task back until the reader has caught up.
  func hold(_ record: TaskRecord) { keptBack.append(record) }

  // MARK: The exchange of the moment

  /// Answers with the results behind that one; an exchange that was there before breaks off.
  func attach(_ exchange: HTTPExchange, _ wish: ShardResumption) {
    cancelTimers()
    flush()
    shelf?.wake(self)
    version = wish.version
    outlet.attach(exchange, after: wish.after)
    starts.begin(acknowledges: true)
  }

  private func countUnsent() { share?.resize(writer.bytesUnderWay + outlet.unsentBytes) }

  private func note(_ event: ShardOutlet.Event) {
    if case .over = phase { return }
    countUnsent()
    switch event {
    case .drained:
      shelf?.trim()
      requeueHeld()
    case .served: rest()
    case .lost:
      window?.release(through: .max)
      pool.log.info("shard_detached", ["shard": id.text, "coordinator": sender.name])
      graceTimer = pool.loop.schedule(after: shelf?.bounds.grace ?? .zero) { [weak self] in self?.endGrace() }
      if hasEnded { rest() }
    }
  }

  private func endGrace() {
    graceTimer = nil
    guard !hasEnded else { return }
    let unfinished = records.count
    if !hasHandedBackRest { shelf?.handBackDetached(of: sender.name) }
    _ = cancel(nil)
    pool.log.info("shard_broken", ["shard": id.text, "coordinator": sender.name, "cancelled": "\(unfinished)"])
  }

  /// All has ended, and nobody reads it now.
  private func rest() {
    if indexes.isEmpty { return letGo(isDone: true) }
    retentionTimer?.cancel()
    retentionTimer = pool.loop.schedule(after: shelf?.bounds.keptFor ?? .zero) { [weak self] in
      self?.letGo(isDone: false)
    }
    // The shelf's budget covers its results now, so they do not hold up the requests of other tasks.
    share?.resize(0)
    shelf?.rest(self)
  }

  private func cancelTimers() {
    graceTimer.take()?.cancel()
    retentionTimer.take()?.cancel()
  }

  private func requeueHeld() {
    guard !keptBack.isEmpty else { return }
    let waiting = keptBack
    keptBack = []
    // Not within the call that wrote: whoever hands tasks out may be its caller.
    pool.loop.execute { [pool] in pool.requeue(waiting) }
  }

  // MARK: Writing

  /// - Parameter hasBegun: false for a task that this node could not even begin; only then the line says so.
  private func write(
    _ index: Int, _ outcome: TaskOutcome, startedAt: Instant?, held: Duration = .zero, duration: Duration,
    hasBegun: Bool = true, remarks: AttemptRemarks = AttemptRemarks()
  ) {
    var end = AttemptResult(
      index: index, outcome: AttemptResult.Outcome(outcome, startedAt: startedAt, hasBegun: hasBegun),
      startedMilliseconds: ((startedAt ?? MonotonicClock.now) - receivedAt).inMilliseconds,
      durationMilliseconds: duration.inMilliseconds, heldMilliseconds: held.inMilliseconds)
    (end.lateMilliseconds, end.stepRetries) = (remarks.lateMilliseconds, remarks.stepRetries)
    end.warnings = remarks.warnings
    end.worker = remarks.worker
    if case .ok = outcome { end.additions = remarks.additions }
    guard end.largeValueBytes > Limits.answerReadAtOnce else { return writer.write(end) }
    writer.writeLong(end) { [self] in endIfDone() }
    countUnsent()
  }

  private func endIfDone() {
    guard records.isEmpty, writer.bytesUnderWay == 0, case .running = phase else { return }
    flush()
    phase = .ended
    starts.stop()
    outlet.close()
    if outlet.isLost { rest() }
  }

  private func flush() { writer.flush() }

  private func handOver(_ lines: ResultLineWriter.Lines) {
    if lines.largeValueBytes > 0, isAttached, version >= ShardReceipt.version {
      window?.add(line: outlet.count + lines.count, bytes: lines.largeValueBytes, at: pool.loop.now)
    }
    let before = weight
    outlet.append(lines.parts, count: lines.count)
    countUnsent()
    shelf?.grew(self, by: weight - before)
  }

  // MARK: The end

  /// Cancels what is left, forgets what is kept and tells nobody.
  ///
  /// - Parameter isDone: its coordinator has said that it needs nothing of it any more.
  func letGo(isDone: Bool) {
    guard phase != .over else { return }
    cancelTimers()
    shelf?.remove(self, isDone: isDone)
    let (wasRunning, wasUnread) = (phase == .running, outlet.isLost)
    phase = .over
    (keptBack, window) = ([], nil)
    writer.close()
    starts.stop()
    beginTimer?.cancel()
    share?.resize(0)
    let left = cancel(nil)
    if wasRunning || wasUnread {
      pool.log.info("shard_broken", ["shard": id.text, "coordinator": sender.name, "cancelled": "\(left)"])
    }
    if !wasRunning { outlet.cut() }
  }
}

extension AttemptResult.Outcome {
  fileprivate init(_ outcome: TaskOutcome, startedAt: Instant?, hasBegun: Bool) {
    switch outcome {
    case .ok(let value): self = .ok(value.bytes)
    case .error(let failure):
      var json = JSONWriter()
      failure.write(into: &json)
      var error = AttemptError(
        code: ErrorCode(rawValue: failure.codeName), json: json.bytes[...], isRetryable: failure.isRetryable,
        mayHaveActed: failure.mayHaveTakenEffect, hasBegun: hasBegun, retryAfter: failure.retryAfter,
        isExcused: failure.isExcused)
      (error.isAccessDenied, error.pausesBatch) = (failure.isAccessDenied, failure.pausesBatch)
      error.failedStore = failure.failedStore
      error.hadResponse = failure.hadResponse
      error.hasFailedToLoad = failure.hasFailedToLoad
      self = .error(error)
    case .cancelled: self = .cancelled(mayHaveActed: startedAt != nil)
    }
  }
}
