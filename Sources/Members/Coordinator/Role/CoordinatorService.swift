import Batch
import Clockwork
import Gossip
import Loop
import Net
import Role

/// The core of a coordinator, without cluster membership. It creates and connects the HTTP API, the registries and the
/// dispatcher (which runs the scheduler), and starts and stops them.
///
/// Guarded by: the loop's thread; each entry point either asserts this, or is async and hops to the loop.
final class CoordinatorService: @unchecked Sendable {
  let loop: EventLoop
  let uptime: CumulativeUptime
  let registry: BatchRegistry
  let retention: BatchRetention
  let keys: IdempotencyKeys
  let retries = RetryRegistry()
  let runs = RunIndex()
  let batchQuota: BatchQuota
  let nodes: NodeRegistry
  /// Writes task results to the journal.
  let keeper: ResultKeeper
  let secrets: SecretStore
  /// Maps the scheduler's numeric rate limit keys to their names.
  let keyNames: KeyNames
  /// Ensures that only one coordinator process uses the nodes. A coordinator is fenced while another one is, or may be,
  /// in charge.
  let fencing: Fencing
  /// Enforces cluster-wide rate and concurrency limits by leasing each limit to one node at a time.
  let leases: LeaseBroker
  /// Cancels, pauses and changes running batches.
  let controller: BatchController
  let transport: ShardTransport
  let dispatcher: Dispatcher
  /// Describes the status of batches for clients.
  let renderer: BatchRenderer
  let creator: BatchCreator
  let requestBuilder: MemberRequestBuilder
  /// Passes tasks to the scheduler, and results to their readers, once the journal has made them durable.
  private let journalEffects: JournalEffects
  /// The client for short requests, such as load polls and cancellations. Shards use a separate client, so that they
  /// cannot delay these requests.
  let client: HTTPClient
  private let shardClient: HTTPClient
  let log: Log
  let journal: Journal
  /// Sends the webhooks of batches.
  let callbacks: Callbacks
  /// The pools, which are named collections of items that tasks use.
  let pools: PoolRegistry
  /// The queues. Each is a chain of batches (segments), whose failed tasks are kept as dead letters.
  let queues: QueueRegistry
  let schedules: ScheduleRegistry
  /// Submits the batches of schedules at their ticks.
  let starter: RunStarter
  private var retentionTimer: LoopTimer?
  private var diskWatch: DiskWatch?
  /// Lazy only because the endpoints need the other parts. `connectEvents` creates it during initialization.
  private lazy var api = CoordinatorAPI(
    Endpoints(of: self, memory: memory, directory: directory), registry: registry, journal: journal, pools: pools,
    fencing: fencing,
    renderer: renderer, log: log)
  /// The memory budget, in bytes.
  private let memory: Int
  private let directory: JournalDirectory?
  private let serverLimits: HTTPServerLimits
  /// Whether the coordinator runs inside another command's process, with a single node.
  private let isEmbedded: Bool
  private var server: HTTPServer?
  /// Schedules the next check of whether `drain` may return.
  private var drainTimer: LoopTimer?
  /// Called when a node has rejected this coordinator because another coordinator has taken over.
  var onDeposed: () -> Void = {}
  /// Whether the API is reachable from other machines without authentication.
  var isExposedUnauthenticated = false

  init(
    loop: EventLoop, journal: Journal, log: Log, keep: Retention, callbacks rules: CallbackRules = CallbackRules(),
    memory: Int = .max, requestBuilder: MemberRequestBuilder = MemberRequestBuilder(),
    targets: TargetGuard = TargetGuard(),
    secrets vault: (any SecretVault)? = nil, directory: JournalDirectory? = nil, isEmbedded: Bool = false
  ) {
    loop.assertCurrent()
    self.loop = loop
    self.log = log
    self.journal = journal
    self.requestBuilder = requestBuilder
    self.memory = memory
    self.directory = directory
    self.isEmbedded = isEmbedded
    var configuration = HTTPClientConfiguration()
    configuration.isInProcess = isEmbedded
    client = HTTPClient(loop: loop, configuration: configuration)
    configuration.maxConnectionsPerHost = CoordinatorLimits.maxConnectionsPerNode
    shardClient = HTTPClient(loop: loop, configuration: configuration)
    serverLimits = HTTPServerLimits(memory: memory)

    uptime = CumulativeUptime(on: loop)
    registry = BatchRegistry(journal: journal, loop: loop)
    keys = IdempotencyKeys(journal: journal, uptime: uptime, keep: keep, memory: memory)
    retention = BatchRetention(
      keep, registry: registry, keys: keys, retries: retries, journal: journal, uptime: uptime, log: log)
    batchQuota = BatchQuota(registry: registry, retention: retention, journal: journal)
    nodes = NodeRegistry()
    keeper = ResultKeeper(loop: loop, log: log, writer: journal.writer, uptime: uptime)
    secrets = SecretStore(vault)
    keyNames = KeyNames(registry)
    fencing = Fencing(
      registry: registry, nodes: nodes, client: client, requestBuilder: requestBuilder, loop: loop, log: log)
    leases = LeaseBroker(
      on: loop, client: client, requestBuilder: requestBuilder, log: log, sender: { [weak fencing] in fencing?.sender },
      expectedNodes: { [weak nodes] in nodes?.expectedNodes() },
      onRejected: { [weak fencing] in fencing?.feed(.refused(by: $0, $1)) })
    controller = BatchController(registry: registry, writer: journal.writer, leases: leases, loop: loop, log: log)
    transport = ShardTransport(
      registry: registry, journal: journal, keeper: keeper, secrets: secrets, nodes: nodes, fencing: fencing,
      leases: leases, controller: controller, requestBuilder: requestBuilder, loop: loop, log: log, client: shardClient,
      control: client)
    dispatcher = Dispatcher(
      registry: registry, retention: retention, journal: journal, keeper: keeper, secrets: secrets, nodes: nodes,
      fencing: fencing, leases: leases, controller: controller, transport: transport, loop: loop, log: log)
    journalEffects = JournalEffects(
      dispatcher: dispatcher, registry: registry, writer: journal.writer, keeper: keeper, loop: loop)
    pools = PoolRegistry(
      dispatcher: dispatcher, registry: registry, retention: retention, journal: journal, fencing: fencing,
      keys: keys.additions, loop: loop, log: log)
    creator = BatchCreator(registry: registry, journal: journal, secrets: secrets, loop: loop, log: log)
    let deadLetters = DeadLetterStore(registry, journal, retention, uptime, log: log, on: loop)
    let copier = DeadLetterCopier(
      deadLetters, dispatcher: dispatcher, registry: registry, retries: retries, journal: journal, keep: keep,
      uptime: uptime, fencing: fencing, loop: loop, log: log)
    queues = QueueRegistry(
      factory: SegmentFactory(
        creator: creator, dispatcher: dispatcher, controller: controller, secrets: secrets, journal: journal),
      deadLetters: deadLetters, copier: copier, keys: keys.additions, dispatcher: dispatcher, registry: registry,
      retention: retention,
      journal: journal, uptime: uptime, controller: controller, keeper: keeper, loop: loop, log: log)
    renderer = BatchRenderer(
      dispatcher: dispatcher, registry: registry, retention: retention, retries: retries, queues: queues,
      journal: journal, nodes: nodes, fencing: fencing, leases: leases, keyNames: keyNames, loop: loop)
    callbacks = Callbacks(
      rules: rules, targets: targets, renderer: renderer, fencing: fencing, journal: journal, loop: loop, log: log)
    schedules = ScheduleRegistry(
      registry: registry, creator: creator, secrets: secrets, fencing: fencing, loop: loop, log: log)
    starter = RunStarter(
      schedules: schedules, keys: keys, runs: runs, batchQuota: batchQuota, journal: journal, creator: creator,
      dispatcher: dispatcher, secrets: secrets, fencing: fencing, loop: loop, log: log)
    connectEvents()
  }

  /// Installs the callbacks through which the parts notify each other.
  private func connectEvents() {
    // Retention precedes the queues, which may release a segment as soon as they learn of its end. Callbacks come last,
    // because their documents include what the others know.
    registry.observers = [retries, runs, keys, retention, queues, callbacks]
    keeper.onEnded = { [secrets, registry] in
      secrets.erase($0.id)
      registry.batchDidEnd($0)
    }
    retention.adviceOnQueues = { [weak queues, weak retention] in
      guard let queues, let retention else { return [] }
      return QueueAdvice.onStorage(of: queues.all, retention.limit)
    }
    starter.tokens = { [weak self] in self?.server?.security.authenticator?.tokens }
    controller.onStopped = { [weak queues] in queues?.batchStopped($0) }
    journal.onLostResults = { [weak registry, log] id, count in
      registry?[id]?.recordLostResults(count)
      log.error(
        "results_damaged",
        ["batch": id.text, "results_lost": "\(count)", "effect": "each is shown as unknown, with the cause"])
    }
    journal.onLostTasks = { [weak registry, log] id, count, first in
      registry?[id]?.recordLostTasks(count, first: first)
      log.error(
        "tasks_damaged",
        ["batch": id.text, "tasks_lost": "\(count)", "first": "\(first)", "effect": "they cannot be run again"])
    }
    journal.engine.onFailureChanged = { [weak self, dispatcher, api] in
      // The limit must follow at once when a full disk is freed, or it would refuse the first requests.
      self?.diskWatch?.measure()
      dispatcher.journalChanged()
      api.journalChanged()
    }
  }

  /// Binds the API's port. Until `serve` is called, only `/healthz` is served.
  ///
  /// - Parameters:
  ///   - names: the host names by which clients address this coordinator.
  ///   - credentials: the TLS and authentication settings. If nil, every client is accepted.
  /// - Throws: if the address cannot be bound.
  func listen(
    _ address: SocketAddress, names: [String] = [], securedBy credentials: MemberCredentials? = nil
  ) throws(LoopError) -> SocketAddress {
    let server = try HTTPServer(loop: loop, address: address, hostNames: names, limits: serverLimits, handler: api)
    self.server = server
    // Prioritize the server's connections, except in an embedded coordinator, which has one node and shares its event
    // loop with the job.
    if !isEmbedded { server.makeUrgent() }
    credentials?.secure(server)
    dispatcher.authenticatesClients = credentials?.requiresAuthentication ?? false
    return server.localAddress
  }

  /// Binds the API's port without TLS, and accepts only clients that present one of these tokens.
  func listen(_ address: SocketAddress, tokens: TokenList) throws(LoopError) -> SocketAddress {
    let bound = try listen(address)
    server?.security = ServerSecurity(authenticator: RequestAuthenticator(tokens: tokens, log: log))
    dispatcher.authenticatesClients = true
    return bound
  }

  var connectionCount: Int { server?.connectionCount ?? 0 }
  /// The number of response bytes that are buffered until clients read them.
  var queuedBytes: Int { server?.queuedBytes ?? 0 }
  var isDraining: Bool { api.isDraining }
  var dashboardFeed: DashboardFeed { api.endpoints.dashboard }
  var problems: ProblemWatch { api.endpoints.problems }

  /// Starts serving the API and dispatching tasks. Call this after `restore`.
  ///
  /// - Parameters:
  ///   - environment: the handlers of the cluster-related routes.
  ///   - term: the record of this process's ownership of the journal, used for fencing.
  ///   - raiseEpoch: durably stores an updated term.
  func serve(_ environment: CoordinatorAPI.Environment, term: JournalTerm, raiseEpoch: @escaping RaiseEpoch) {
    fencing.onChanged = { [weak self] in self?.standingChanged() }
    // This journal may turn out to be a stale copy, such as a restored backup. Another coordinator may then already
    // have sent the webhooks of its batches, used the items of its pools, or retried its failed tasks.
    // Record which objects that could affect. IDs are ordered by time, so the newest ID of each kind covers the older
    // ones.
    fencing.inheritedData = DataDoubt(
      lastBatch: callbacks.newestBatch, lastPool: pools.all.filter { pools.hasUnusedItems($0) }.map(\.id).max(),
      lastSegment: queues.lastSegmentWithDeadLetters,
      lastRetrySource: (registry.all.map(\.id) + registry.evictedIDs).max())
    dispatcher.begin(term, raiseEpoch: raiseEpoch)
    queues.start()
    schedules.restore()
    starter.check()
    api.serve(environment)
    scheduleRetention()
    // An embedded coordinator's journal is the state of a job, which needs even the batches that it has read.
    if !isEmbedded { diskWatch = DiskWatch(journal.engine, on: loop) { [weak self] in self?.diskMeasured(free: $0) } }
  }

  private func diskMeasured(free bytes: Int) {
    let before = retention.limit
    retention.resize(freeBytes: bytes)
    if retention.limit != before { queues.storageLimitChanged() }
    if retention.limit.isDisk { _ = retention.freeSpace() }
  }

  /// Called when the fencing state changes.
  private func standingChanged() {
    callbacks.mayCall = fencing.sendsWebhooks
    guard fencing.isFenced else { return }
    for batch in Array(registry.all) { batch.notifyFollowers() }
    // Deposed means that another coordinator has certainly taken over.
    guard fencing.standing.isDeposed else { return }
    pools.drain()
    dispatcher.depose()
    onDeposed()
  }

  /// Schedules the next deletion of expired batches, queue segments and pools.
  ///
  /// - Parameter hasMore: whether the last run left some to delete, in which case the next run follows sooner.
  private func scheduleRetention(hasMore: Bool = false) {
    let delay = hasMore ? CoordinatorLimits.retentionStep : retention.policy.interval
    retentionTimer = loop.schedule(after: delay) { [weak self] in
      guard let self else { return }
      let hasMoreSegments = !fencing.isFenced && queues.sweep()
      let hasMore = retention.deleteExpired() || hasMoreSegments
      // Even an idle coordinator must delete a batch that exceeds the size limit once the batch is no longer protected.
      _ = retention.freeSpace()
      pools.dropOld(at: uptime.now)
      journal.engine.save(uptime: uptime.now)
      scheduleRetention(hasMore: hasMore)
    }
  }

  // MARK: Shutdown

  /// Stops accepting batches. Returns once the running batches have ended, clients have finished the result reads that
  /// they started, and no webhook request is in flight. Also returns if the calling task is cancelled.
  func drain() async {
    await withTaskCancellationHandler {
      await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
        loop.execute { [self] in
          api.drain()
          dispatcher.drain()
          waitForBatches { continuation.resume() }
        }
      }
    } onCancel: {
      loop.execute { [self] in isDrainCancelled = true }
    }
  }

  private var isDrainCancelled = false

  /// Polls until the conditions of `drain` are met or the drain is cancelled, and then calls `done`.
  private func waitForBatches(_ done: @escaping () -> Void) {
    let isBusy = dispatcher.busyBatches > 0 || keeper.openStreamCount > 0 || callbacks.callsInFlight > 0
    guard isBusy, !isDrainCancelled else { return done() }
    // The dispatcher's `drain` notifies the clients that stream results. It is repeated because the last node may have
    // left since the drain began, and those clients must not delay the shutdown.
    if keeper.openStreamCount > 0, dispatcher.busyBatches == 0 { dispatcher.drain() }
    drainTimer = loop.schedule(after: .milliseconds(20)) { [weak self] in self?.waitForBatches(done) }
  }

  /// Waits up to `wait` for buffered responses to be sent, and for received results to be written to the journal.
  private func finishWriting(within wait: Duration) async {
    let deadline = loop.now + wait
    while server?.hasUnsentResponses == true || keeper.isWriting, loop.now < deadline {
      do { try await loop.sleep(for: .milliseconds(10)) } catch { return }
    }
  }

  /// Aborts all requests in flight and closes everything. The nodes cancel their tasks unless another coordinator
  /// process takes them over soon.
  ///
  /// - Parameter wait: how long to wait for responses and results that are still being written.
  func close(within wait: Duration = CoordinatorLimits.closeWait) async {
    await dispatcher.finishSending(within: wait)
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        if dispatcher.runningBatches > 0 {
          let effect = journal.engine.isDurable ? "they resume at the next start" : "they are lost"
          log.warning("batches_cut_off", ["batches": "\(dispatcher.runningBatches)", "effect": effect])
        }
        if let retentionTimer {
          retentionTimer.cancel()
          // Save the cumulative running time. The timer is nil after a failed startup, which may not have read the
          // stored value and so must not overwrite it.
          journal.engine.save(uptime: uptime.now)
        }
        diskWatch?.close()
        starter.close()
        pools.close()
        dashboardFeed.close()
        dispatcher.close()
        callbacks.close()
        server?.stopAccepting()
        // Close the queues after `stopAccepting`, so that their final responses carry `Connection: close`.
        queues.close()
        continuation.resume()
      }
    }
    await loop.yield()
    await finishWriting(within: wait)
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        server?.close()
        client.close()
        shardClient.close()
        journal.engine.close { [self] in
          breakCycles()
          continuation.resume()
        }
      }
    }
  }

  /// Breaks reference cycles. A coordinator that returns to standby keeps running, and must not retain the memory and
  /// threads of its former service.
  private func breakCycles() {
    journal.engine.onFailureChanged = {}
    journal.writer.dropRequests()
    api.close()
    registry.observers = []
    pools.detachBatches()
    for batch in registry.all { batch.detach() }
  }
}
