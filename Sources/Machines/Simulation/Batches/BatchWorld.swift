import Batch
import Clockwork
import Messages

/// The state and event loop of the deterministic batch simulation: coordinators with their disks, the nodes that they
/// share, the clients, the queue of future events, and the invariant checkers.
///
/// A **seat** holds one coordinator and its disk across restarts. A **life** is the number of one process of a
/// coordinator or node. Events carry a life so that they can be dropped if that process has ended.
struct BatchWorld {
  /// A scheduled event. An unlabeled leading `Int` is the number of the batch, pool, request or node that the event
  /// concerns. A `UUIDv7` is the ID of a batch or shard.
  ///
  /// The enum is indirect because the event queue moves each event many times, and a few payloads are large.
  indirect enum Event {
    /// A step of the scenario (the run's script of submissions and faults) is due.
    case step(BatchScenario.Step)
    // Clients.
    case submit(Int)
    /// The response to a submission reaches the client.
    case responded(Int, UUIDv7)
    /// A client adds tasks to a batch that is still open.
    case addTasks(Int)
    /// A client adds items to a pool (a named list of task inputs).
    case addItems(Int)
    case cancel(Int)
    /// The response to a cancellation reaches the client.
    case cancelResponded(Int, life: Int)
    case pause(Int)
    // The coordinator.
    /// The dispatch machine's timer fires.
    case wake(life: Int, at: Instant)
    /// The journal's write and sync completes.
    case committed(life: Int)
    /// The coordinator retries a failed disk write.
    case retryDisk(life: Int)
    /// The timer of `AccusationReview`, which verifies gossip that a node is suspect or dead.
    case review(life: Int)
    /// The coordinator sends a node the gossip that the node is suspect or dead, so that the node can refute it.
    case challenge(Int, life: Int, overStream: Bool)
    /// Delivers a delayed input to the journal machine.
    case journal(life: Int, JournalMachine.Input)
    /// Delivers a delayed input to the dispatch machine, usually a node's response to a control request.
    case dispatchInput(life: Int, DispatchMachine.Input)
    // Requests for shards.
    /// The request reaches its node.
    case arrives(Int)
    /// The response stream's message with the index `index` reaches the coordinator.
    case messageArrives(Int, index: Int)
    case fails(Int, ShardRequestOutcome)
    /// The response is corrupted.
    case garbles(Int)
    /// The request times out if its node is still partitioned. `cutRound` is the node's count of partition starts and
    /// ends at the time when the timer was set.
    case idleTimeout(Int, cutRound: Int)
    /// An event of the protocol that leases rate limits to nodes.
    case lease(LeaseEvent)
    // An attempt's request reaches its target host, or the host responds to it.
    case reachesHost(VirtualRun)
    case leavesHost(VirtualRun)
    // Nodes.
    /// The node is asked to list the shards that it retains. `inquiry` matches the response to the request.
    case listShards(Int, life: Int, inquiry: Int)
    /// A cancellation reaches the node. `number` identifies the cancellation.
    case cancels(Int, life: Int, number: Int, UUIDv7, ShardCancellation)
    /// The node is notified that it can discard a shard.
    case discardShard(Int, life: Int, UUIDv7)
    /// The node's timer for a shard whose results no request is reading. The shard expires unless a request has
    /// attached since the timer was set, which is detected by comparing `round` with the shard's count of reader
    /// changes.
    case shardExpires(Int, life: Int, UUIDv7, round: Int)
    /// The node returns the tasks of a shard that it has not started in time.
    case returnUnstartedTasks(Int, UUIDv7)
    /// An event on one of the node's own event loops.
    case loop(Int, life: Int, LoopEvent)
    /// The coordinator polls the node for its load.
    case poll(Int, life: Int)
    /// The node's response to a poll reaches the coordinator.
    case report(Int, life: Int, NodeReport)
    /// The node's gossip resumes after a pause.
    case gossipResumes(Int)
    /// A draining node checks whether it can leave the cluster.
    case leave(Int, life: Int)
    /// The node restarts after a task has crashed it.
    case restartAfterCrash(Int, life: Int)
    // The end of the run.
    /// All faults end. Fires again when the time limit for finishing all batches expires.
    case faultsEnd
    /// The check that idle coordinators do nothing begins.
    case idleCheckBegins
    case simulationEnds
  }

  /// A change in a node's membership, as reported by gossip.
  enum MembershipChange { case joined, suspected, died, left }

  // The configuration of the run, and its source of randomness.
  let seed: UInt64
  let scenario: BatchScenario
  /// A bug planted on purpose, to test that a checker detects it.
  let fault: PlantedBatchFault?
  var generator: SplitMix64
  /// The current probability of each random fault.
  var chances: [BatchScenario.Chance: Double] = [:]
  /// The range of one-way network delays.
  var latency: ClosedRange<Duration> = .microseconds(100) ... .milliseconds(2)
  /// The range of disk sync latencies.
  var syncLatency: ClosedRange<Duration> = .milliseconds(1) ... .milliseconds(8)

  // The event loop, and what it records.
  var eventQueue = EventHeap<Event>()
  var now = Instant.zero
  var trace = Trace(isEnabled: true)
  var checkers = BatchCheckers()
  var statistics = BatchRunStatistics()

  /// The nested simulation of the gossip protocol, through which coordinators learn which nodes are alive.
  var membership: MembershipWorld
  /// The batches as their clients know them, indexed by batch number.
  var batches: [VirtualBatch] = []
  /// The pools (named lists of items from which batches create tasks), indexed by pool number.
  var pools: [VirtualPool] = []
  /// Maps a batch ID to its index in `batches`.
  var batchNumbers: [UUIDv7: Int] = [:]
  var nodes: [VirtualWorker] = []
  /// One seat per coordinator. The coordinators are independent of each other.
  var seats: [Seat]
  /// The index of the seat that is currently being simulated.
  var currentSeat = 0
  /// The seat of each coordinator process, indexed by life - 1.
  var seatOfLife: [Int] = []
  /// The identity by which nodes recognize the owner of a shard, for each coordinator process, indexed by life - 1.
  var identityOfLife: [Int] = []
  /// The shard requests in flight, by request number.
  var requests: [Int: VirtualRequest] = [:]
  var lastRequestNumber = 0
  /// The number of the latest attempt, which the simulation's identifiers call a run.
  var lastRun = 0

  /// The node that each letter in the scenario refers to, as in `crash a`.
  private var nodesByLetter: [Character: Int] = [:]
  /// The nodes that letters can be assigned to, in random order.
  private let letterCandidates: [Int]
  /// Whether all faults have ended.
  var haveFaultsEnded = false
  private var isOver = false
  /// The length of the trace when a checker first failed, so that the report can point to that line.
  private var firstFailure: Int?
  /// Whether all batches have ended and their final state has been checked.
  private(set) var haveBatchesEnded = false

  init(seed: UInt64, nodeCount: Int, scenario: BatchScenario, fault: PlantedBatchFault?) {
    self.seed = seed
    self.scenario = scenario
    self.fault = fault
    let nodeCount = scenario.fleet?.nodes ?? nodeCount
    generator = SplitMix64(seed: seed)
    seats = (0..<scenario.coordinators).map { _ in Seat() }
    checkers.setSeatCount(seats.count)
    checkers.ejection.watch(scenario, nodes: nodeCount)
    checkers.defects.watch(scenario, nodes: nodeCount)
    checkers.suspension.watch(scenario, nodes: nodeCount)
    checkers.throughput.configure(scenario)
    checkers.repeats.watch(scenario)
    // All nodes except node 0. The modulo makes node 0 the candidate if it is the only node.
    letterCandidates = (1..<max(nodeCount, 2)).map { $0 % nodeCount }.shuffled(using: &generator)
    membership = Self.membership(of: nodeCount, coordinators: seats.count, seed: generator.next())
    for number in 0..<nodeCount {
      let uniformNode = scenario.fleet.map { VirtualWorker(number: number, capacity: $0.capacity) }
      nodes.append(uniformNode ?? .random(number, using: &generator))
    }
    for step in scenario.steps { eventQueue.plan(.step(step), at: .zero + step.time) }
    eventQueue.plan(.faultsEnd, at: .zero + scenario.end)
    for node in nodes.indices { beginMembership(of: node) }
    for seat in seats.indices {
      selectSeat(seat)
      startCoordinator()
    }
  }

  /// Processes events and gossip in time order until the simulation ends, and returns the checkers' findings.
  mutating func run() -> BatchReport {
    while !isOver, let next = eventQueue.nextTime {
      if let gossipTime = nextGossip, gossipTime < next { gossip() } else { advance() }
      for seat in seats.indices {
        selectSeat(seat)
        commitIfRequested()
      }
      if firstFailure == nil, checkers.haveFailed { firstFailure = trace.lines.count }
    }
    statistics.batches = batches.count
    statistics.peakArrivals = checkers.arrivals.peak
    statistics.throughput = checkers.throughput.ratePerSecond
    statistics.nodesTakenDown = checkers.quarantine.highestCrashCount
    statistics.tasks = batches.reduce(0) { $0 + $1.tasks.count }
    return BatchReport(
      seed: seed, nodes: nodes.count, scenario: scenario, failures: checkers.failures, trace: trace.lines,
      firstFailure: firstFailure, digest: trace.digest, statistics: statistics)
  }

  private mutating func advance() {
    guard let (time, event) = eventQueue.pop() else { return }
    now = time
    if let seat = seat(of: event) { selectSeat(seat) }
    handle(event)
  }

  private mutating func handle(_ event: Event) {
    switch event {
    case .step(let step):
      trace.line(now, "-- \(step.text)")
      perform(step.action)
    case .submit(let batch): submit(batch)
    case .responded(let batch, let id): receiveAcceptance(batch, id)
    case .addTasks(let batch): addMoreTasks(to: batch)
    case .addItems(let pool): addItems(to: pool)
    case .cancel(let batch): cancel(batch)
    case .cancelResponded(let batch, let life): if isCurrentLife(life) { cancelAcknowledged(of: batch) }
    case .pause(let batch): pause(batch)
    case .faultsEnd: endFaults()
    case .idleCheckBegins: watchIdleness()
    case .simulationEnds: isOver = true
    case .lease(let event): handle(event)
    case .reachesHost(let run): reachHost(run)
    case .leavesHost(let run): leaveHost(run)
    case .wake, .committed, .retryDisk, .review, .challenge, .journal, .dispatchInput: handleCoordinatorEvent(event)
    case .arrives, .messageArrives, .fails, .garbles, .idleTimeout: handleRequestEvent(event)
    case .listShards, .cancels, .discardShard, .shardExpires, .returnUnstartedTasks, .loop, .poll, .report,
      .gossipResumes, .leave, .restartAfterCrash:
      handleNodeEvent(event)
    }
  }

  private mutating func handleCoordinatorEvent(_ event: Event) {
    switch event {
    case .wake(let life, let time):
      guard isCurrentLife(life), coordinator?.wakeAt == time else { return }
      coordinator?.wakeAt = nil
      feedDispatcher(.wake)
    case .committed(let life): if isCurrentLife(life) { committed() }
    case .retryDisk(let life): if isCurrentLife(life) { retryDisk() }
    case .review(let life): if isCurrentLife(life) { review(.wake) }
    case .challenge(let node, let life, let overStream):
      if isCurrentLife(life) { challenge(node, overStream: overStream) }
    case .journal(let life, let input): if isCurrentLife(life) { feedJournal(input) }
    case .dispatchInput(let life, let input): if isCurrentLife(life) { feedDispatcher(input) }
    default: preconditionFailure("\(event) is not for the coordinator")
    }
  }

  private mutating func handleRequestEvent(_ event: Event) {
    switch event {
    case .arrives(let number): arrive(number)
    case .messageArrives(let number, let index): deliverMessage(index, on: number)
    case .fails(let number, let outcome): fail(number, outcome)
    case .garbles(let number): receive(.malformed(reason: "noise"), on: number)
    case .idleTimeout(let number, let round): timeOut(number, round)
    default: preconditionFailure("\(event) is not on the way")
    }
  }

  private mutating func handleNodeEvent(_ event: Event) {
    switch event {
    case .listShards(let node, let life, let inquiry): listRetainedShards(node, life, inquiry)
    case .cancels(let node, let life, let number, let shard, let cancelRequest):
      cancel(cancelRequest, of: shard, on: node, life, number)
    case .discardShard(let node, let life, let shard):
      if nodes[node].life == life { discardShard(shard, on: node, isDone: true) }
    case .shardExpires(let node, let life, let shard, let round):
      guard nodes[node].life == life, nodes[node].shards[shard]?.readerGeneration == round else { return }
      expire(shard, on: node)
    case .returnUnstartedTasks(let node, let shard): handBack(on: node) { $0.shard == shard }
    case .loop(let node, let life, let event): if nodes[node].life == life { handle(event, on: node) }
    case .poll(let node, let life): if isCurrentLife(life) { poll(node) }
    case .report(let node, let life, let report): if isCurrentLife(life) { handleReport(report, of: node) }
    case .gossipResumes(let node): resumeMembership(of: node)
    case .restartAfterCrash(let node, let life): restart(node, life: life)
    case .leave(let node, let life): if nodes[node].life == life { leave(node) }
    default: preconditionFailure("\(event) is not for a node")
    }
  }

  /// Whether `life` is the number of the coordinator process that is running in the current seat.
  func isCurrentLife(_ life: Int) -> Bool { coordinator?.life == life }

  func chance(_ chance: BatchScenario.Chance) -> Double { chances[chance] ?? 0 }

  /// Randomly decides whether a fault of this kind occurs, with its current probability.
  mutating func happens(_ kind: BatchScenario.Chance) -> Bool { generator.happens(chance(kind)) }

  /// A random one-way network delay.
  mutating func delay() -> Duration { generator.duration(in: latency) }

  /// Resolves a scenario's node reference. Each new letter gets a different node while enough are available, and never
  /// node 0 unless it is the only one.
  mutating func nodeNumber(_ node: BatchScenario.NodeReference) -> Int {
    switch node {
    case .number(let number): return number % nodes.count
    case .letter(let letter):
      let drawn = nodesByLetter[letter] ?? letterCandidates[nodesByLetter.count % letterCandidates.count]
      nodesByLetter[letter] = drawn
      return drawn
    }
  }

  // MARK: The end of the run

  /// If all faults and batches have ended, runs the final checks and schedules the check that idle coordinators do
  /// nothing.
  mutating func finishIfDone() {
    guard haveFaultsEnded, !haveBatchesEnded, batches.allSatisfy(\.isAcknowledged),
      seats.indices.allSatisfy(hasFinished)
    else {
      return
    }
    haveBatchesEnded = true
    statistics.seconds = (now - .zero).inSeconds
    trace.line(now, "all batches have ended")
    for seat in seats.indices { checkFinalState(of: seats[seat]) }
    eventQueue.plan(.idleCheckBegins, at: now + IdleChecker.settlingTime)
  }

  /// Begins the check that idle coordinators do nothing, or postpones it if a shard has ended too recently.
  private mutating func watchIdleness() {
    if let later = checkers.idleness.beginWatching(at: now) { return eventQueue.plan(.idleCheckBegins, at: later) }
    eventQueue.plan(.simulationEnds, at: now + IdleChecker.watchDuration)
  }

  /// Whether the seat's coordinator is up, all its batches have ended, and all its pools are closed.
  private func hasFinished(_ seat: Int) -> Bool {
    guard let coordinator = seats[seat].coordinator else { return false }
    return !coordinator.hasRunningBatches && coordinator.pendingSubmissions.isEmpty
      && coordinator.batchIDs.count >= batches.count { $0.seat == seat }
      && pools.allSatisfy { $0.seat != seat || $0.isDone }
  }

  /// Checks the final pools and batch logs of one coordinator, and adds its batches to the statistics.
  private mutating func checkFinalState(of seat: Seat) {
    guard let coordinator = seat.coordinator else { return }
    for pool in pools where seatOfLife[coordinator.life - 1] == pool.seat {
      checkers.pools.check(pool, coordinator.pools[pool.number].flatMap { coordinator.poolMachine[$0] }, at: now)
    }
    for id in coordinator.batchIDs {
      guard let batch = coordinator.batches[id], let outcome = batch.outcome else { continue }
      let log = seat.disk.bytes(of: LogID(id, .results)) ?? []
      checkers.results.check(batch.number, total: batch.total, log: log, outcome: outcome)
      if let site = batches[batch.number].site {
        let tasks = seat.disk.bytes(of: LogID(id, .tasks)) ?? []
        checkers.growth.check(batch.number, quota: site.quota, tasks: tasks, results: log, growth: batch.growth)
      }
      statistics.hedged += outcome.hedged
      statistics.unknown += outcome.counts.unknown
      trace.fold(log)
    }
  }

  /// Ends the run with a liveness failure, because the batches did not finish in time.
  mutating func giveUp() {
    for batch in batches {
      let coordinator = seats[batch.seat].coordinator
      guard let id = batch.id, coordinator?.batches[id]?.outcome != nil else {
        checkers.liveness.reportUnfinished(batch, batch.id.flatMap { coordinator?.progress(of: $0) }, at: now)
        continue
      }
    }
    // If every batch has ended, something else is unfinished, such as a pool. The run must still fail.
    if checkers.liveness.failures.isEmpty, let batch = batches.first {
      checkers.liveness.reportUnfinished(batch, nil, at: now)
    }
    isOver = true
  }
}
