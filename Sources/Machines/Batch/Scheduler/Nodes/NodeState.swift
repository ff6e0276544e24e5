import Clockwork
import Messages

/// One node: its credit, its speed, and whether it accepts shards.
struct NodeState: Sendable {
  private struct Worker: Sendable {
    let type: TaskKey
    var slots: Int
    var backlog = Backlog()
  }

  let name: String
  /// Ranks the node in rendezvous hashing; the same in every process.
  let seed: UInt64
  private(set) var report: NodeReport
  /// The process that has reported itself last.
  private(set) var process: ProcessTag?
  /// Types that it rejected although it had reported them. Its next report restores them.
  private(set) var withdrawnTypes: Set<String> = []
  private var workers: [Worker] = []
  private(set) var window = SendWindow()
  /// Tasks that were sent and have not ended.
  private(set) var outstanding = 0
  private(set) var exchanges = 0
  /// Tasks from other senders, seen in two consecutive reports: one report may include ours that have since ended.
  private var foreign = 0
  private var latestForeign = 0
  private var otherCoordinators = 0

  private(set) var backoffUntil = Instant.zero
  private var backoff = Duration.zero

  /// Attempts per second; nil before the first measurement.
  private var rate: Double?
  private var measuredSince = Instant.zero
  private var endedSince = 0

  var crashes: CrashHistory
  var linger = Linger()

  init(_ report: NodeReport, life: UInt64) {
    (name, seed, self.report, crashes) = (report.name, TaskKey(report.name.utf8).hash, report, CrashHistory(life: life))
    process = report.process.map(ProcessTag.init(process:))
    updateWorkers()
  }

  static let vacant = NodeState(NodeReport(name: "", capacity: 0, taskTypes: []), life: 0)

  // MARK: Credit

  var load: Int { outstanding + foreign }
  var windowSize: Int { min(window.size, report.capacity) }
  /// How many tasks it may be sent now.
  var credit: Int { min(freeCapacity, windowSize - window.unacknowledged) }
  /// The part of its credit that large batches leave to small ones.
  var reserve: Int { windowSize / SchedulerLimits.reserveDivisor }

  /// Each coordinator may use its share even if the others have filled the node, which serves them in turns.
  var freeCapacity: Int {
    let share = otherCoordinators > 0 ? max(1, report.capacity / (otherCoordinators + 1)) - outstanding : .min
    return max(report.capacity - load, share)
  }

  /// Tasks that wait on a node use its capacity, so a crowded node gets few of them in advance.
  var isCrowded: Bool { load * 2 > report.capacity }

  /// Whether a large batch has to wait for more credit.
  var isSaturated: Bool { credit < smallestShard + reserve }

  func isOpen(at now: Instant) -> Bool { report.availability == .open && backoffUntil <= now }

  func acceptsShards(at now: Instant) -> Bool {
    isOpen(at: now) && exchanges < SchedulerLimits.exchangesPerNode && credit > 0
  }

  /// How many tasks a shard should hold while the queue is long.
  var shardSize: Int {
    let capacity = report.capacity
    let bySpeed =
      rate.map { Int(min($0 * SchedulerLimits.shardWork.inSeconds, 1e6).rounded(.up)) }
      ?? max(SchedulerLimits.firstShardTasks, capacity / 16)
    let wanted = max(bySpeed, capacity / SchedulerLimits.shardsAcrossCapacity)
    let pipelined = windowSize < capacity ? windowSize / SchedulerLimits.shardsInWindow : .max
    return max(1, min(wanted, SchedulerLimits.shardTasks, pipelined))
  }

  /// The least credit that is worth an exchange at once, while the queue is long. If only the window is short, the node
  /// has shards to pick up, and their acknowledgement soon makes room for a larger one.
  var smallestShard: Int {
    let size = shardSize
    let awaited = credit < freeCapacity ? min(size - size / 4, SchedulerLimits.efficientShardTasks) : 1
    return min(size, max(awaited, windowSize / 16))
  }

  // MARK: Reports

  mutating func update(_ new: NodeReport, at now: Instant) {
    let hasOtherWorkers = new.workerSlots != report.workerSlots
    (report, withdrawnTypes) = (new, [])
    if let reporter = new.process.map(ProcessTag.init(process:)) {
      process = reporter
      crashes.heard(from: reporter, at: now)
    }
    otherCoordinators = max(0, new.coordinators - (outstanding > 0 ? 1 : 0))
    let seen = max(0, new.load - outstanding)
    (foreign, latestForeign) = (min(seen, latestForeign), seen)
    if hasOtherWorkers { updateWorkers() }
  }

  /// Whether it has reported the type, including a type that is withdrawn.
  func hasType(_ type: String) -> Bool { report.taskTypes.contains(type) || withdrawnTypes.contains(type) }

  mutating func withdraw(_ type: String) {
    report.taskTypes.removeAll { $0 == type }
    withdrawnTypes.insert(type)
  }

  /// After a broken or refused exchange; twice as long each time.
  mutating func backOff(atLeast least: Duration, at now: Instant) {
    backoff = min(SchedulerLimits.nodeBackoffCap, max(SchedulerLimits.nodeBackoffBase, backoff * 2))
    backoffUntil = max(backoffUntil, now + max(backoff, min(least, SchedulerLimits.retryAfterCap)))
  }

  // MARK: Shards

  mutating func shardOpened(tasks: Int, at now: Instant) {
    if outstanding == 0 {
      if now - measuredSince >= SchedulerLimits.windowKept { window.reset() }
      (measuredSince, endedSince) = (now, 0)
    }
    outstanding += tasks
    exchanges += 1
    window.add(tasks)
  }

  /// - Parameter sample: nil if the acknowledgement says nothing about the node's speed.
  mutating func shardAcknowledged(tasks: Int, sample: (delay: Duration, backlog: Int)?) {
    window.add(-tasks)
    if let sample { window.adapt(toDelay: sample.delay, backlog: sample.backlog, capacity: report.capacity) }
  }

  mutating func shardClosed() { exchanges -= 1 }

  mutating func taskLeft(wasAcknowledged: Bool) {
    outstanding -= 1
    if !wasAcknowledged { window.add(-1) }
  }

  mutating func attemptsEnded(_ number: Int, roundTrip: Duration?, at now: Instant) {
    if let roundTrip { window.observe(roundTrip: roundTrip) }
    (endedSince, backoff) = (endedSince + number, .zero)
    let span = now - measuredSince
    guard span >= SchedulerLimits.shardWork else { return }
    let sample = Double(endedSince) / span.inSeconds
    rate = rate.map { ($0 + sample) / 2 } ?? sample
    (measuredSince, endedSince) = (now, 0)
  }

  // MARK: Workers

  var hasWorkers: Bool { !workers.isEmpty }

  func isWorker(_ type: TaskKey) -> Bool { worker(type) != nil }

  /// Unbounded for a type that is not a worker's. Inlined, because a call would copy the node for every lane.
  @inline(__always)
  func workerCredit(for type: TaskKey) -> Int {
    worker(type).map { workers[$0].backlog.credit(slots: workers[$0].slots, initialQueue: workers[$0].slots) } ?? .max
  }

  /// How many tasks of the type would start at once.
  func freeWorkerSlots(for type: TaskKey) -> Int {
    worker(type).map { workers[$0].slots - workers[$0].backlog.active } ?? .max
  }

  mutating func apply(_ transition: Transition, toWorker type: TaskKey) {
    guard let index = worker(type) else { return }
    workers[index].backlog.apply(transition)
    if transition.from != nil { linger.recheck() }
  }

  mutating func shedSurplus(ofWorker type: TaskKey, after wait: Duration) -> Int {
    guard let index = worker(type), case let slots = workers[index].slots else { return 0 }
    return workers[index].backlog.shedSurplus(slots: slots, initialQueue: slots, after: wait)
  }

  mutating func jobBegan(onWorker type: TaskKey) {
    if let index = worker(type) { workers[index].backlog.jobBegan() }
  }

  mutating func refuseQueue(ofWorker type: TaskKey) {
    if let index = worker(type) { workers[index].backlog.refuseQueue() }
  }

  @inline(__always)
  private func worker(_ type: TaskKey) -> Int? { workers.firstIndex { $0.type == type } }

  private mutating func updateWorkers() {
    workers = report.workerSlots.map { name, slots in
      let type = TaskKey(name.utf8)
      return Worker(type: type, slots: slots, backlog: worker(type).map { workers[$0].backlog } ?? Backlog())
    }
  }
}

/// A node's wait for enough credit to fill a shard.
struct Linger: Sendable {
  /// With less credit than this, serving the node need not be tried.
  private(set) var awaitedCredit = 0
  private(set) var since: Instant?

  /// - Returns: whether the wait begins now, and so needs a timer.
  mutating func wait(for credit: Int, at now: Instant) -> Bool {
    defer { (awaitedCredit, since) = (credit, since ?? now) }
    return since == nil
  }

  /// Something other than its credit has changed.
  mutating func recheck() { awaitedCredit = 0 }

  mutating func end() { since = nil }
}
