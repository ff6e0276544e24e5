package import JSON

/// A node's load and capabilities: the response body of `GET /status`. Coordinators poll it to decide which nodes to
/// send tasks to.
package struct MemberLoad: Equatable, Sendable {
  /// The maximum number of tasks that the node runs concurrently.
  package var capacity: Int
  package var running: Int
  package var queued: Int
  /// The number of coordinators that have tasks on the node.
  package var coordinators: Int
  package var done: Int
  package var failed: Int
  package var ratePerSecond: Double
  /// The lag of the node's event loops.
  package var loopLagMilliseconds: Double
  /// Whether the event loop lag exceeds the node's threshold for being slow.
  package var isSlow: Bool
  /// Whether the node is draining: it accepts no new tasks.
  package var isDraining: Bool
  /// Nil unless the node is draining and has unfinished tasks.
  package var drainWait: DrainWait?
  package var taskTypes: [String]
  /// The maximum number of concurrent tasks of each worker, by worker name. A worker is an external program that runs
  /// tasks for the node.
  package var workerSlots: [String: Int] = [:]
  /// The task types whose tasks are safe to run more than once.
  package var repeatableTypes: [String] = []
  /// The node's limit on connections per host; nil if it reports none.
  package var connectionsPerHost: Int?
  /// The node's protocol number; nil if it names none.
  package var version: Int? = MessageVersion.current
  /// The names of the stores (named storage locations for files) that the node's tasks may save downloads to.
  package var stores: [String] = []
  /// The names of the stores that the node's tasks may upload from.
  package var readStores: [String] = []
  /// An ID that changes each time the node starts.
  package var process: Int?
  /// The ID of the node's `ShardHistory`, its record of the groups of tasks that it has accepted.
  package var shardHistory: UInt64?
  /// The node's wall-clock time when it responded, since the Unix epoch.
  package var clockMicroseconds: Int64?
  /// The node's CPU, memory and disk usage.
  package var resources: MemberResources?

  package init(
    capacity: Int, running: Int, queued: Int = 0, coordinators: Int = 0, done: Int = 0, failed: Int = 0,
    ratePerSecond: Double = 0,
    loopLagMilliseconds: Double = 0, isSlow: Bool = false, isDraining: Bool = false, taskTypes: [String] = []
  ) {
    self.capacity = Self.clamped(capacity)
    self.running = Self.clamped(running)
    self.queued = Self.clamped(queued)
    self.coordinators = Self.clamped(coordinators)
    self.done = Self.clamped(done, upTo: 1 << 53)
    self.failed = Self.clamped(failed, upTo: 1 << 53)
    self.ratePerSecond = Self.clamped(ratePerSecond)
    self.loopLagMilliseconds = Self.clamped(loopLagMilliseconds)
    self.isSlow = isSlow
    self.isDraining = isDraining
    self.taskTypes = taskTypes
  }

  /// Whether the node has this process's protocol number. To a coordinator, any other node is absent.
  package var isCompatible: Bool { version == MessageVersion.current }

  /// Why this process does not work with a node that is not compatible, and the fix.
  package func mismatch(release: String?, as role: String) -> String {
    MessageVersion.mismatch(with: "it", release: release, number: version, as: role)
  }

  /// Clamps a number that a node reported to `0...limit`. The limit is above any real value, yet low enough that a sum
  /// over all nodes cannot overflow.
  private static func clamped(_ number: Int, upTo limit: Int = 1_000_000_000) -> Int { max(0, min(number, limit)) }
  private static func clamped(_ number: Double) -> Double { number.isFinite ? max(0, min(number, 1e9)) : 0 }

  /// Parses a status response. Returns nil unless it is a JSON object with a `capacity`, since an unrelated program may
  /// be listening at the node's address.
  ///
  /// Parsing takes a single pass, because a coordinator parses every node's status once a second.
  package init?(status bytes: [UInt8]) {
    self.init(capacity: 0, running: 0)
    version = nil
    var capacity: Int?
    let status = try? JSONValue.parse(bytes[...]) { key, value in
      if key == "capacity" { capacity = value.int } else { read(key, value) }
    }
    guard status != nil, let capacity, capacity >= 0 else { return nil }
    self.capacity = Self.clamped(capacity)
  }

  private mutating func read(_ key: JSONKey, _ value: JSONValue) {
    var strings: [String] { value.elements?.compactMap(\.string) ?? [] }
    switch key {
    case "running": running = Self.clamped(value.int ?? 0)
    case "queued": queued = Self.clamped(value.int ?? 0)
    case "coordinators": coordinators = Self.clamped(value.int ?? 0)
    case "done": done = Self.clamped(value.int ?? 0, upTo: 1 << 53)
    case "failed": failed = Self.clamped(value.int ?? 0, upTo: 1 << 53)
    case "rate_per_s": ratePerSecond = Self.clamped(value.double ?? 0)
    case "loop_lag_ms": loopLagMilliseconds = Self.clamped(value.double ?? 0)
    case "slow": isSlow = value.bool ?? false
    case "draining": isDraining = value.bool ?? false
    case "drain_wait": drainWait = DrainWait(value)
    case "messages": version = value.int
    case "process": process = value.int
    case "shard_history": shardHistory = value.string.flatMap { UInt64($0, radix: 16) }
    case "clock_us": clockMicroseconds = value.int.map { Int64(Self.clamped($0, upTo: 1 << 53)) }
    case "task_types": taskTypes = strings
    case "repeatable_types": repeatableTypes = strings
    case "stores": stores = strings
    case "read_stores": readStores = strings
    case "connections_per_host": connectionsPerHost = value.int.map { max(1, Self.clamped($0)) }
    case "resources": resources = MemberResources(value)
    case "workers": workerSlots = Self.slots(ofWorkers: value)
    default: break
    }
  }

  private static func slots(ofWorkers workers: JSONValue) -> [String: Int] {
    var slots: [String: Int] = [:]
    for worker in workers.elements ?? [] {
      guard let name = worker["name"]?.string, let processes = worker["processes"]?.int, processes > 0 else { continue }
      slots[name] = clamped(clamped(processes) * min(10_000, max(1, worker["tasks_per_process"]?.int ?? 1)))
    }
    return slots
  }

  /// Writes the members of the `GET /status` response into an open object. It omits the `workers` member, which needs
  /// more detail than `workerSlots` holds.
  package func write(into object: inout JSONWriter) {
    writeLoad(into: &object)
    object.member(MessageVersion.name, ifPresent: version)
    object.member("process", ifPresent: process)
    object.member("shard_history", ifPresent: shardHistory.map { String($0, radix: 16) })
    object.member("clock_us", ifPresent: clockMicroseconds.map { Int($0) })
    object.member("task_types", taskTypes)
    object.member("repeatable_types", repeatableTypes)
    if !stores.isEmpty { object.member("stores", stores) }
    if !readStores.isEmpty { object.member("read_stores", readStores) }
    if let connectionsPerHost { object.member("connections_per_host", connectionsPerHost) }
    resources?.write(into: &object)
    drainWait?.write(into: &object)
  }

  /// Writes only the frequently changing load statistics into an open object.
  package func writeLoad(into object: inout JSONWriter) {
    object.member("capacity", capacity)
    object.member("running", running)
    object.member("queued", queued)
    object.member("coordinators", coordinators)
    object.member("done", done)
    object.member("failed", failed)
    object.member("rate_per_s", (ratePerSecond * 10).rounded() / 10)
    object.member("loop_lag_ms", (loopLagMilliseconds * 1_000).rounded() / 1_000)
    object.member("slow", isSlow)
    object.member("draining", isDraining)
  }
}
