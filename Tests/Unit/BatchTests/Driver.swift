import Batch
import Clockwork
import Messages
import Testing

/// Drives a `Scheduler` in virtual time and records its effects.
struct Driver {
  var scheduler: Scheduler
  var now = Instant.zero
  /// Shards that were sent and have not ended.
  var open: [Shard] = []
  /// The results of tasks, by batch and task index.
  var ends: [UUIDv7: [Int: [TaskEnd]]] = [:]
  /// The final progress of each finished batch.
  var ended: [UUIDv7: BatchProgress] = [:]
  var failed: [FailedAttempt] = []
  var losses: [NodeLossReport] = []
  /// The node of every ejection, including those that have ended.
  var ejections: [String] = []
  var impairments: [String] = []
  var pauses: [KeyPause] = []
  /// Batches that the scheduler paused by itself.
  var stopped: [UUIDv7] = []
  var stopReasons: [String] = []
  var ignored: [Scheduler.Ignored] = []
  var cancelled: [ShardID] = []
  /// Indexes of the tasks that the scheduler asked nodes to cancel individually.
  var withdrawn: [ShardID: [Int]] = [:]
  /// Indexes of the tasks that the scheduler asked nodes to return unstarted.
  var recalled: [ShardID: [Int]] = [:]
  /// Shards of an earlier coordinator that the scheduler reattached to, by the ID that their nodes know them by.
  var attached: [UUIDv7: Shard] = [:]
  var wakeAt: Instant?
  /// Whether to check the scheduler's counters against a full recount after each input. Too slow for large batches.
  var recounts = true
  /// Whether the nodes report that a shard's tasks have started before any time passes, unless the test has reported
  /// on that shard itself. False for a test that decides when its nodes report.
  private let acknowledges: Bool
  /// The shards that await that report. All were sent at `lastInputAt`.
  private var unreported: [ShardID] = []
  private var lastInputAt = Instant.zero
  private var generator = SplitMix64(seed: 7)

  init(seed: UInt64 = 1, acknowledges: Bool = true) {
    scheduler = Scheduler(seed: seed)
    self.acknowledges = acknowledges
  }

  /// Handles one input and returns the shards that the scheduler sent.
  @discardableResult
  mutating func take(_ input: Scheduler.Input) -> [Shard] {
    (now > lastInputAt ? acknowledge() : []) + handle(input, at: now)
  }

  /// Reports that the tasks of all shards without a report have started, and returns the shards that this releases.
  @discardableResult
  private mutating func acknowledge() -> [Shard] {
    var sent: [Shard] = []
    while let shard = unreported.first { sent += handle(.held(shard, []), at: lastInputAt) }
    return sent
  }

  private mutating func handle(_ input: Scheduler.Input, at now: Instant) -> [Shard] {
    lastInputAt = now
    if case .held(let shard, _) = input { unreported.removeAll { $0 == shard } }
    if let wakeAt, wakeAt <= now { self.wakeAt = nil }
    var effects: [Scheduler.Effect] = []
    scheduler.handle(input, at: now, into: &effects)
    var sent: [Shard] = []
    for effect in effects {
      switch effect {
      case .send(let shard): sent.append(shard)
      case .attach(let shard, let wireID): attached[wireID] = shard
      case .cancelShard(let id, _): cancelled.append(id)
      case .cancelTasks(let id, _, let indices): withdrawn[id, default: []] += indices
      case .recall(let id, _, let indices): recalled[id, default: []] += indices
      case .dropShard(let id): open.removeAll { $0.id == id }
      case .taskEnded(let end): ends[end.batch, default: [:]][end.index, default: []].append(end)
      case .attemptFailed(let attempt): failed.append(attempt)
      case .nodeLost(let loss): losses.append(loss)
      case .nodeEjected(let node): ejections.append(node.name)
      case .nodeImpaired(let node): impairments.append(node.name)
      case .nodeRestored, .programDeclined: break
      case .keyPaused(let pause): pauses.append(pause)
      case .batchEnded(let id, let progress): ended[id] = progress
      case .batchAutoPaused(let id, let cause):
        stopped.append(id)
        stopReasons.append(cause.reason)
      case .wake(let at): wakeAt = at
      case .ignored(let reason): ignored.append(reason)
      }
    }
    open += sent
    if acknowledges { unreported += sent.map(\.id) }
    if recounts { #expect(scheduler.countersAreConsistent()) }
    return sent
  }

  mutating func node(
    _ name: String, _ availability: NodeReport.Availability = .open, capacity: Int = 100, load: Int = 0,
    types: [String] = ["echo"]
  ) {
    take(.node(NodeReport(name: name, availability: availability, capacity: capacity, load: load, taskTypes: types)))
  }

  /// Reports a node that also runs HTTP tasks and flows.
  mutating func httpNode(
    _ name: String, capacity: Int = 10_000, connections: Int = 256, workers: [String: Int] = [:]
  ) {
    take(.node(httpReport(name, capacity: capacity, connections: connections, workers: workers)))
  }

  /// The report that `httpNode` sends. The node has the download stores `files` and `other`.
  func httpReport(
    _ name: String, capacity: Int = 10_000, connections: Int = 256, workers: [String: Int] = [:]
  ) -> NodeReport {
    var report = NodeReport(
      name: name, capacity: capacity, taskTypes: ["echo", "http", "flow"] + workers.keys.sorted(), workerSlots: workers)
    report.connectionsPerHost = connections
    for store in ["files", "other"] { report.tags[NodeTag.store(store).name] = "" }
    return report
  }

  /// Reports all tasks of a shard as held (waiting on the node), except the first `started` tasks.
  mutating func hold(_ shard: Shard, _ reason: HoldReason, started: Int = 0) {
    take(.held(shard.id, shard.entries.dropFirst(started).map { HeldTask(index: Int($0.index), reason: reason) }))
  }

  /// The number of tasks in open shards.
  func sent(to node: String? = nil, of batch: UUIDv7? = nil) -> Int {
    open.filter { $0.node == node ?? $0.node && $0.batch == batch ?? $0.batch }.reduce(0) { $0 + $1.entries.count }
  }

  /// Adds a batch of HTTP requests to one host. If they have a limit, the host is their key.
  mutating func fetch(
    _ count: Int, from host: String, port: UInt16 = 80, limit: TaskLimit? = nil, attempts: Int = 1,
    repeatable: Bool = true
  ) -> UUIDv7 {
    let key = TaskKey(host.utf8)
    let traits = TaskTraits(
      NodeConstraint(type: "http"), key: limit == nil ? nil : key, limit: limit, host: HostAddress(key: key, port: port)
    )
    return batch { table in for _ in 0..<count { table.append(traits, attempts: attempts, repeatable: repeatable) } }
  }

  mutating func batch(_ fill: (inout TaskTable) -> Void) -> UUIDv7 {
    let id = UUIDv7(at: Timestamp(milliseconds: now.nanoseconds / 1_000_000), using: &generator)
    var table = TaskTable()
    fill(&table)
    take(.batchAdded(id, table))
    return id
  }

  /// Adds a batch of identical tasks.
  mutating func batch(
    of count: Int, type: String = "echo", key: String? = nil, limit: TaskLimit? = nil, attempts: Int = 1,
    repeatable: Bool = true, priority: Int = 0
  ) -> UUIDv7 {
    batch { table in
      for _ in 0..<count {
        table.append(
          type: type, key: key.map { TaskKey($0.utf8) }, limit: limit, attempts: attempts, repeatable: repeatable,
          priority: priority)
      }
    }
  }

  /// Reports success for all tasks of a shard, and ends the shard's request.
  @discardableResult
  mutating func complete(_ shard: Shard) -> [Shard] {
    let sent = take(
      .attempts(
        shard.id, shard.entries.map { AttemptResult(index: Int($0.index), outcome: .ok([]), durationMilliseconds: 1) }))
    return sent + end(shard, .finished)
  }

  @discardableResult
  mutating func end(_ shard: Shard, _ how: ShardEnd) -> [Shard] {
    open.removeAll { $0.id == shard.id }
    return take(.shardEnded(shard.id, how))
  }

  @discardableResult
  mutating func fail(
    _ shard: Shard, index: Int, retryable: Bool = true, acted: Bool = true, code: ErrorCode = .timeout,
    begun: Bool = true
  ) -> [Shard] {
    let error = AttemptError(
      code: code, json: Array("{}".utf8)[...], isRetryable: retryable, mayHaveActed: acted, hasBegun: begun)
    return take(.attempts(shard.id, [AttemptResult(index: index, outcome: .error(error), durationMilliseconds: 1)]))
  }

  /// Advances time to the next timer and fires it. Returns false if no timer is set.
  @discardableResult
  mutating func wake() -> Bool {
    if wakeAt ?? .distantFuture > now { acknowledge() }
    guard let wakeAt else { return false }
    now = max(now, wakeAt)
    take(.wake)
    return true
  }

  mutating func pass(_ duration: Duration) {
    let end = now + duration
    while true {
      if min(wakeAt ?? end, end) > now { acknowledge() }
      guard let wakeAt, wakeAt <= end else { break }
      wake()
    }
    now = end
  }

  /// Completes open shards until none is left.
  mutating func drain() {
    while let shard = open.first { complete(shard) }
  }

  func status(_ id: UUIDv7, _ index: Int) -> TaskState? { ends[id]?[index]?.first?.status }
}

extension HeldTask: Swift.ExpressibleByIntegerLiteral {
  package init(integerLiteral index: Int) { self.init(index: index) }
}

extension HostAddress: Swift.ExpressibleByIntegerLiteral {
  package init(integerLiteral number: Int) { self.init(key: TaskKey("host\(number)".utf8), port: 80) }
}
