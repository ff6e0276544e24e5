import Batch
import Clockwork
import Gossip
import HTTP
import Loop
import Messages
import Net

/// The dispatch machine's shell: tells it what happens and does what it asks for.
///
/// Guarded by: the loop's thread; each entry asserts it.
final class Dispatcher: @unchecked Sendable {
  let loop: EventLoop
  let book: BatchBook
  let log: Log
  /// How nodes are asked.
  let calls: MemberRequestBuilder
  /// For shards: their exchanges may take all of a node's connections.
  let client: HTTPClient
  /// For what is short and must not wait behind them.
  let control: HTTPClient
  let keeper: ResultKeeper
  let secrets: SecretStore
  let acknowledgements: Acknowledgements
  let distributor: CodeDistributor
  /// Otherwise no node gets code to run from here.
  var authenticatesClients = false
  var lostTasks = LostTasks()
  private(set) lazy var receipts = makeReceipts()
  private(set) lazy var leases = LeaseBroker(
    on: loop, client: control, calls: calls, log: log,
    sender: { [weak self] in self?.sender }, expectedNodes: { [weak self] in self?.expectedNodes() },
    onRefused: { [weak self] in self?.fencing.feed(.refused(by: $0, $1)) })
  private(set) lazy var keyNames = KeyNames(book)
  private(set) lazy var fencing = Fencing(self)
  /// Counts the changes to batches, which orders their overrides.
  var changeCount = 0
  /// For what all exchanges bring together.
  let readingBudget: TurnBudget
  let resultReader = try? BackgroundThread("result-lines")
  private(set) var machine: DispatchMachine
  @exclusivity(unchecked) private var inputs: [DispatchMachine.Input] = []
  private var isFeeding = false
  private var timer: LoopTimer?
  var random = SystemRandomNumberGenerator()
  /// Who sends the shards.
  var sender: ShardSender { fencing.sender }
  /// Where the nodes' APIs are, by name.
  private(set) var authorities: [String: Authority] = [:]
  /// Requests for shards that are under way.
  var exchanges: [ShardID: ShardExchange] = [:]
  /// What requests are to carry that wait for an intent to be durable.
  var bodies: [ShardID: ShardBody] = [:]
  /// From the choice of a shard's node until that has answered.
  var dispatchTimes = DurationHistogram()
  /// Nodes that are in the cluster now, as far as it knows; nil while it has heard of none: then nothing could be sent
  /// anyway, and the nodes may hold all of an earlier coordinator's still.
  var expectedNodes: () -> [String]? = { [] }
  var findings = NodeFindings()
  /// By node, why it last took nothing: told once, until it takes something again.
  private var refusals: [String: String] = [:]
  /// Whether there is no room for results: then nothing new is sent.
  private(set) var isFull = false
  private var roomTimer: LoopTimer?
  /// Told after each input that the machine took: the scheduler may have room for more tasks.
  var onFed: () -> Void = {}
  /// What happened to nodes.
  private(set) var marks = Marks()
  /// Streams of results that are being read.
  var readers = 0
  /// The coordinator goes down: who follows a batch that has nothing to do reads on elsewhere, or later.
  private(set) var isDraining = false

  init(
    loop: EventLoop, book: BatchBook, client: HTTPClient, control: HTTPClient,
    calls: MemberRequestBuilder = MemberRequestBuilder(),
    vault: (any SecretVault)? = nil, log: Log
  ) {
    (self.loop, self.book, self.client, self.control, self.log) = (loop, book, client, control, log)
    self.calls = calls
    readingBudget = TurnBudget(of: CoordinatorLimits.resultBytesInTurn, on: loop)
    acknowledgements = Acknowledgements(client: control, calls: calls)
    distributor = CodeDistributor(client: client, on: loop, log: log)
    machine = DispatchMachine(seed: random.next())
    keeper = ResultKeeper(loop: loop, log: log, writer: book.journal.writer) { book.worked.now }
    secrets = SecretStore(vault)
    keeper.onEnded = { [secrets] in
      secrets.erase($0.id)
      book.noteEnded($0)
    }
    writer.onEffect = { [weak self] in self?.perform(journaled: $0) }
    keeper.onStored = { [weak self] in self?.checkRoom() }
  }

  /// The journal got into trouble, or out of it.
  func journalChanged() { checkRoom() }

  /// Call it before `begin`.
  func setGrace(_ grace: Duration) { machine.grace = grace }

  /// Says who sends the shards, once the cluster is joined.
  func begin(_ term: JournalTerm, raiseEpoch: @escaping RaiseEpoch) {
    fencing.begin(term, raiseEpoch: raiseEpoch)
    feed(.joined)
  }

  /// Whether another coordinator is in charge of the batches.
  var isFenced: Bool { fencing.standing.isFenced }

  /// Ends all contact with the nodes, for good.
  func depose() {
    feed(.deposed)
    authorities = [:]
    close()
  }

  // MARK: Nodes

  /// What the scheduler needs to know of a node.
  func report(
    of node: String, _ load: MemberLoad, _ availability: NodeReport.Availability, tags: ReportedTags
  ) -> NodeReport {
    var report = NodeReport(
      name: node, availability: availability, capacity: load.capacity, load: load.running + load.queued,
      coordinators: load.coordinators, taskTypes: load.taskTypes, workerSlots: load.workerSlots)
    if !authenticatesClients { report.taskTypes.removeAll { $0 == ShippedCode.taskType } }
    (report.version, report.connectionsPerHost) = (load.version, load.connectionsPerHost)
    (report.enforcesLimits, report.shardHistory) = (load.version >= MessageVersion.leases, load.shardHistory)
    (report.repeatableTypes, report.tags) = (load.repeatableTypes, tags.all)
    return report
  }

  func nodeSeen(_ report: NodeReport, at authority: Authority) {
    guard fencing.admits(report, at: authority) else { return }
    acknowledgements.sender = sender
    leases.nodeSeen(report.name, at: authority, version: report.version)
    let isNew = authorities.updateValue(authority, forKey: report.name) == nil
    if isNew || query({ $0.awaitsReturn(of: report.name) }) { mark(.nodeJoined, report.name) }
    feed(.node(report))
  }

  func nodeLeft(_ report: NodeReport, at authority: Authority) {
    guard fencing.isAdmitted(report.name) else { return nodeGone(report.name) }
    mark(.nodeLeft, report.name)
    authorities[report.name] = authority
    feed(.nodeLeft(report))
  }

  private func mark(_ kind: Mark.Kind, _ node: String) { marks.add(Mark(at: loop.now, kind: kind, node: node)) }

  /// Gossip has declared it dead. Its address is kept until the machine stops waiting for it.
  func nodeUnreachable(_ name: String) {
    guard fencing.isAdmitted(name) else { return nodeGone(name) }
    mark(.nodeDied, name)
    leases.nodeGone(name)
    feed(.nodeUnreachable(name))
    guard machine.awaitsReturn(of: name) else { return }
    log.warning("node_awaited", ["node": name, "effect": "its non-repeatable tasks wait for it until --grace ends"])
  }

  func nodeGone(_ name: String) {
    if authorities[name] != nil, !machine.awaitsReturn(of: name) { mark(.nodeDied, name) }
    forget(name)
    feed(.nodeGone(name))
  }

  private func forget(_ name: String) {
    (authorities[name], refusals[name]) = (nil, nil)
    acknowledgements.forget(name)
    leases.nodeGone(name)
    receipts.forget(name)
    fencing.forget(name)
  }

  // MARK: What others ask

  /// Batches that have not ended.
  var runningBatches: Int { machine.runningBatches + keeper.ending }

  /// Those of them in which something may happen: an open one may have nothing to do, and without nodes none has.
  var busyBatches: Int {
    guard !isFenced else { return 0 }
    let nodes = expectedNodes()
    // One that has joined and not said yet what it runs may have the type that a batch waits for.
    let knowsAll = nodes?.allSatisfy { authorities[$0] != nil } ?? true
    return runningBatches - machine.scheduler.idleBatches(knowsAll: knowsAll)
      - (nodes == nil ? machine.takeover.count : 0)
  }

  /// Whether all results of a batch can be seen that there will be before a node comes, to this batch or another one.
  func lacksNodes(_ batch: BatchRecord) -> Bool {
    let counts = progress(of: batch).counts
    return counts.running == 0 && counts.waiting > 0 && busyBatches == 0
  }

  /// Tasks of a batch that nobody has got yet; nil while it is not known what nodes hold of it.
  func waitingTasks(of batch: UUIDv7) -> Int? { machine.scheduler.waitingTasks(of: batch) }

  /// Where the tasks of all running batches stand.
  var taskTotals: TaskCounts { machine.scheduler.totals }

  /// Tasks started a second time, over all batches.
  var hedgedTotal: Int { machine.scheduler.hedgedTotal }

  func drain() {
    isDraining = true
    for batch in Array(book.all) { batch.tellFollowers() }
  }

  /// Breaks every exchange off: the nodes go on for a while, for a process that takes their shards up again.
  func close() {
    loop.assertCurrent()
    timer?.cancel()
    roomTimer?.cancel()
    fencing.close()
    acknowledgements.close()
    leases.close()
    for exchange in exchanges.values { exchange.drop() }
    exchanges = [:]
  }

  // MARK: The machine

  /// For what is asked with each poll or shard. A method call on the property copies the whole machine first, which
  /// only `inout` prevents. `body` must not change it.
  func query<Value>(_ body: (inout DispatchMachine) -> Value) -> Value { body(&machine) }

  /// Hands an input to the machine and does what it asks for. An effect may bring the next input: that waits its turn.
  func feed(_ input: DispatchMachine.Input) {
    loop.assertCurrent()
    inputs.append(input)
    guard !isFeeding else { return }
    isFeeding = true
    defer {
      isFeeding = false
      onFed()
    }
    var effects: [DispatchMachine.Effect] = []
    var next = 0
    while next < inputs.count {
      let input = inputs[next]
      // Held here alone, so that a batch's table is taken over instead of copied.
      inputs[next] = .wake
      next += 1
      if machine.takeover.count > 0 { machine.expectedNodes = expectedNodes() }
      machine.handle(input, at: loop.now, into: &effects)
      for effect in effects { perform(effect) }
      effects.removeAll(keepingCapacity: true)
    }
    inputs.removeAll(keepingCapacity: true)
  }

  private func perform(_ effect: DispatchMachine.Effect) {
    switch effect {
    case .ended(let ends):
      lostTasks.add(ends)
      if let batch = ends.first.flatMap({ book[$0.batch] }) { keeper.store(ends, of: batch) }
    case .attemptFailed(let attempt, let shard):
      if let batch = book[attempt.batch] { keeper.note(attempt, toldBy: shard, of: batch) }
    case .stopped(let id, let reason): if let batch = book[id] { recordStop(of: batch, reason) }
    case .nodeLost(let loss): book[loss.batch]?.note(loss)
    case .paused(let pause): book[pause.batch]?.note(pause)
    case .batchEnded(let id, let progress):
      guard let batch = book[id] else { return }
      batch.last = progress
      keeper.end(batch, progress.adding(retried: batch.retriedBefore))
    case .read(let shard): read(shard)
    case .intend(let shard, let wireID, let indexes): intend(shard, wireID, indexes)
    case .takeBack(let batch, let indexes): takeBack(indexes, of: batch)
    case .leaveOut(let id, let indexes): bodies[id]?.drop(Set(indexes.map(Int.init)))
    case .post(let shard, let wireID, let time): post(shard, wireID, beginWithin: time)
    case .attach(let shard, let wireID, let count): attach(shard, wireID, after: count)
    case .breakOff(let id):
      bodies[id] = nil
      exchanges.removeValue(forKey: id)?.drop()
    case .cancel(let number, let shard, let wireID, let wish): cancel(number, shard, wireID, wish)
    case .acknowledge(let shard, let wireID): acknowledge(shard, wireID)
    case .forget(let wireID, let node): tellToForget(wireID, node)
    case .ask(let node, let inquiry): ask(node, inquiry)
    case .nodeForgotten(let name): forget(name)
    case .tell(let story): tell(story)
    case .wake(let moment):
      timer?.cancel()
      timer = loop.schedule(at: moment) { [weak self] in self?.feed(.wake) }
    }
  }

  // MARK: For people

  private func tell(_ story: DispatchMachine.Story) {
    switch story {
    case .detached(let shard, let why):
      log.info("shard_detached", ["node": shard.node, "batch": shard.batch.text, "why": why])
    case .attached(let shard): log.info("shard_attached", ["node": shard.node, "batch": shard.batch.text])
    case .over(let shard, let end, let why): tell(end, why, of: shard)
    case .withheld(let shard):
      book[shard.batch]?.refusal = "the coordinator cannot read the batch's tasks from its journal and is retrying"
    case .notAsked(let node, let why):
      log.warning("node_not_asked", ["node": node, "cause": why, "effect": "it is asked again"])
    case .ejected(let node):
      log.warning("node_ejected", ["node": node.name, "cause": node.cause, "effect": "its tasks run on other nodes"])
    case .impaired(let node): log.warning("node_impaired", ["node": node.name, "problem": node.problem])
    case .restored(let node): log.info("node_restored", ["node": node])
    case .ignored(let why): log.debug("input_ignored", ["why": "\(why)"])
    }
  }

  private func tell(_ end: ShardEnd, _ why: String, of shard: Shard) {
    // Only where it is logged: most shards end well, and telling how costs more than a task.
    var fields: Log.Fields { ["node": shard.node, "batch": shard.batch.text, "how": "\(end)", "why": why] }
    switch end {
    case .finished:
      refusals[shard.node] = nil
      book[shard.batch]?.refusal = nil
    case .refused, .notSent, .withheld:
      book[shard.batch]?.refusal = "node \(shard.node) accepted no tasks: \(why)"
      if refusals.updateValue(why, forKey: shard.node) != why { log.warning("shard_refused", fields) }
    case .broken, .died, .left, .garbled: log.warning("shard_lost", fields)
    case .recalled: break
    }
  }

  // MARK: Room

  /// Why nothing new is sent; nil when that is not so.
  var fullBecause: String? {
    guard isFull else { return nil }
    let engine = book.journal.engine
    if let trouble = engine.trouble { return trouble.text }
    if pendingBytes > JournalLimits.waitingBytes { return "the disk cannot keep up with the results" }
    return "results have reached the storage limit: cancel batches, purge finished ones, or raise --keep"
  }

  /// Of results that are on their way to the disk, those included that the journal has not got yet.
  private var pendingBytes: Int { book.journal.engine.pendingBytes + keeper.waitingBytes }

  /// Sends nothing new while results fill their room, or the journal is in trouble or does not keep up.
  private func checkRoom() {
    let engine = book.journal.engine
    let lags = pendingBytes > JournalLimits.waitingBytes
    let isFull = !book.makeRoom() || engine.trouble != nil || lags
    if isFull != self.isFull {
      self.isFull = isFull
      if isFull, engine.trouble == nil {
        if lags {
          log.info("journal_lags", ["pending_bytes": "\(pendingBytes)", "effect": "dispatch is paused"])
        } else {
          log.warning("no_room", ["bytes": "\(book.journal.byteCount)", "effect": "dispatch is paused"])
        }
      }
      feed(.full(isFull))
    }
    guard isFull, roomTimer?.isPending != true else { return }
    roomTimer = loop.schedule(after: CoordinatorLimits.roomInterval) { [weak self] in self?.checkRoom() }
  }
}
