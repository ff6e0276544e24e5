internal import Clockwork
internal import JSON
package import Loop
package import Messages
package import Net
package import Role

/// The parts of a node that do not depend on cluster membership: the event loops, the task pool and the HTTP API. The
/// service manages them from startup to shutdown.
///
/// Guarded by: the first loop's thread. Each entry point asserts that it runs there, or is async and hops there.
package final class NodeService: @unchecked Sendable {
  package let loop: EventLoop
  package let pool: TaskPool
  private let loops: [EventLoop]
  private let runners: [LoopRunner]
  let workers: WorkerPools
  /// Monitors the lag and the HTTP client statistics of all loops.
  let loopWatch: LoopWatch
  let api: NodeAPI
  let taskDrain: NodeDrain
  private(set) var server: HTTPServer?
  private var tickTimer: LoopTimer?
  private let connectionsPerHost: Int
  private let serverLimits: HTTPServerLimits
  /// Called with true when this node becomes slow (an event loop lags too much), and with false when it has recovered.
  package var onSlownessChange: ((Bool) -> Void)?
  /// Whether the API is unauthenticated and bound to a non-loopback address.
  var isExposedUnauthenticated = false
  /// A random number by which coordinators detect that this process has restarted or stalled.
  private var processIdentity = ProcessIdentity()
  /// The value that was last passed to `onSlownessChange`.
  private var isReportedSlow = false
  /// When the node was last found to be slow, which determines when its recovery is reported.
  private var lastSlowAt: Instant?

  /// - Parameters:
  ///   - loops: the event loops that run tasks. The first loop also serves the API.
  ///   - connectionsPerHost: the maximum number of concurrent requests to one host and port, across all loops.
  ///   - memory: the node's memory budget in bytes. Each kind of buffer gets a fraction of it.
  ///   - grace: how long a shard waits for its coordinator to reconnect.
  ///   - targets: restricts the addresses that tasks may connect to.
  ///   - stores: the directories and S3 buckets that tasks may save files to or upload files from.
  package convenience init(
    loops: [EventLoop], capacity: Int, types: TaskTypes, connectionsPerHost: Int = Limits.connectionsPerHost,
    memory: Int = .max, grace: Duration? = nil, targets: TargetGuard = TargetGuard(), stores: Stores = Stores(),
    attemptLog: AttemptLog? = nil, checkedSite: CheckedSite? = nil, log: Log
  ) {
    var shards = ShardRegistry.Bounds(grace: grace ?? Limits.shardGrace)
    shards.maxIdleBytes = min(Limits.maxFinishedShardBytes, memory / 8)
    self.init(
      loops: loops, capacity: capacity, types: types, connectionsPerHost: connectionsPerHost, memory: memory,
      shards: shards, targets: targets, stores: stores, attemptLog: attemptLog, checkedSite: checkedSite, log: log)
  }

  /// - Parameter shards: the time and size limits for retaining coordinators' shards and their results.
  init(
    loops: [EventLoop], capacity: Int, types: TaskTypes, connectionsPerHost: Int = Limits.connectionsPerHost,
    memory: Int = .max, shards: ShardRegistry.Bounds, targets: TargetGuard = TargetGuard(), stores: Stores = Stores(),
    attemptLog: AttemptLog? = nil, checkedSite: CheckedSite? = nil, log: Log
  ) {
    self.connectionsPerHost = connectionsPerHost
    var http = HTTPClientConfiguration()
    (http.maxConnectionsPerHost, http.sharedSlots) = SharedSlots.divide(
      connectionsPerHost, among: loops.count, on: loops[0])
    // Stay within the file descriptor limit, so that excess requests wait for a connection slot instead of failing.
    http.maxConnections = min(
      http.maxConnections, max(1, Limits.connections(within: ProcessSetup.openFileLimit) / loops.count))
    http.targetGuard = targets
    http.prefersReuse = true
    http.bodyBudget = BodyBudget(total: min(Limits.maxInFlightBodyBytes, memory / 4))
    // Limits the size of the results that coordinators have yet to acknowledge.
    let window = ResultWindow(limit: Limits.resultWindowBytes * max(2, loops.count))
    http.isCongested = { window.isFull }
    var shards = shards
    shards.window = window
    let workers = WorkerPools(types.workers, python: types.python, on: loops, log: log)
    let tokens = TokenCache()
    let breakers = CircuitBreakers()
    let runners = loops.map {
      LoopRunner(
        loop: $0, types: types, log: log, http: http, workers: workers, stores: stores, tokens: tokens,
        breakers: breakers, attemptLog: attemptLog, checkedSite: checkedSite)
    }
    let loopWatch = LoopWatch(runners)
    let pool = TaskPool(runners: runners, capacity: capacity, types: types, memory: memory, log: log)
    pool.bodyBudget = http.bodyBudget
    pool.admission.byteBudget = memory / 4
    if capacity > Limits.capacity(within: memory) {
      log.warning(
        "capacity_exceeds_memory",
        [
          "capacity": "\(capacity)", "effect": "a full node may exceed its memory budget",
          "way_out": "raise --memory, or lower --capacity to \(Limits.capacity(within: memory))",
        ])
    }
    serverLimits = HTTPServerLimits(memory: memory)
    self.loops = loops
    self.runners = runners
    self.workers = workers
    self.loopWatch = loopWatch
    self.pool = pool
    taskDrain = NodeDrain(pool)
    loop = loops[0]
    api = NodeAPI(pool: pool, shards: shards) { pool.load(lags: loopWatch.lags) }
  }

  /// Opens the API's port and starts the worker processes. Until `serve` is called, only `/healthz` is served.
  ///
  /// - Parameters:
  ///   - names: the host names by which clients may address this node.
  ///   - credentials: the credentials that secure the API. If nil, the API is unauthenticated.
  /// - Throws: if the address cannot be bound.
  package func listen(
    _ address: SocketAddress, names: [String] = [], securedBy credentials: MemberCredentials? = nil
  ) throws(LoopError) -> SocketAddress {
    let server = try HTTPServer(loop: loop, address: address, hostNames: names, limits: serverLimits, handler: api)
    self.server = server
    credentials?.secure(server)
    workers.start(on: loop)
    tick()
    return server.localAddress
  }

  /// The HTTP client of the first loop, which the node uses for its own requests to other cluster members.
  package var client: HTTPClient { runners[0].client }

  /// Enables the rest of the API after `listen`.
  package func serve(_ hooks: NodeAPI.ProcessHooks) { api.serve(hooks) }

  /// The number of open connections to the API.
  var connections: Int { server?.connectionCount ?? 0 }

  package var load: NodeLoad {
    var load = pool.load(lags: loopWatch.lags)
    load.coordinators = api.coordinatorCount
    return load
  }

  /// Returns the response body of `GET /status`.
  package func status(name: String, version: String, resources: MemberResources? = nil) -> [UInt8] {
    let load = load
    var memberLoad = load.memberLoad
    memberLoad.connectionsPerHost = connectionsPerHost
    memberLoad.readStores = runners[0].stores.readableNames
    memberLoad.stores = runners[0].stores.names
    memberLoad.process = processIdentity.update(lag: loop.lag)
    memberLoad.shardHistory = api.shardHistoryID
    memberLoad.clockMicroseconds = WallClock.microseconds
    memberLoad.taskTypes = pool.types.names
    memberLoad.repeatableTypes = pool.types.repeatableNames
    memberLoad.resources = resources
    memberLoad.drainWait = taskDrain.wait
    var writer = JSONWriter()
    writer.object { object in
      object.member("name", name)
      object.member("role", "node")
      object.member("version", version)
      memberLoad.write(into: &object)
      object.member("open", isExposedUnauthenticated)
      object.member("connections", connections + loopWatch.clientStatistics.openConnections)
      object.member("rss_bytes", ResidentMemory.bytes)
      object.array("loops") { array in
        for lag in load.lags { array.object { $0.member("lag_ms", lag.inMilliseconds.rounded(toPlaces: 3)) } }
      }
      workers.writeStatus(into: &object)
    }
    return writer.bytes
  }

  /// Schedules the node's maintenance, which runs once a second.
  private func tick() {
    tickTimer = loop.schedule(after: .seconds(1)) { [weak self] in
      guard let self else { return }
      processIdentity.update(lag: loop.lag)
      pool.tick()
      loopWatch.poll()
      api.tick()
      reportSlowness()
      tick()
    }
  }

  /// Calls `onSlownessChange` after a change. Slowness is reported immediately, but recovery only after it has lasted
  /// for a while, because each change is gossiped to the whole cluster.
  private func reportSlowness() {
    let isSlow = load.isSlow
    if isSlow { lastSlowAt = loop.now }
    guard isSlow != isReportedSlow, isSlow || lastSlowAt.map({ loop.now - $0 >= Limits.slowRecoveryDelay }) ?? true
    else { return }
    isReportedSlow = isSlow
    onSlownessChange?(isSlow)
  }

  // MARK: Shutdown

  /// Stops accepting tasks. Returns once all accepted tasks have ended and all results have been delivered to their
  /// readers: shard streams, WebSockets and `?wait=` requests. Cancelling the calling task ends the wait.
  func drain(_ policy: NodeDrain.Policy = NodeDrain.Policy(drainTimeout: nil)) async {
    _ = await loop.spawn { [self] in
      let deadline = MonotonicClock.now + policy.timeout
      pool.drain {}
      api.drain()
      try await taskDrain.awaitTasks(policy)
      try await taskDrain.awaitReaders(policy, until: deadline, of: api.shards) { server?.hasUnsentResponses == true }
    }.join()
  }

  /// Cancels the remaining tasks, waits for their cleanup, and closes everything. All loops except the first are
  /// stopped.
  ///
  /// Shard streams are aborted without a final message, so their coordinators run the repeatable tasks on other nodes.
  package func close() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        api.abandonShards()
        pool.drain { continuation.resume() }
        pool.cancelAll()
      }
    }
    await workers.close()
    await workers.terminateStrays(on: loop)
    await loop.yield()
    tickTimer?.cancel()
    server?.stopAccepting()
    await loop.yield()
    server?.close()
    for runner in runners { runner.close() }
    for loop in loops.dropFirst() { loop.stop() }
  }
}
