package import JSON

/// What a node said of its load when it was last asked: the body of `GET /status`.
package struct MemberLoad: Equatable, Sendable {
  package var capacity: Int
  package var running: Int
  package var queued: Int
  /// How many have tasks there.
  package var coordinators: Int
  package var done: Int
  package var failed: Int
  package var ratePerSecond: Double
  package var loopLagMilliseconds: Double
  package var isSlow: Bool
  package var isDraining: Bool
  package var taskTypes: [String]
  /// Of workers: how many of their tasks it runs at once.
  package var places: [String: Int] = [:]
  /// Of its types those whose tasks may run twice.
  package var repeatableTypes: [String] = []
  /// Nil where it does not say.
  package var connectionsPerHost: Int?
  /// Which words of coordinators it understands.
  package var version = 1
  /// The names of the stores that its tasks may save to.
  package var stores: [String] = []
  /// Those that they may upload from.
  package var readStores: [String] = []
  /// Differs for each start of the node; nil for older releases.
  package var process: Int?
  /// The id of its `ShardHistory`; nil for older releases.
  package var shardHistory: UInt64?
  /// Its wall clock when it responded, since 1970; nil for older releases.
  package var clockMicroseconds: Int64?

  package init(
    capacity: Int, running: Int, queued: Int = 0, coordinators: Int = 0, done: Int = 0, failed: Int = 0,
    ratePerSecond: Double = 0,
    loopLagMilliseconds: Double = 0, isSlow: Bool = false, isDraining: Bool = false, taskTypes: [String] = []
  ) {
    self.capacity = Self.sane(capacity)
    self.running = Self.sane(running)
    self.queued = Self.sane(queued)
    self.coordinators = Self.sane(coordinators)
    self.done = Self.sane(done, upTo: 1 << 53)
    self.failed = Self.sane(failed, upTo: 1 << 53)
    self.ratePerSecond = Self.sane(ratePerSecond)
    self.loopLagMilliseconds = Self.sane(loopLagMilliseconds)
    (self.isSlow, self.isDraining) = (isSlow, isDraining)
    self.taskTypes = taskTypes
  }

  /// No node is larger: sums over all members of a cluster stay far from an overflow, whatever one of them says.
  private static func sane(_ number: Int, upTo limit: Int = 1_000_000_000) -> Int { max(0, min(number, limit)) }
  private static func sane(_ number: Double) -> Double { number.isFinite ? max(0, min(number, 1e9)) : 0 }

  /// nil unless it is an object with a capacity: another program may listen at that address.
  package init?(status: JSONValue) {
    guard let capacity = status["capacity"]?.int, capacity >= 0 else { return nil }
    func count(_ name: String) -> Int { max(0, status[name]?.int ?? 0) }
    self.init(
      capacity: capacity, running: count("running"), queued: count("queued"),
      coordinators: count("coordinators"), done: count("done"),
      failed: count("failed"), ratePerSecond: status["rate_per_s"]?.double ?? 0,
      loopLagMilliseconds: status["loop_lag_ms"]?.double ?? 0, isSlow: status["slow"]?.bool ?? false,
      isDraining: status["draining"]?.bool ?? false,
      taskTypes: status["task_types"]?.elements?.compactMap(\.string) ?? [])
    version = status[MessageVersion.name]?.int ?? 1
    process = status["process"]?.int
    shardHistory = status["shard_history"]?.string.flatMap { UInt64($0, radix: 16) }
    clockMicroseconds = status["clock_us"]?.int.map { Int64(Self.sane($0, upTo: 1 << 53)) }
    repeatableTypes = status["repeatable_types"]?.elements?.compactMap(\.string) ?? []
    readStores = status["read_stores"]?.elements?.compactMap(\.string) ?? []
    stores = status["stores"]?.elements?.compactMap(\.string) ?? []
    connectionsPerHost = status["connections_per_host"]?.int.map { max(1, Self.sane($0)) }
    for worker in status["workers"]?.elements ?? [] {
      guard let name = worker["name"]?.string, let processes = worker["processes"]?.int, processes > 0 else { continue }
      places[name] = Self.sane(Self.sane(processes) * min(10_000, max(1, worker["tasks_per_process"]?.int ?? 1)))
    }
  }

  /// Continues the object of `GET /status`, but for the workers, which tell more of themselves.
  package func write(into object: inout JSONWriter) {
    writeLoad(into: &object)
    object.member(MessageVersion.name, version)
    object.member("process", ifPresent: process)
    object.member("shard_history", ifPresent: shardHistory.map { String($0, radix: 16) })
    object.member("clock_us", ifPresent: clockMicroseconds.map { Int($0) })
    object.member("task_types", taskTypes)
    object.member("repeatable_types", repeatableTypes)
    if !stores.isEmpty { object.member("stores", stores) }
    if !readStores.isEmpty { object.member("read_stores", readStores) }
    if let connectionsPerHost { object.member("connections_per_host", connectionsPerHost) }
  }

  /// Continues an object with what changes all the time.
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

  package init?(status bytes: [UInt8]) {
    guard let value = try? JSONValue.parse(bytes) else { return nil }
    self.init(status: value)
  }
}
