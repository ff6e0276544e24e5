import Batch
import Clockwork
import Messages

/// Measures how far one coordinator scales, by running the production scheduler and journal encoding against up to
/// 1,000 simulated nodes. The coordinator's real CPU time is charged to the virtual clock, so it falls behind at the
/// same load as a real coordinator. Results therefore vary between runs, like any benchmark.
///
/// Each node runs its tasks sequentially, at about 1 ms each. One large batch keeps all nodes busy, while probes
/// (single-task batches) measure latency.
package struct DispatchScaling {
  package static let sizes = 1...1_000
  package static let scenario = "scale-dispatch"
  /// The virtual duration of a run.
  static let duration = Duration.seconds(4)
  /// The initial period that is not measured, during which the scheduler's per-node windows (limits on tasks in flight)
  /// stabilize.
  static let warmUp = Duration.seconds(1.5)
  /// The nominal duration of one task.
  static let work = Duration.milliseconds(1)
  /// The one-way latency between the coordinator and a node.
  static let latency = Duration.microseconds(250)
  /// The number of concurrent tasks that each node advertises.
  static let capacity = 10_000
  static let probeInterval = Duration.milliseconds(20)
  /// How far the thread that writes results to the journal may fall behind before the event loop waits for it.
  static let writingLag = Duration.milliseconds(50)

  enum Event {
    /// Results of a shard's tasks have arrived.
    case resultsArrived(ShardID)
    /// The node with this index reports its load.
    case report(Int)
    /// Submits the large batch.
    case submitLargeBatch
    /// Submits a single-task batch, whose latency is measured.
    case probe
    /// The scheduler's timer, which was set for this time, fires.
    case wake(Instant)
  }

  /// A shard's response stream: the unread results and their arrival times. A busy coordinator reads all results that
  /// have arrived in the meantime at once, as from a socket.
  struct Exchange {
    let shard: Shard
    var results: ArraySlice<(time: Instant, end: AttemptResult)>
  }

  /// A simulated node with a single CPU. `work` is its time per task.
  struct Node {
    let name: String
    let work: Duration
    /// When the node will have finished its queued tasks.
    var freeAt = Instant.zero
    /// The number of tasks sent to the node whose results the coordinator has not read.
    var outstanding = 0
  }

  let cpuTime: () -> Duration
  /// The coordinator's additional CPU time per task, for work that is not simulated: sockets, HTTP and JSON.
  let overheadPerTask: Duration
  var scheduler = Scheduler(seed: 1)
  var generator = SplitMix64(seed: 1)
  var heap = EventHeap<Event>()
  var nodes: [Node] = []
  /// The indexes in `nodes`, by node name.
  var numbers: [String: Int] = [:]
  var exchanges: [ShardID: Exchange] = [:]
  /// The coordinator's event loop is busy until this time.
  var busyUntil = Instant.zero
  /// The thread that writes results is busy until this time.
  var writtenUntil = Instant.zero
  /// When the scheduler's timer is due. Other `wake` events are outdated.
  var wakeAt: Instant?
  /// The submission times of the unfinished probes.
  var probes: [UUIDv7: Instant] = [:]
  /// The encoded journal records, which are produced only for their CPU cost.
  var results = RecordWriter()
  /// The sequence number of the last result.
  var seq = 0
  /// Whether the warm-up is over, so that statistics are recorded.
  var isMeasuring = false
  var statistics: ScalingStatistics

  /// Runs the benchmark.
  ///
  /// - Parameters:
  ///   - cpuTime: returns the CPU time that the current thread has used so far.
  ///   - nodes: the number of nodes, within `sizes`.
  package static func run(
    nodes: Int, overheadPerTask: Duration, cpuTime: @escaping () -> Duration
  ) -> ScalingStatistics {
    precondition(sizes.contains(nodes), "\(nodes) nodes")
    var scaling = DispatchScaling(nodes: nodes, overheadPerTask: overheadPerTask, cpuTime: cpuTime)
    scaling.run()
    return scaling.statistics
  }

  private init(nodes: Int, overheadPerTask: Duration, cpuTime: @escaping () -> Duration) {
    self.overheadPerTask = overheadPerTask
    self.cpuTime = cpuTime
    statistics = ScalingStatistics(nodes: nodes)
    for number in 0..<nodes {
      // Vary the nodes' speeds, so that their results do not all arrive at the same instant.
      let work = Self.work * Double.random(in: 0.8...1.25, using: &generator)
      self.nodes.append(Node(name: "n\(number)", work: work))
      numbers["n\(number)"] = number
      heap.plan(.report(number), at: .zero + generator.jitter(upTo: .milliseconds(1)))
    }
    heap.plan(.submitLargeBatch, at: .zero + .milliseconds(2))
    heap.plan(.probe, at: .zero + Self.warmUp)
  }

  private mutating func run() {
    while let (time, event) = heap.pop(), max(time, busyUntil) < .zero + Self.duration {
      let now = max(time, busyUntil)
      isMeasuring = now >= .zero + Self.warmUp
      if isMeasuring { statistics.lag.record(UInt64(max(0, (now - time).inNanoseconds / 1_000))) }
      busyUntil = now
      handle(event, at: now)
    }
    // Count unfinished probes with their latency so far, which is a lower bound.
    for began in probes.values { recordProbe(began, endedAt: .zero + Self.duration) }
    statistics.measured = Self.duration - Self.warmUp
    statistics.offered = nodes.reduce(0) { $0 + 1 / $1.work.inSeconds }
  }

  mutating func recordProbe(_ began: Instant, endedAt end: Instant) {
    statistics.probes.record(UInt64(max(0, (end - began).inNanoseconds / 1_000)))
  }

  @discardableResult
  private mutating func submit(count: Int, at now: Instant) -> UUIDv7 {
    var table = TaskTable()
    for _ in 0..<count { table.append(type: "echo", repeatable: true) }
    let id = UUIDv7(at: Timestamp(milliseconds: now.nanoseconds / 1_000_000), using: &generator)
    feed(.batchAdded(id, table), at: now)
    return id
  }

  /// Passes a shard's results that have arrived by `now` to the scheduler, and schedules the next read.
  private mutating func read(_ id: ShardID, at now: Instant) {
    guard let exchange = exchanges[id] else { preconditionFailure("nothing is heard of a shard that has ended") }
    let arrived = exchange.results.prefix { $0.time <= now }
    let pending = exchange.results.dropFirst(arrived.count)
    exchanges[id] = pending.isEmpty ? nil : Exchange(shard: exchange.shard, results: pending)
    if let next = pending.first { heap.plan(.resultsArrived(id), at: next.time) }
    if let node = numbers[exchange.shard.node] { nodes[node].outstanding -= arrived.count }
    if isMeasuring { statistics.tasks += arrived.count }
    busyUntil += overheadPerTask * arrived.count
    feed(.attempts(id, arrived.map(\.end)), at: now)
    if pending.isEmpty { feed(.shardEnded(id, .finished), at: now) }
  }

  private mutating func handle(_ event: Event, at now: Instant) {
    switch event {
    case .resultsArrived(let id): read(id, at: now)
    case .report(let number):
      heap.plan(event, at: now + .seconds(1))
      let report = NodeReport(
        name: nodes[number].name, capacity: Self.capacity, load: nodes[number].outstanding, coordinators: 1,
        taskTypes: ["echo"])
      feed(.node(report), at: now, isReport: true)
    // The batch has 1.5 times as many tasks as the nodes can finish during the run.
    case .submitLargeBatch: submit(count: nodes.count * Int((Self.duration / Self.work) * 1.5), at: now)
    case .probe:
      heap.plan(event, at: now + Self.probeInterval)
      let id = submit(count: 1, at: now)
      probes[id] = now
    case .wake(let time):
      guard wakeAt == time else { return }
      wakeAt = nil
      feed(.wake, at: now)
    }
  }
}
