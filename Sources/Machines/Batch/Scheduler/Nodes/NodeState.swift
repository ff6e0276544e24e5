import Clockwork
import Messages

/// The scheduler's state for one node: its load, its throughput, and how many tasks it may be sent right now (its
/// credit).
///
/// Credit is limited by the node's free capacity and by its send window, which bounds the tasks that the node has not
/// acknowledged yet.
struct NodeState: Sendable {
  /// The node's worker processes for one task type.
  private struct Worker: Sendable {
    let type: TaskKey
    /// How many tasks the processes can run at once.
    var slots: Int
    /// The counts of the tasks that were sent for these processes, which determine how many more may be sent.
    var backlog = Backlog()
  }

  let name: String
  /// The node's seed for rendezvous hashing. It is derived from the name, so it is the same in every process.
  let seed: UInt64
  private(set) var report: NodeReport
  /// The node process that reported most recently.
  private(set) var process: ProcessTag?
  /// Task types that the node rejected although it had advertised them. The node's next report restores them.
  private(set) var withdrawnTypes: Set<String> = []
  private var workers: [Worker] = []
  private(set) var window = SendWindow()
  /// Tasks that were sent and have not ended.
  private(set) var outstanding = 0
  /// The number of open shards, each of which is one HTTP request.
  private(set) var openShards = 0
  /// The number of tasks on the node from other senders. It is the minimum over the last two reports, because a single
  /// report may include tasks of this coordinator that have since ended.
  private var foreignLoad = 0
  /// The same count from the latest report alone.
  private var latestForeignLoad = 0
  /// The number of other coordinators that have tasks on the node.
  private var otherCoordinators = 0

  /// The node gets no shards until this time, after a shard broke or was refused.
  private(set) var backoffUntil = Instant.zero
  /// The latest backoff delay. It doubles with each failure, and is reset when attempts end.
  private var backoff = Duration.zero

  /// Attempts per second; nil before the first measurement.
  private var rate: Double?
  /// The start of the current throughput measurement.
  private var measuredSince = Instant.zero
  /// The number of attempts that have ended since `measuredSince`.
  private var endedSince = 0

  /// When a task without a host or key last failed here in a way for which the node may be to blame.
  var failedAt: Instant?
  /// State for finding tasks that crash the node.
  var crashes: CrashHistory
  /// State for delaying a small shard until the node has credit for a larger one.
  var linger = Linger()

  init(_ report: NodeReport, incarnation: UInt64) {
    name = report.name
    seed = TaskKey(report.name.utf8).hash
    self.report = report
    crashes = CrashHistory(incarnation: incarnation)
    process = report.process.map(ProcessTag.init(process:))
    updateWorkers()
  }

  /// The placeholder for unused slots in the table of nodes.
  static let vacant = NodeState(NodeReport(name: "", capacity: 0, taskTypes: []), incarnation: 0)

  // MARK: Credit

  var load: Int { outstanding + foreignLoad }
  var windowSize: Int { min(window.size, report.capacity) }
  /// How many tasks the node may be sent now.
  var credit: Int { min(freeCapacity, windowSize - window.unacknowledged) }
  /// The part of the credit that is reserved for small batches, so that a large batch cannot crowd them out.
  var reserve: Int { windowSize / SchedulerLimits.reserveDivisor }

  /// How many more tasks the node can take. Each coordinator may use its equal share of the capacity even if the others
  /// have filled the node, because the node serves coordinators in turn.
  var freeCapacity: Int {
    // `.min` disables the guaranteed share if no other coordinator uses the node.
    let share = otherCoordinators > 0 ? max(1, report.capacity / (otherCoordinators + 1)) - outstanding : .min
    return max(report.capacity - load, share)
  }

  /// Whether more than half of the capacity is in use. Such a node gets few tasks in advance, because waiting tasks
  /// also use capacity.
  var isCrowded: Bool { load * 2 > report.capacity }

  /// Whether a large batch has to wait for more credit.
  var isSaturated: Bool { credit < minShardSize + reserve }

  /// Whether the node reports that it takes work, and is not in backoff. This is unrelated to `openShards`.
  func isOpen(at now: Instant) -> Bool { report.availability == .open && backoffUntil <= now }

  func acceptsShards(at now: Instant) -> Bool {
    isOpen(at: now) && openShards < SchedulerLimits.maxOpenShardsPerNode && credit > 0
  }

  /// How many tasks a shard should hold while many tasks are queued.
  var shardSize: Int {
    let capacity = report.capacity
    // The tasks that the node finishes within the target duration, or a guess before the first measurement.
    let bySpeed =
      rate.map { Int(min($0 * SchedulerLimits.targetShardDuration.inSeconds, 1e6).rounded(.up)) }
      ?? max(SchedulerLimits.initialShardTasks, capacity / 16)
    let wanted = max(bySpeed, capacity / SchedulerLimits.shardsAcrossCapacity)
    // If the send window is the bottleneck, several shards must fit into it at once.
    let pipelined = windowSize < capacity ? windowSize / SchedulerLimits.shardsInWindow : .max
    return max(1, min(wanted, SchedulerLimits.maxShardTasks, pipelined))
  }

  /// The smallest shard that is worth sending immediately while many tasks are queued. The minimum is higher when the
  /// send window rather than the capacity limits the credit, because the node will soon acknowledge its pending shards,
  /// which frees credit for a larger shard.
  var minShardSize: Int {
    let size = shardSize
    // `credit < freeCapacity` means that the send window is the limit. In that case, wait for three quarters of a full
    // shard, but for no more than `efficientShardTasks`.
    let minForWindow = credit < freeCapacity ? min(size - size / 4, SchedulerLimits.efficientShardTasks) : 1
    return min(size, max(minForWindow, windowSize / 16))
  }

  // MARK: Reports

  mutating func update(_ new: NodeReport, at now: Instant) {
    let workersChanged = new.workerSlots != report.workerSlots
    report = new
    withdrawnTypes = []
    if let reporter = new.process.map(ProcessTag.init(process:)) {
      process = reporter
      crashes.recordReport(from: reporter, at: now)
    }
    // The node's count includes this coordinator if this coordinator has tasks there.
    otherCoordinators = max(0, new.coordinators - (outstanding > 0 ? 1 : 0))
    let reportedForeignLoad = max(0, new.load - outstanding)
    foreignLoad = min(reportedForeignLoad, latestForeignLoad)
    latestForeignLoad = reportedForeignLoad
    if workersChanged { updateWorkers() }
  }

  /// Whether the node has advertised the type, even if the type is currently withdrawn.
  func hasType(_ type: String) -> Bool { report.taskTypes.contains(type) || withdrawnTypes.contains(type) }

  mutating func withdraw(_ type: String) {
    report.taskTypes.removeAll { $0 == type }
    withdrawnTypes.insert(type)
  }

  /// Stops sending to the node for a while after a shard broke or was refused. The delay doubles each time.
  mutating func backOff(atLeast minDelay: Duration, at now: Instant) {
    backoff = min(SchedulerLimits.nodeBackoffCap, max(SchedulerLimits.nodeBackoffBase, backoff * 2))
    backoffUntil = max(backoffUntil, now + max(backoff, min(minDelay, SchedulerLimits.retryAfterCap)))
  }

  // MARK: Shards

  mutating func shardOpened(tasks: Int, at now: Instant) {
    if outstanding == 0 {
      if now - measuredSince >= SchedulerLimits.windowIdleTimeout { window.reset() }
      measuredSince = now
      endedSince = 0
    }
    outstanding += tasks
    openShards += 1
    window.add(tasks)
  }

  /// Frees the part of the send window that a shard used, and adapts the window's size.
  ///
  /// - Parameter sample: how long the acknowledgment took, and the window's state when the shard was sent. Nil if
  ///   the acknowledgment says nothing about the node's speed.
  mutating func shardAcknowledged(tasks: Int, sample: (delay: Duration, mark: SendWindow.Mark)?) {
    window.remove(tasks)
    if let sample { window.adapt(toDelay: sample.delay, since: sample.mark, capacity: report.capacity) }
  }

  mutating func shardClosed() { openShards -= 1 }

  mutating func taskLeft(wasAcknowledged: Bool) {
    outstanding -= 1
    if !wasAcknowledged { window.remove(1) }
  }

  /// Updates the throughput estimate after `number` attempts have ended, and resets the backoff delay.
  mutating func attemptsEnded(_ number: Int, roundTrip: Duration?, at now: Instant) {
    if let roundTrip { window.observe(roundTrip: roundTrip) }
    endedSince = endedSince + number
    backoff = .zero
    let span = now - measuredSince
    guard span >= SchedulerLimits.targetShardDuration else { return }
    let sample = Double(endedSince) / span.inSeconds
    rate = rate.map { ($0 + sample) / 2 } ?? sample
    measuredSince = now
    endedSince = 0
  }

  // MARK: Workers

  var hasWorkers: Bool { !workers.isEmpty }

  func isWorker(_ type: TaskKey) -> Bool { workerIndex(type) != nil }

  /// Returns how many more tasks of the type the worker processes may be sent; `Int.max` if the type does not run in
  /// worker processes. This is inlined, because a call would copy the node's state for every queue of tasks that is
  /// examined.
  @inline(__always)
  func workerCredit(for type: TaskKey) -> Int {
    workerIndex(type).map { workers[$0].backlog.credit(slots: workers[$0].slots, initialQueue: workers[$0].slots) }
      ?? .max
  }

  /// How many tasks of the type would start at once.
  func freeWorkerSlots(for type: TaskKey) -> Int {
    workerIndex(type).map { workers[$0].slots - workers[$0].backlog.active } ?? .max
  }

  /// Updates a worker type's counts for tasks that enter the node, change their stage on it, or leave it.
  mutating func apply(_ transition: Transition, toWorker type: TaskKey) {
    guard let index = workerIndex(type) else { return }
    workers[index].backlog.apply(transition)
    if transition.from != nil { linger.recheck() }
  }

  /// Returns how many queued tasks of the type to take back from the node, given that tasks have waited there for
  /// `wait`, which is far longer than intended.
  mutating func shedSurplus(ofWorker type: TaskKey, after wait: Duration) -> Int {
    guard let index = workerIndex(type), case let slots = workers[index].slots else { return 0 }
    return workers[index].backlog.shedSurplus(slots: slots, initialQueue: slots, after: wait)
  }

  /// Discards an idle worker type's average task duration if its last attempt failed, because quick failures would give
  /// a broken node a long queue.
  mutating func resumeAfterIdle(onWorker type: TaskKey) {
    if let index = workerIndex(type) { workers[index].backlog.resumeAfterIdle() }
  }

  /// Limits the worker type to its free slots, with no queue on the node, until one of its attempts ends.
  mutating func refuseQueue(ofWorker type: TaskKey) {
    if let index = workerIndex(type) { workers[index].backlog.refuseQueue() }
  }

  @inline(__always)
  private func workerIndex(_ type: TaskKey) -> Int? { workers.firstIndex { $0.type == type } }

  /// Rebuilds `workers` from the latest report, and keeps the task counts of the types that remain.
  private mutating func updateWorkers() {
    workers = report.workerSlots.map { name, slots in
      let type = TaskKey(name.utf8)
      return Worker(type: type, slots: slots, backlog: workerIndex(type).map { workers[$0].backlog } ?? Backlog())
    }
  }
}

/// The state of waiting for a node to have enough credit for a full shard, instead of sending it a small one.
struct Linger: Sendable {
  /// The scheduler need not try to fill a shard for the node until its credit reaches this value.
  private(set) var awaitedCredit = 0
  /// When the wait began; nil if the scheduler is not waiting.
  private(set) var since: Instant?

  /// Starts or continues to wait until the node has `credit`.
  ///
  /// - Returns: whether the wait begins now, and so needs a timer.
  mutating func wait(for credit: Int, at now: Instant) -> Bool {
    defer {
      awaitedCredit = credit
      since = since ?? now
    }
    return since == nil
  }

  /// Makes the scheduler try the node again, because something other than the node's credit has changed.
  mutating func recheck() { awaitedCredit = 0 }

  mutating func end() { since = nil }
}
