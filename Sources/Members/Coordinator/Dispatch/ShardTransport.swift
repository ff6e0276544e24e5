import Batch
import Clockwork
import Gate
import Gossip
import HTTP
import JSON
import Loop
import Messages
import Net

/// Performs the shard-related effects of the `DispatchMachine` (the state machine that schedules tasks): reads a
/// shard's tasks from the journal, sends them to a node over HTTP, and reports the responses to the `Dispatcher`.
///
/// An exchange is one request for a shard, with its streamed response. A `wireID` is the ID by which the node knows a
/// shard. An epoch is a generation number by which nodes reject superseded coordinator processes (fencing).
///
/// Guarded by: the loop's thread.
final class ShardTransport: @unchecked Sendable {
  /// Receives the inputs for the machine.
  weak var dispatcher: Dispatcher?
  /// The time from choosing a shard's node until that node has responded.
  private(set) var dispatchTimes = DurationHistogram()

  private let registry: BatchRegistry
  private let journal: Journal
  private let keeper: ResultKeeper
  private let secrets: SecretStore
  private let nodes: NodeRegistry
  private let fencing: Fencing
  /// Distributes shares of rate and concurrency limits to the nodes that enforce them.
  private let leases: LeaseBroker
  private let controller: BatchController
  private let requestBuilder: MemberRequestBuilder
  private let loop: EventLoop
  private let log: Log
  /// The client for shard requests, which may occupy all of its connections to a node.
  private let client: HTTPClient
  /// The client for short control requests, which must not wait for a connection behind shard requests.
  private let control: HTTPClient
  /// Queues and sends acknowledgements, which notify a node that all results of a shard are durable.
  private let acknowledgements: Acknowledgements
  /// Provides nodes with the uploaded code that their tasks need.
  private let distributor: CodeDistributor
  private lazy var receipts = makeReceipts()
  /// Limits the result bytes that all exchanges together read in one iteration of the event loop.
  private let readingBudget: TurnBudget
  private let resultReader = try? BackgroundThread("result-lines")
  private var random = SystemRandomNumberGenerator()
  /// The shard requests in progress.
  private var exchanges: [ShardID: ShardExchange] = [:]
  /// The request bodies of shards that are not sent yet, because the journal must first record the intent to send them.
  private var bodies: [ShardID: ShardBody] = [:]

  private var writer: JournalWriter { journal.writer }
  private var sender: ShardSender { fencing.sender }

  init(
    registry: BatchRegistry, journal: Journal, keeper: ResultKeeper, secrets: SecretStore, nodes: NodeRegistry,
    fencing: Fencing, leases: LeaseBroker, controller: BatchController, requestBuilder: MemberRequestBuilder,
    loop: EventLoop, log: Log, client: HTTPClient, control: HTTPClient
  ) {
    self.registry = registry
    self.journal = journal
    self.keeper = keeper
    self.secrets = secrets
    self.nodes = nodes
    self.fencing = fencing
    self.leases = leases
    self.controller = controller
    self.requestBuilder = requestBuilder
    self.loop = loop
    self.log = log
    self.client = client
    self.control = control
    readingBudget = TurnBudget(of: CoordinatorLimits.resultBytesPerTurn, on: loop)
    acknowledgements = Acknowledgements(client: control, requestBuilder: requestBuilder)
    distributor = CodeDistributor(client: client, on: loop, log: log)
  }

  /// Whether any shard has been read from the journal and has not ended.
  var hasShards: Bool { !exchanges.isEmpty || !bodies.isEmpty }

  /// Call this whenever a node is added or reports its load, because the coordinator's epoch may have changed.
  func updateSender() { acknowledgements.sender = sender }

  func forget(node: String) {
    acknowledgements.forget(node)
    receipts.forget(node)
  }

  /// Aborts every exchange. The nodes keep running their shards for a while, so that a successor can resume them.
  func close() {
    acknowledgements.close()
    for exchange in exchanges.values { exchange.drop() }
    exchanges = [:]
  }

  private func feed(_ input: DispatchMachine.Input) { dispatcher?.feed(input) }

  // MARK: Reading a shard's tasks

  /// Reads the shard's tasks from the journal and builds its request body. If the tasks run uploaded code, that code is
  /// provided to the node before the machine is notified.
  func read(_ shard: Shard) {
    guard let batch = registry[shard.batch] else { return }
    let entries = shard.entries
    let code = writer.machine.code(of: batch.id)
    let chosenAt = loop.now
    let make: @Sendable (JournalTasks) -> ShardBody = { ShardBody(entries, $0, code: code, chosenAt: chosenAt) }
    keeper.ids.readTasks(entries.map { Int($0.index) }, of: batch, make: make) { [weak self] read in
      guard let self else { return }
      guard let body = try? read.get(), !body.code.isEmpty, let authority = nodes.authorities[shard.node] else {
        return finishReading(try? read.get(), of: shard)
      }
      distributor.provide(Array(body.code.values)[...], to: makeRequests(shard.node, at: authority)) { [weak self] in
        self?.finishReading(body, of: shard)
      }
    }
  }

  /// Reports the outcome of reading a shard's tasks to the machine. Tasks with a corrupt record are reported as lost,
  /// because reading them again would not help.
  ///
  /// - Parameter body: nil if the journal is temporarily unreadable.
  private func finishReading(_ body: ShardBody?, of shard: Shard) {
    guard dispatcher?.query({ $0.awaitsTasks(of: shard.id) }) == true else { return }
    if let lost = body?.corruptIndexes, !lost.isEmpty {
      registry[shard.batch]?.recordLostTasks(lost.count, first: lost[0])
      log.warning("tasks_lost", ["batch": shard.batch.text, "count": "\(lost.count)", "first": "\(lost[0])"])
    }
    if let body, body.count > 0 { bodies[shard.id] = body }
    let wireID = UUIDv7(at: WallClock.now, using: &random)
    var readResult = ShardReadResult(wireID: wireID, lost: body?.corruptIndexes ?? [], count: body?.count ?? 0)
    readResult.withoutCode = body?.withoutCode ?? []
    feed(.read(shard.id, readResult))
  }

  /// Reports the longest timeout of the shard's non-repeatable tasks to the machine, if all of them are known.
  func readTimeout(of shard: Shard) {
    let indexes = shard.unrepeatable.map(Int.init)
    let longest: @Sendable (JournalTasks) -> Duration? = { tasks in
      let timeouts = indexes.compactMap { tasks[$0].flatMap { KnownTimeout.of(JSONValue(trusted: $0.bytes)) } }
      return timeouts.count == indexes.count ? timeouts.max() : nil
    }
    registry[shard.batch]?.journal.readTasks(indexes, make: longest) { [weak self] read in
      if case .success(let timeout?) = read { self?.feed(.timeoutRead(shard.id, timeout)) }
    }
  }

  /// Records in the journal that these non-repeatable tasks are about to be sent, so that they never run twice.
  func recordIntent(_ shard: Shard, _ wireID: UUIDv7, _ indexes: [UInt32]) {
    writer.feed(.recordIntent(shard, wireID: wireID, indexes))
  }

  /// Records in the journal that these tasks did not start after all, so that they may be sent again.
  func retractIntent(_ indexes: [UInt32], of batch: UUIDv7) {
    writer.feed(.record(batch, .returned(indexes: indexes), commits: true))
  }

  /// Removes tasks from a shard that is not sent yet.
  func omitTasks(_ indexes: [UInt32], of id: ShardID) { bodies[id]?.drop(Set(indexes.map(Int.init))) }

  // MARK: Exchanges

  func abort(_ id: ShardID) {
    bodies[id] = nil
    exchanges.removeValue(forKey: id)?.drop()
  }

  private func makeRequests(_ node: String, at authority: Authority) -> ShardRequest {
    ShardRequest(node: node, authority: authority, requestBuilder: requestBuilder, process: nodes.ownProcess)
  }

  /// Sends a shard whose body `read` has built. The node hands back any task that it has not started within
  /// `beginWithin`.
  func post(_ shard: Shard, _ wireID: UUIDv7, beginWithin: Duration?) {
    guard let dispatcher else { return }
    guard let authority = nodes.authorities[shard.node], let body = bodies.removeValue(forKey: shard.id) else {
      return feed(.shardEvent(shard.id, .ended(.unsent(reason: "its node is gone", isRefused: false))))
    }
    let acknowledged = acknowledgements.takeIDs(for: shard.node)
    // An override is a change that an operator has made to the running batch's limits.
    let override = controller.override(of: shard.batch)
    let hasStorePeer = dispatcher.query { $0.scheduler.hasStorePeer(for: shard) }
    let context = writer.machine.context(of: shard.batch)
    let secrets = body.usesSecrets || context?.usesSecrets == true ? (secrets[shard.batch] ?? Secrets()).line : []
    // These lines precede the tasks in the body. The context is a value that a result has set for all later tasks of
    // the batch, such as robots.txt rules.
    let preamble = (override?.line ?? []) + secrets + (context?.line ?? [])
    let request = makeRequests(shard.node, at: authority).post(
      preamble.isEmpty ? body.bytes : preamble + body.bytes, id: wireID, batch: shard.batch, acknowledged: acknowledged,
      trace: registry[shard.batch]?.manifest.trace,
      beginWithin: beginWithin, durableBytes: durableBytes(of: shard.batch), history: shard.history,
      hasStorePeer: hasStorePeer, from: sender)
    begin(request, at: ResultReceipts.Cursor(shard: shard, wireID: wireID), since: body.chosenAt) {
      [weak self] outcome in
      switch outcome {
      // The node did not process the request, so queue its acknowledgements again.
      case .refused, .unsent: self?.acknowledgements.add(acknowledged, of: shard.node, at: authority)
      case .complete, .broken: break
      }
    }
  }

  /// Resumes the result stream of a shard that the node already has, skipping the first `count` results.
  func attach(_ shard: Shard, _ wireID: UUIDv7, after count: Int) {
    guard let authority = nodes.authorities[shard.node] else {
      return feed(.shardEvent(shard.id, .ended(.broken(reason: "its node is gone", isRefused: false))))
    }
    let cursor = ResultReceipts.Cursor(shard: shard, wireID: wireID, lines: count)
    // The previous coordinator process may have exited before it sent the batch's changed limits to the node.
    if let override = controller.override(of: shard.batch) { leases.feed(.override(override, node: shard.node)) }
    begin(makeRequests(shard.node, at: authority).attach(wireID, after: count, from: sender), at: cursor) { _ in }
  }

  /// Starts an exchange for `post` or `attach`, and forwards its events to the machine.
  ///
  /// - Parameters:
  ///   - cursor: the shard and the position in its result stream.
  ///   - chosenAt: when the shard's node was chosen, for `dispatchTimes`. Nil for a resumed shard.
  private func begin(
    _ request: HTTPClientRequest, at cursor: ResultReceipts.Cursor, since chosenAt: Instant? = nil,
    _ onOutcome: @escaping (ShardRequestOutcome) -> Void
  ) {
    let id = cursor.shard.id
    let node = cursor.shard.node
    var cursor = cursor
    let exchange = ShardExchange(on: loop, readingBudget, resultReader) { [weak self] event in
      guard let self else { return }
      if case .accepted = event, let chosenAt { dispatchTimes.record(loop.now - chosenAt) }
      if case .ended(let outcome) = event {
        if let holder = exchanges.removeValue(forKey: id)?.holder { fencing.feed(.refused(by: node, holder)) }
        onOutcome(outcome)
      }
      receipts.record(event, at: &cursor)
      feed(.shardEvent(id, nodes.findings.addingClockWarnings(to: event, from: node)))
    }
    exchanges[id] = exchange
    exchange.start(request, on: client)
  }

  /// The durable length of the batch's results log. Nodes remember it, so that a later coordinator whose log is shorter
  /// can detect that its journal is stale.
  private func durableBytes(of batch: UUIDv7) -> Int {
    let engine = journal.engine
    let log = LogID(batch, .results)
    return engine.end(of: log) - engine.pendingBytes(of: log)
  }

  // MARK: Control requests

  /// Cancels tasks of a shard on its node, and reports the response to the machine under the request number `number`.
  func cancel(_ number: Int, _ shard: Shard, _ wireID: UUIDv7, _ cancellation: ShardCancellation) {
    guard let authority = nodes.authorities[shard.node] else {
      return feed(.cancelCompleted(number, isAccepted: false))
    }
    var status = 0
    _ = control.start(
      makeRequests(shard.node, at: authority).cancel(wireID, cancellation, from: sender),
      onHead: { status = $0.status },
      onBody: { _ in },
      onEnd: { [weak self] _ in self?.feed(.cancelCompleted(number, isAccepted: (200...299).contains(status))) })
  }

  /// Acknowledges the shard to its node once all of the shard's results are durable.
  func acknowledge(_ shard: Shard, _ wireID: UUIDv7) {
    guard let authority = nodes.authorities[shard.node] else { return }
    // Deferred until the results of this event loop iteration have been passed to the journal.
    loop.execute { [weak self] in
      guard let self else { return }
      let enqueue = { [weak self] in
        guard let self, nodes.authorities[shard.node] == authority else { return }
        acknowledgements.add([wireID], of: shard.node, at: authority)
      }
      if let batch = registry[shard.batch] { keeper.whenDurable(batch, enqueue) } else { enqueue() }
    }
  }

  /// Creates the sender of receipts. A receipt notifies a node that some results of a running shard are durable, so
  /// that the node can free large results early.
  private func makeReceipts() -> ResultReceipts {
    ResultReceipts(on: loop) { [registry, keeper] id, then in
      guard let batch = registry[id] else { return then() }
      keeper.whenDurable(batch, then)
      keeper.flush(batch)
    } send: { [weak self] node, lines, batches in
      guard let self, let authority = nodes.authorities[node] else { return }
      let lengths = Dictionary(uniqueKeysWithValues: batches.map { ($0, durableBytes(of: $0)) })
      let request = makeRequests(node, at: authority).confirm(
        ShardReceipt(sender: sender, lines: lines, durableBytes: lengths))
      _ = control.start(request, onHead: { _ in }, onBody: { _ in }, onEnd: { _ in })
    }
  }

  /// Makes the node discard a shard. The request is not retried, because a node eventually discards any shard that is
  /// not resumed.
  func discardShard(_ wireID: UUIDv7, _ node: String) {
    guard let authority = nodes.authorities[node] else { return }
    _ = control.start(
      makeRequests(node, at: authority).forget(wireID, from: sender), onHead: { _ in }, onBody: { _ in },
      onEnd: { _ in })
  }

  // MARK: Listing a node's shards

  /// Asks the node which shards it holds, and reports the response to the machine under the request number `inquiry`.
  func inquire(_ node: String, _ inquiry: Int) {
    guard let authority = nodes.authorities[node] else { return }
    listShards(of: node, at: authority) { [weak self] outcome in
      switch outcome {
      case .success(let shards): self?.handleShardList(shards, heldBy: node, inquiry)
      case .failure(let error): self?.feed(.listingFailed(node, inquiry: inquiry, reason: error.message))
      }
    }
  }

  /// Reports the node's shards to the machine, unless one has a higher epoch. This process has claimed the node, so
  /// only a successor can have sent that shard.
  private func handleShardList(_ shards: [RetainedShard], heldBy node: String, _ inquiry: Int) {
    guard shards.allSatisfy({ $0.epoch <= sender.epoch }) else { return fencing.feed(.successorSeen(on: node)) }
    feed(.shardsListed(by: node, inquiry: inquiry, shards))
  }

  /// Asks a node which of this coordinator's shards it holds. Calls `then` once, within a few seconds.
  func listShards(
    of node: String, at authority: Authority,
    _ then: @escaping (Result<[RetainedShard], RetainedShard.ListError>) -> Void
  ) {
    loop.assertCurrent()
    var status = 0
    var body = [UInt8]()
    _ = control.start(
      makeRequests(node, at: authority).list(of: sender.name), onHead: { status = $0.status }, onBody: { body += $0 },
      onEnd: { result in
        switch result {
        case .failure(let error): then(.failure(RetainedShard.ListError(message: error.message)))
        case .success where status != 200:
          then(.failure(RetainedShard.ListError(message: "it responded with \(status)")))
        case .success: then(Result { () throws(RetainedShard.ListError) in try RetainedShard.list(body) })
        }
      })
  }
}
