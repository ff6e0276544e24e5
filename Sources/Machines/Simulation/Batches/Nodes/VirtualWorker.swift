import Batch
import Clockwork
import Messages

/// One node's process, as far as a coordinator has to do with it.
struct VirtualWorker {
  private static let storeTags = [NodeTag.store(VirtualTask.store).name: ""]

  let number: Int
  let name: String
  let capacity: Int
  let types: [String]
  /// Of types of which it runs fewer at once than it has places: a worker has so many processes.
  let places: [String: Int]
  /// Connections that it has to one host; nil for as many as it likes.
  let toHost: Int?
  /// The value of its one tag.
  let site: String?
  /// False for a released version, which knows neither leases nor start reports.
  var enforcesLimits = true
  var isUp = true
  /// Not only the process is down: nothing answers.
  var isHostGone = false
  /// Raised by each start: what was under way for an earlier process is dropped.
  var life = 1
  /// Cut off from the coordinator.
  var isCut = false
  /// Raised by each cut and each healing.
  var cutRound = 0
  /// Takes no shards: 503.
  var isRefusing = false
  var defect: BatchScenario.Defect?
  var isDraining = false
  /// So many times as long as others.
  var slowness = 1
  /// The loops that run tasks do nothing until then.
  var stalledUntil = Instant.zero
  /// The loop that has the gates' timers, the lease sessions and the start reports.
  var firstLoopStalledUntil = Instant.zero
  /// By identity: shards of an older life of a coordinator are refused.
  var epochs: [Int: Int] = [:]

  var shelf: [UUIDv7: VirtualShard] = [:]
  /// Every shard that was taken since is there, or its coordinator let it go.
  var knowsSince = Instant.zero
  /// Shards that a coordinator was told to be unknown: they must not begin any more.
  var denied: Set<UUIDv7> = []
  var history = ShardHistory(id: 1)
  /// Every shard that this process has taken, for the checkers.
  var taken: Set<UUIDv7> = []
  /// By the identity of the coordinator.
  var gates: [Int: VirtualGate] = [:]
  var slots: VirtualSlots
  private(set) var runs: [Int: VirtualRun] = [:]
  /// By coordinator, what waits for capacity; they take turns.
  private var lines: [Int: [Int]] = [:]
  private var turn = 0
  /// Runs that use capacity, including those that wait at the gate or for a slot.
  private var pickedUp = 0

  init(
    number: Int, capacity: Int, types: [String] = Workload.types, places: [String: Int] = [:], toHost: Int? = nil,
    site: String? = Workload.site
  ) {
    (self.number, self.capacity, self.types, self.places) = (number, capacity, types, places)
    (self.toHost, self.site) = (toHost, site)
    name = Self.name(number)
    slots = VirtualSlots(processes: places, connectionsPerHost: toHost)
  }

  static func name(_ number: Int) -> String { "n\(number)" }

  static func drawn(_ number: Int, using generator: inout SplitMix64) -> VirtualWorker {
    let capacity = [1, 4, 16, 100].randomElement(using: &generator)!
    // Every type has a node.
    let rare = number == 0 ? 3 : Int.random(in: 1...3, using: &generator)
    let places = Bool.random(using: &generator) ? ["echo": Int.random(in: 1...4, using: &generator)] : [:]
    return VirtualWorker(
      number: number, capacity: capacity, types: Array(Workload.types.prefix(rare)), places: places,
      toHost: [nil, 1, 4].randomElement(using: &generator)!,
      site: number == 0 ? Workload.site : [nil, Workload.site, "b"].randomElement(using: &generator)!)
  }

  var load: Int { runs.count }
  var isReachable: Bool { isUp && !isCut }
  /// More than this it does not take.
  var mostHeld: Int { capacity * 4 + 64 }

  /// In the order of their arrival.
  var sortedRuns: [VirtualRun] { runs.values.sorted { $0.number < $1.number } }

  mutating func add(_ run: VirtualRun) {
    runs[run.number] = run
    lines[run.seat, default: []].append(run.number)
  }

  /// Gives the next attempt its share of the capacity.
  mutating func pickUp(_ fault: PlantedBatchFault?, at now: Instant) -> VirtualRun? {
    guard pickedUp < capacity else { return nil }
    let waiting = lines.filter { !$0.value.isEmpty }.keys.sorted()
    let following = fault == .takesSides ? nil : waiting.first { $0 >= turn }
    guard let seat = following ?? waiting.first, let number = lines[seat]?.removeFirst() else { return nil }
    (turn, pickedUp) = (seat + 1, pickedUp + 1)
    runs[number]?.pickedUpAt = now
    return runs[number]
  }

  /// How its defect ends an attempt of the task; nil if it does not affect that.
  func defectEnding(of task: VirtualTask, _ fault: PlantedBatchFault?) -> VirtualRun.Ending? {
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

  /// The tasks of a shard that have not begun, by index.
  func held(of shard: UUIDv7, at now: Instant) -> [HeldTask] {
    runs.values.filter { $0.shard == shard && !$0.hasBegun }.sorted { $0.index < $1.index }.map { run in
      guard enforcesLimits else { return HeldTask(index: run.index) }
      guard run.hold == .limit, let key = run.task.traits.key else {
        return HeldTask(index: run.index, reason: run.hold)
      }
      return HeldTask(index: run.index, reason: gates[run.owner]?.holdReason(key, at: now) ?? .limit)
    }
  }

  /// Takes an attempt out, at whatever step it is.
  mutating func remove(_ run: VirtualRun) {
    runs[run.number] = nil
    if run.pickedUpAt == nil { lines[run.seat]?.removeAll { $0 == run.number } } else { pickedUp -= 1 }
  }

  /// The process is gone, and everything in it.
  mutating func die() {
    (isUp, isDraining, isRefusing) = (false, false, false)
    (runs, lines, pickedUp, gates) = ([:], [:], 0, [:])
    slots = VirtualSlots(processes: places, connectionsPerHost: toHost)
    (epochs, shelf, denied) = ([:], [:], [])
    (stalledUntil, firstLoopStalledUntil) = (.zero, .zero)
    life += 1
    (history, taken) = (ShardHistory(id: UInt64(life)), [])
  }

  /// What it says to a coordinator.
  func report(_ availability: NodeReport.Availability, to seat: Int, _ fault: PlantedBatchFault?) -> NodeReport {
    let prefers = fault == .takesSides && seat == 0
    var report = NodeReport(
      name: name, availability: isDraining ? .draining : availability, capacity: prefers ? capacity * 2 : capacity,
      load: prefers ? runs.values.count { $0.seat == 0 } : load,
      coordinators: fault == .takesSides ? 0 : Set(runs.values.map(\.seat)).count, taskTypes: types, workerSlots: places
    )
    report.connectionsPerHost = toHost
    if enforcesLimits { report.shardHistory = history.id }
    if fault != .forgivesDeaths, fault != .trustsGossip { report.process = UInt64(life) }
    report.tags = Self.storeTags
    report.tags[VirtualTask.siteTag] = site
    report.repeatableTypes = [VirtualTask.repeatableType]
    return report
  }
}
