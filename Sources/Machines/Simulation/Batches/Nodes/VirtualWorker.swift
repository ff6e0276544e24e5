import Batch
import Clockwork
import Messages

/// A simulated node, reduced to the behavior that a coordinator can observe.
///
/// A run is an attempt. A gate enforces one coordinator's rate and concurrency limits. A coordinator has a seat (its
/// index in the simulation) and an identity (by which nodes recognize it across restarts).
struct VirtualWorker {
  /// The tag that advertises the download store, which every simulated node has.
  private static let storeTags = [NodeTag.store(VirtualTask.store).name: ""]

  let number: Int
  let name: String
  /// The maximum number of runs that are active at once.
  let capacity: Int
  /// The task types that the node supports.
  let types: [String]
  /// The number of worker processes by task type, for types whose concurrency is limited separately from `capacity`.
  let workerSlots: [String: Int]
  /// The maximum number of connections to one host, or nil for no limit.
  let connectionsPerHost: Int?
  /// The value of the node's site tag, which tasks can require.
  let site: String?
  var isUp = true
  /// Whether the entire machine is down, so that connections time out instead of being refused.
  var isHostGone = false
  /// Identifies the current process. Incremented when the process exits, so that its pending events are dropped.
  var life = 1
  /// Whether the node is partitioned from the coordinator.
  var isPartitioned = false
  /// Identifies the current partition, so that timeouts from an earlier one are ignored. Incremented whenever a
  /// partition starts or heals.
  var cutRound = 0
  /// Whether the node rejects all shards with status 503.
  var isRefusing = false
  /// A malfunction that makes the node's attempts fail.
  var defect: BatchScenario.Defect?
  var isDraining = false
  /// The factor by which this node's tasks and event loop delays take longer than normal.
  var slowness = 1
  /// The event loops that run tasks are stalled until this time.
  var stalledUntil = Instant.zero
  /// The first event loop is stalled until this time. That loop serves the gates and reports which tasks have started.
  var firstLoopStalledUntil = Instant.zero
  /// The newest process number seen for each coordinator identity. Shards from older processes are rejected.
  var epochs: [Int: Int] = [:]

  /// The shards that the node currently stores, by ID.
  var shards: [UUIDv7: VirtualShard] = [:]
  /// The time since which the node remembers all shards. A 404 response reports it, so that the coordinator can judge
  /// whether a missing shard never arrived. Every shard accepted later is still in `shards`, unless its coordinator has
  /// confirmed that it no longer needs the shard.
  var remembersSince = Instant.zero
  /// Shards that the node has reported as unknown to a coordinator. They must not start if they arrive later.
  var denied: Set<UUIDv7> = []
  /// The record of accepted shards, with which the node proves that a missing shard never arrived.
  var history = ShardHistory(id: 1)
  /// Every shard that this process has accepted. Used by the checkers.
  var acceptedShards: Set<UUIDv7> = []
  /// The gates, by coordinator identity.
  var gates: [Int: VirtualGate] = [:]
  /// The worker processes and connections.
  var slots: VirtualSlots
  /// The queued and active runs, by run number.
  private(set) var runs: [Int: VirtualRun] = [:]
  /// The numbers of the runs that wait for capacity, by seat. The queues are served round-robin.
  private var queues: [Int: [Int]] = [:]
  /// The seat whose queue is served next.
  private var nextSeat = 0
  /// The number of runs that use capacity, including those that wait at the gate, for a worker process or for a
  /// connection.
  private var activeRunCount = 0

  init(
    number: Int, capacity: Int, types: [String] = Workload.types, workerSlots: [String: Int] = [:],
    connectionsPerHost: Int? = nil,
    site: String? = Workload.site
  ) {
    self.number = number
    self.capacity = capacity
    self.types = types
    self.workerSlots = workerSlots
    self.connectionsPerHost = connectionsPerHost
    self.site = site
    name = Self.name(number)
    slots = VirtualSlots(processes: workerSlots, connectionsPerHost: connectionsPerHost)
  }

  static func name(_ number: Int) -> String { "n\(number)" }

  /// Returns a node with a random configuration.
  static func random(_ number: Int, using generator: inout SplitMix64) -> VirtualWorker {
    let capacity = [1, 4, 16, 100].randomElement(using: &generator)!
    // Node 0 supports all types, so that every task can run somewhere.
    let typeCount = number == 0 ? 3 : Int.random(in: 1...3, using: &generator)
    let workerSlots = Bool.random(using: &generator) ? ["echo": Int.random(in: 1...4, using: &generator)] : [:]
    return VirtualWorker(
      number: number, capacity: capacity, types: Array(Workload.types.prefix(typeCount)), workerSlots: workerSlots,
      connectionsPerHost: [nil, 1, 4].randomElement(using: &generator)!,
      site: number == 0 ? Workload.site : [nil, Workload.site, "b"].randomElement(using: &generator)!)
  }

  var load: Int { runs.count }
  var isReachable: Bool { isUp && !isPartitioned }
  /// The node rejects a shard that would raise `load` above this limit.
  var maxLoad: Int { capacity * 4 + 64 }

  /// The runs in order of arrival.
  var sortedRuns: [VirtualRun] { runs.values.sorted { $0.number < $1.number } }

  mutating func add(_ run: VirtualRun) {
    runs[run.number] = run
    queues[run.seat, default: []].append(run.number)
  }

  /// Dequeues the next run and counts it against the capacity. Returns nil if the node is full or no run is queued.
  mutating func pickUp(_ fault: PlantedBatchFault?, at now: Instant) -> VirtualRun? {
    guard activeRunCount < capacity else { return nil }
    let waiting = queues.filter { !$0.value.isEmpty }.keys.sorted()
    // Serve the first waiting seat from `nextSeat` on, wrapping around. The injected bug always serves the lowest seat.
    let nextInTurn = fault == .favorsFirstCoordinator ? nil : waiting.first { $0 >= nextSeat }
    guard let seat = nextInTurn ?? waiting.first, let number = queues[seat]?.removeFirst() else { return nil }
    nextSeat = seat + 1
    activeRunCount = activeRunCount + 1
    runs[number]?.pickedUpAt = now
    return runs[number]
  }

  /// The outcome that the node's `defect` forces on an attempt of the task, or nil if the task is unaffected.
  func defectEnding(of task: VirtualTask, _ fault: PlantedBatchFault?) -> VirtualRun.Ending? {
    // `failsWork` affects only tasks that make no requests. The other defects affect only tasks that make requests.
    guard let defect, task.route.isEmpty == (defect == .failsWork) else { return nil }
    switch defect {
    case .noRoute: return .error(.virtual(.connect, retryable: true, acts: false))
    case .hangs: return .hang(.virtual(fault == .hidesHangs ? .internal : .timeout, retryable: true, acts: true))
    case .failsWork: return .error(.virtual(.internal, retryable: true, acts: true))
    case .fullStore:
      var error = AttemptError.virtual(.internal, retryable: true, acts: true)
      error.pausesBatch = true
      error.failedStore = fault == .namesNoStore ? nil : VirtualTask.store
      return task.saves ? .error(error) : nil
    }
  }

  /// The tasks of a shard that have not begun, sorted by index, each with the reason why it waits.
  func held(of shard: UUIDv7, at now: Instant) -> [HeldTask] {
    runs.values.filter { $0.shard == shard && !$0.hasBegun }.sorted { $0.index < $1.index }.map { run in
      guard run.holdReason == .limit, let key = run.task.traits.key else {
        return HeldTask(index: run.index, reason: run.holdReason)
      }
      return HeldTask(index: run.index, reason: gates[run.owner]?.holdReason(key, at: now) ?? .limit)
    }
  }

  /// Removes a run, whether it is queued or in progress.
  mutating func remove(_ run: VirtualRun) {
    runs[run.number] = nil
    if run.pickedUpAt == nil { queues[run.seat]?.removeAll { $0 == run.number } } else { activeRunCount -= 1 }
  }

  /// Simulates the exit of the process, which loses all in-memory state.
  mutating func die() {
    isUp = false
    isDraining = false
    isRefusing = false
    runs = [:]
    queues = [:]
    activeRunCount = 0
    gates = [:]
    slots = VirtualSlots(processes: workerSlots, connectionsPerHost: connectionsPerHost)
    epochs = [:]
    shards = [:]
    denied = []
    stalledUntil = .zero
    firstLoopStalledUntil = .zero
    life += 1
    history = ShardHistory(id: UInt64(life))
    acceptedShards = []
  }

  /// The status report that the node sends to the coordinator in `seat`. `fault` is a bug that a test has injected.
  func report(_ availability: NodeReport.Availability, to seat: Int, _ fault: PlantedBatchFault?) -> NodeReport {
    // With this bug, the node shows the first coordinator double capacity and only that coordinator's own load.
    let prefers = fault == .favorsFirstCoordinator && seat == 0
    var report = NodeReport(
      name: name, availability: isDraining ? .draining : availability, capacity: prefers ? capacity * 2 : capacity,
      load: prefers ? runs.values.count { $0.seat == 0 } : load,
      coordinators: fault == .favorsFirstCoordinator ? 0 : Set(runs.values.map(\.seat)).count, taskTypes: types,
      workerSlots: workerSlots
    )
    report.connectionsPerHost = connectionsPerHost
    report.shardHistory = history.id
    // These two bugs are injected by omitting the process ID, by which a coordinator recognizes a restart.
    if fault != .forgivesDeaths, fault != .trustsGossip { report.process = UInt64(life) }
    report.tags = Self.storeTags
    report.tags[VirtualTask.siteTag] = site
    report.repeatableTypes = [VirtualTask.repeatableType]
    return report
  }
}
