internal import Clockwork
internal import JSON
package import Loop
package import Messages
package import Net
package import Role

/// A node without its cluster: the loops, the pool and the API, from its first listener to its last task.
///
/// Guarded by: the first loop's thread; each entry asserts it, or is async and goes there.
package final class NodeService: @unchecked Sendable {
  package let loop: EventLoop
  package let pool: TaskPool
  private let loops: [EventLoop]
  private let runners: [LoopRunner]
  let workers: WorkerPools
  let watch: LoopWatch
  let api: NodeAPI
  private(set) var server: HTTPServer?
  private var clock: LoopTimer?
  private let connectionsPerHost: Int
  private let serverLimits: HTTPServerLimits
  /// Hears when this node begins to be slow, and when it no longer is.
  package var onSlowness: ((Bool) -> Void)?
  /// Others reach its API, and it asks nobody who he is.
  var isOpen = false
  private var process = ProcessIdentity()
  private var saysSlow = false
  private var lastSlow: Instant?

  /// - Parameters:
  ///   - loops: the first one is the API's; all of them run tasks.
  ///   - connectionsPerHost: requests under way to one host and port, from all loops together.
  package convenience init(
    loops: [EventLoop], capacity: Int, types: TaskTypes, connectionsPerHost: Int = Limits.connectionsPerHost,
    memory: Int = .max, grace: Duration? = nil, targets: TargetGuard? = nil, stores: Stores = Stores(),
    attemptLog: AttemptLog? = nil, log: Log
  ) {
    var shards = ShardShelf.Bounds(grace: grace ?? Limits.shardGrace)
    shards.restingBytes = min(Limits.endedShardBytes, memory / 8)
    self.init(
      loops: loops, capacity: capacity, types: types, connectionsPerHost: connectionsPerHost, memory: memory,
      shards: shards, targets: targets, stores: stores, attemptLog: attemptLog, log: log)
  }

  /// - Parameter shards: how long and how much is kept of coordinators' shards.
  init(
    loops: [EventLoop], capacity: Int, types: TaskTypes, connectionsPerHost: Int = Limits.connectionsPerHost,
    memory: Int = .max, shards: ShardShelf.Bounds, targets: TargetGuard? = nil, stores: Stores = Stores(),
    attemptLog: AttemptLog? = nil, log: Log
  ) {
    self.connectionsPerHost = connectionsPerHost
    var http = HTTPClientConfiguration()
    (http.maxConnectionsPerHost, http.sharedSlots) = SharedSlots.divide(
      connectionsPerHost, among: loops.count, on: loops[0])
    // What has no descriptor yet waits as for any other place, and does not fail.
    http.maxConnections = min(
      http.maxConnections, max(1, Limits.connections(within: ProcessSetup.openFileLimit) / loops.count))
    (http.targetGuard, http.prefersReuse) = (targets, true)
    http.bodyBudget = BodyBudget(total: min(Limits.unfinishedBodies, memory / 4))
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
        breakers: breakers, attemptLog: attemptLog)
    }
    let watch = LoopWatch(runners)
    let pool = TaskPool(runners: runners, capacity: capacity, types: types, memory: memory, log: log)
    pool.bodies = http.bodyBudget
    pool.room.byteBudget = memory / 4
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
    self.watch = watch
    self.pool = pool
    loop = loops[0]
    api = NodeAPI(pool: pool, shards: shards) { pool.load(lags: watch.lags) }
  }

  /// Opens the API's port and starts the workers' processes. Until `serve` is called, only `/healthz` answers.
  ///
  /// - Parameters:
  ///   - names: hosts by which others call this node.
  ///   - locks: who gets in; nil: everybody.
  /// - Throws: when the address cannot be bound.
  package func listen(
    _ address: SocketAddress, names: [String] = [], lockedBy locks: MemberCredentials? = nil
  ) throws(LoopError) -> SocketAddress {
    let server = try HTTPServer(loop: loop, address: address, hostNames: names, limits: serverLimits, handler: api)
    self.server = server
    locks?.secure(server)
    workers.start(on: loop)
    tick()
    return server.localAddress
  }

  /// The first loop's, for what the process itself wants to know of other members.
  package var client: HTTPClient { runners[0].client }

  package func serve(_ surroundings: NodeAPI.Surroundings) { api.serve(surroundings) }

  /// Those of the API.
  var connections: Int { server?.connectionCount ?? 0 }

  package var load: NodeLoad {
    var load = pool.load(lags: watch.lags)
    load.coordinators = api.coordinators
    return load
  }

  /// `GET /status`.
  package func status(name: String, version: String, resources: MemberResources? = nil) -> [UInt8] {
    let load = load
    var told = load.told
    (told.version, told.connectionsPerHost) = (MessageVersion.current, connectionsPerHost)
    told.readStores = runners[0].stores.readableNames
    (told.stores, told.process) = (runners[0].stores.names, process.update(lag: loop.lag))
    (told.shardHistory, told.clockMicroseconds) = (api.shardHistory, WallClock.microseconds)
    (told.taskTypes, told.repeatableTypes) = (pool.types.names, pool.types.repeatableNames)
    told.resources = resources
    var writer = JSONWriter()
    writer.object { object in
      object.member("name", name)
      object.member("role", "node")
      object.member("version", version)
      told.write(into: &object)
      object.member("open", isOpen)
      object.member("connections", connections + watch.client.openConnections)
      object.member("rss_bytes", ResidentMemory.bytes)
      object.array("loops") { array in
        for lag in load.lags { array.object { $0.member("lag_ms", lag.inMilliseconds.rounded(toPlaces: 3)) } }
      }
      workers.writeStatus(into: &object)
    }
    return writer.bytes
  }

  private func tick() {
    clock = loop.schedule(after: .seconds(1)) { [weak self] in
      guard let self else { return }
      process.update(lag: loop.lag)
      pool.tick()
      watch.ask()
      api.tick()
      tellSlowness()
      tick()
    }
  }

  /// Told at once when it begins, and its end once it has lasted: each change is news that the whole cluster gossips.
  private func tellSlowness() {
    let isSlow = load.isSlow
    if isSlow { lastSlow = loop.now }
    guard isSlow != saysSlow, isSlow || lastSlow.map({ loop.now - $0 >= Limits.wellBeforeTold }) ?? true else { return }
    saysSlow = isSlow
    onSlowness?(isSlow)
  }

  // MARK: The end

  /// Takes nothing new and returns when all that was taken has ended and everyone who reads an answer has got it: the
  /// results of shards and sockets, and those that `?wait=` waits for. A coordinator whose exchange broke counts as a
  /// reader during the grace period. Cancelling the task ends the wait for readers.
  package func drain() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        pool.drain { continuation.resume() }
        api.drain()
      }
    }
    // The last results are written by now, though perhaps to a queue that a slow reader empties.
    while server?.hasUnsentResponses == true || api.awaitsCoordinators {
      do { try await loop.sleep(for: Limits.drainPoll) } catch { return }
    }
  }

  /// The unfinished tasks that clients have registered with this node, rather than with a coordinator.
  var directTasks: Int { pool.table.unended.count { if case .node = $0.owner { true } else { false } } }

  /// Cancels what is left, gives its clean-up its time, and closes everything. The loops but the first are stopped.
  ///
  /// A shard's exchange breaks without an end, which tells its coordinator to run elsewhere what may run again.
  package func close() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        api.abandonShards()
        pool.drain { continuation.resume() }
        pool.cancelAll()
      }
    }
    await workers.close()
    await workers.endStrays(on: loop)
    await loop.yield()
    clock?.cancel()
    server?.stopAccepting()
    await loop.yield()
    server?.close()
    for runner in runners { runner.close() }
    for loop in loops.dropFirst() { loop.stop() }
  }
}
