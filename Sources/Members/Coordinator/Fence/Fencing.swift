import Batch
import Clockwork
import Gossip
import HTTP
import Loop
import Messages
import Net

/// Acts on the decisions of `Fencing`.
protocol FencingDelegate: AnyObject {
  /// Receives the latest report of a node that has just been admitted.
  func nodeSeen(_ report: NodeReport, at authority: Authority)
  func feed(_ input: DispatchMachine.Input)
  /// - Parameter then: called once the pause and the change are durable.
  func pause(_ batch: BatchRecord, _ change: BatchChange, _ then: @escaping () -> Void)
}

/// Ensures that only one coordinator process uses the nodes (fencing). This class performs the effects of the `Fence`
/// state machine.
///
/// Two processes can have copies of the same data, for example after a backup is restored or after a failover. If both
/// used the nodes, tasks would run twice. So this process first claims each node, which makes the node reject earlier
/// processes. It then admits the node, which lets the dispatcher use it.
///
/// Data inherited from an earlier process is "in doubt" if another process may already have acted on it: run a batch,
/// sent a webhook, or used the items of a pool (a stored collection of task inputs). Batches in doubt are paused until
/// an operator decides how to continue.
///
/// Guarded by: the loop's thread.
final class Fencing: @unchecked Sendable {
  /// Called when `standing`, `sendsWebhooks` or `dataDoubt` has changed.
  var onChanged: () -> Void = {}
  weak var delegate: (any FencingDelegate)?
  private let registry: BatchRegistry
  private let nodes: NodeRegistry
  private let client: HTTPClient
  private let requestBuilder: MemberRequestBuilder
  private let loop: EventLoop
  private let log: Log
  /// Durably stores a changed term (the identity of this run of the coordinator, with an increasing epoch number). Nil
  /// before `begin` and after `close`.
  private var raiseEpoch: RaiseEpoch?
  /// Nil before `begin`.
  private var machine: Fence?
  /// The length of the results log of each batch that an earlier process left unfinished. Nodes remember the lengths
  /// that they were sent, so a shorter log here reveals that this copy of the data is stale.
  private var inheritedResultBytes: [UUIDv7: Int] = [:]
  /// The queues that the unfinished batches belong to. A queue is a series of batches, and if one is in doubt, the
  /// later ones are too.
  private var inheritedQueues: Set<UUIDv7> = []
  /// The schedules that an earlier process left, by name. If one is in doubt, so are its later runs.
  private var inheritedSchedules: Set<String> = []
  /// Why the inherited batches were put in doubt. That happens at most once.
  private var doubtCause: BatchDoubt.Cause?
  /// The webhooks and pools that an earlier process left. Set this before `begin`.
  var inheritedData = DataDoubt()
  /// Whether this coordinator was elected from a group that shares a PostgreSQL journal.
  private var isElected = false
  /// Whether dispatch is suspended until all nodes are claimed.
  private var holdsTasks = false
  /// The latest report of each node that is not admitted.
  private var unadmitted: [String: (report: NodeReport, authority: Authority)] = [:]
  /// The admitted nodes, each with its process ID if known. A changed ID reveals that the node has restarted.
  private var admitted: [String: UInt64?] = [:]
  private var inputs = FIFO<Fence.Input>()
  private var isFeeding = false
  private var timer: LoopTimer?
  /// The values at the latest log message, so that only changes are logged.
  private var loggedStanding = Fence.Standing.checking
  private var loggedDoubt = DataDoubt()
  /// The cause of the latest failure to store the term, so that a repeated failure is logged only once.
  private var storeFailure: String?

  init(
    registry: BatchRegistry, nodes: NodeRegistry, client: HTTPClient, requestBuilder: MemberRequestBuilder,
    loop: EventLoop, log: Log
  ) {
    self.registry = registry
    self.nodes = nodes
    self.client = client
    self.requestBuilder = requestBuilder
    self.loop = loop
    self.log = log
  }

  /// Whether this process may use the nodes, and if not, why.
  var standing: Fence.Standing { machine?.standing ?? .checking }
  /// Whether another coordinator is in charge of the batches.
  var isFenced: Bool { standing.isFenced }
  var sendsWebhooks: Bool { machine?.sendsWebhooks ?? false }
  /// The webhooks and pools that are in doubt.
  var dataDoubt: DataDoubt { machine?.dataDoubt ?? DataDoubt() }
  /// A user-facing explanation of `standing`, if there is anything to explain.
  var standingDetail: String? { standing.detail(isElected: isElected) }
  /// The error response to writes while `isFenced`.
  var refusal: Problem? { standing.refusal(isElected: isElected) }
  /// Why no tasks are sent, if fencing is the cause.
  var waitDetail: String? {
    standingDetail
      ?? (holdsTasks ? "the coordinator has restarted, and sends tasks once it has claimed all nodes" : nil)
  }
  /// This process's identity in requests to nodes. It is an empty placeholder before `begin`.
  var sender: ShardSender { machine?.sender ?? ShardSender() }

  /// Registers a batch that an earlier process left unfinished. Call this before `begin`.
  func inherit(_ batch: BatchManifest, resultBytes: Int) {
    inheritedResultBytes[batch.id] = resultBytes
    switch batch.kind {
    case .ordinary: break
    case .segment(let membership): inheritedQueues.insert(membership.queue)
    case .definition: if let name = batch.name { inheritedSchedules.insert(name) }
    }
  }

  /// Creates the machine, and passes it the nodes that have been reported so far.
  func begin(_ term: JournalTerm, raiseEpoch: @escaping RaiseEpoch) {
    machine = Fence(term: term, durableBytes: inheritedResultBytes, inherited: inheritedData, at: loop.now)
    self.raiseEpoch = raiseEpoch
    isElected = term.isElected
    feed(.wake)
    logDoubt()
    for node in unadmitted.values { feed(Self.seen(node.report)) }
  }

  func close() {
    raiseEpoch = nil
    onChanged = {}
    timer?.cancel()
  }

  // MARK: Nodes

  /// Returns whether the node is admitted. If it is not, the delegate receives its latest report upon admission.
  func admits(_ report: NodeReport, at authority: Authority) -> Bool {
    if let process = admitted[report.name] {
      guard process != report.process else { return true }
      admitted.updateValue(report.process, forKey: report.name)
      feed(.nodeRestarted(report.name, process: report.process))
      return true
    }
    let before = unadmitted.updateValue((report, authority), forKey: report.name)
    // Notify the machine only of a new node, or of a node whose process has changed.
    if before == nil || before?.report.process != report.process { feed(Self.seen(report)) }
    return false
  }

  func isAdmitted(_ node: String) -> Bool { admitted[node] != nil }

  func forget(_ node: String) {
    unadmitted[node] = nil
    admitted.removeValue(forKey: node)
    feed(.nodeGone(node))
  }

  private static func seen(_ report: NodeReport) -> Fence.Input { .nodeSeen(report.name, process: report.process) }

  // MARK: The machine

  /// Passes an input to the machine, unless this object has not begun or is closed. An input that an effect causes is
  /// queued, and is handled after the current input's effects.
  func feed(_ input: Fence.Input) {
    guard raiseEpoch != nil else { return }
    inputs.append(input)
    guard !isFeeding else { return }
    isFeeding = true
    defer { isFeeding = false }
    while let input = inputs.popFirst() {
      var effects: [Fence.Effect] = []
      if machine?.watchesNodes == true { machine?.expectedNodes = nodes.expectedNodes() }
      machine?.handle(input, at: loop.now, into: &effects)
      for effect in effects { perform(effect) }
    }
  }

  private func perform(_ effect: Fence.Effect) {
    switch effect {
    case .inspect(let node, let request, let probes):
      send({ $0.inspect(sender.name, probes: probes) }, to: node) { status, body in
        .inspected(node, request: request, status == 200 ? ClaimRecord(body) : nil)
      }
    case .claim(let node, let request, let claim):
      send({ $0.claim(claim) }, to: node) { status, _ in .claimed(node, request: request, isGranted: status == 204) }
    case .admit(let name):
      guard let node = unadmitted.removeValue(forKey: name) else { return }
      admitted.updateValue(node.report.process, forKey: name)
      delegate?.nodeSeen(node.report, at: node.authority)
    case .holdTasks: hold(true)
    case .releaseTasks(let unclaimed):
      if let first = unclaimed.first {
        let effect = "tasks are sent anyway; a coordinator on a copy of the data could still use these nodes"
        log.warning("nodes_unclaimed", ["nodes": "\(unclaimed.count)", "first": first, "effect": effect])
      }
      hold(false)
    case .skip(let node):
      let cause = "it follows a coordinator with a copy of this data"
      log.warning("node_skipped", ["node": node, "cause": cause, "way_out": "restart the node"])
    case .doubt(let cause): pauseInherited(cause)
    case .store(let term): raiseEpoch?(term) { [weak self] in self?.handleTermStored(failure: $0) }
    case .changed: handleChange()
    case .wake(let due):
      timer?.cancel()
      timer = loop.schedule(at: due) { [weak self] in self?.feed(.wake) }
    }
  }

  /// Suspends or resumes dispatch.
  private func hold(_ holdsTasks: Bool) {
    self.holdsTasks = holdsTasks
    delegate?.feed(.held(holdsTasks))
  }

  /// Sends a request to a node that is not admitted yet.
  ///
  /// - Parameter input: converts the response into a machine input. The status is 0 if no complete response arrived.
  private func send(
    _ request: (ShardRequest) -> HTTPClientRequest, to node: String,
    _ input: @escaping (_ status: Int, _ body: [UInt8]) -> Fence.Input
  ) {
    guard let authority = unadmitted[node]?.authority else { return }
    var status = 0
    var body = [UInt8]()
    _ = client.start(
      request(ShardRequest(node: node, authority: authority, requestBuilder: requestBuilder)),
      onHead: { status = $0.status }, onBody: { body += $0 },
      onEnd: { [weak self] result in
        if case .failure = result { status = 0 }
        self?.feed(input(status, body))
      })
  }

  /// Pauses the unfinished batches that another process may have run, and notifies the machine once that is durable.
  private func pauseInherited(_ cause: BatchDoubt.Cause) {
    doubtCause = cause
    let batches = registry.all.filter(isCoveredByDoubt).sorted { $0.id < $1.id }
    guard !batches.isEmpty else { return feed(.doubtRecorded) }
    // A schedule in doubt is logged as a problem.
    if case let count = batches.count(where: { !$0.manifest.kind.isDefinition }), count > 0 {
      let choices = BatchDoubt.choices(cause)
      log.warning("batches_in_doubt", ["batches": "\(count)", "cause": cause.text, "way_out": choices])
    }
    var pendingBatches = batches.count
    for batch in batches {
      pause(batch, inDoubt: cause) { [weak self] in
        pendingBatches -= 1
        if pendingBatches == 0 { self?.feed(.doubtRecorded) }
      }
    }
  }

  private func isCoveredByDoubt(_ batch: BatchRecord) -> Bool {
    let manifest = batch.manifest
    let isInherited =
      inheritedResultBytes[batch.id] != nil
      || manifest.kind.membership.map { inheritedQueues.contains($0.queue) } == true
      || manifest.scheduleName.map(inheritedSchedules.contains) == true
    // Even a batch submitted after this process started may have taken pool items that the other coordinator has used.
    let pools = manifest.poolJoin?.sources ?? []
    return batch.outcome == nil && (isInherited || pools.contains { dataDoubt.covers(pool: $0.pool) })
  }

  /// A doubt cannot find a batch that is still being committed. Call this before the commit, and the returned function
  /// after it. That function pauses the batch if such a doubt covers it, and then calls its second argument.
  func watchCommit() -> (BatchRecord, @escaping () -> Void) -> Void {
    { [self, earlier = doubtCause] batch, then in
      guard earlier == nil, let doubtCause, isCoveredByDoubt(batch) else { return then() }
      pause(batch, inDoubt: doubtCause, then)
    }
  }

  /// - Parameter then: called once the pause is durable.
  private func pause(_ batch: BatchRecord, inDoubt cause: BatchDoubt.Cause, _ then: @escaping () -> Void) {
    var change = BatchChange()
    // A batch grows without a client if it draws on pools, or if its results add tasks. The latter is assumed if it
    // is not open for client additions, or if its results have already added tasks.
    let growsByItself = batch.manifest.poolJoin != nil || !batch.isOpen || batch.growth.added > 0
    let doubt = BatchDoubt(cause, tasks: batch.total, growsAutomatically: growsByItself)
    // A doubt covers the tasks with an index below `bound`. Record the new doubt if the batch has none, if the
    // operator has already decided on the earlier one, or if the new one covers more tasks.
    if batch.change.doubt.map({ $0.decision != .pending || $0.bound < doubt.bound }) ?? true { change.doubt = doubt }
    delegate?.pause(batch, change, then)
  }

  private func handleTermStored(failure: String?) {
    if let failure, failure != storeFailure {
      log.error("term_not_stored", ["cause": failure, "effect": "no node is claimed until it is"])
    }
    storeFailure = failure
    feed(.stored(isDurable: failure == nil))
  }

  /// Handles a change of `standing`, `sendsWebhooks` or `dataDoubt`. A superseded (deposed) process loses all its
  /// nodes.
  private func handleChange() {
    if standing.isDeposed { admitted = [:] }
    let before = exchange(&loggedStanding, with: standing)
    if before != standing, let event = standing.logEvent, let detail = standingDetail {
      log.error(event, ["epoch": "\(sender.epoch)", "detail": detail])
    }
    logDoubt()
    onChanged()
  }

  /// Logs a warning when webhooks or pools come into doubt. `lastBatch` and `lastPool` are nil while none are.
  private func logDoubt() {
    let before = exchange(&loggedDoubt, with: dataDoubt)
    let doubt = dataDoubt
    if before.lastBatch == nil, doubt.lastBatch != nil {
      log.warning("webhooks_in_doubt", ["effect": "they are held", "way_out": DataDoubt.webhookChoices])
    }
    if before.lastPool == nil, doubt.lastPool != nil {
      let effect = "no new batch takes from them"
      log.warning("pools_in_doubt", ["effect": effect, "way_out": DataDoubt.poolChoices])
    }
  }
}
