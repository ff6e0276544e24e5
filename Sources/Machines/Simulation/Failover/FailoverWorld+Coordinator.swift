import Batch
import Clockwork
import Messages

/// Runs a simulated coordinator process: passes events to its production state machines and performs their effects.
///
/// After a failover, the old process may still be alive, or the new one may have outdated data. Either could run a task
/// twice, which the `Fence` machine prevents. It claims (takes control of) each node with the process's term, which is
/// an epoch (generation number) and a random token. A process is deposed when a successor replaces it.
///
/// The fence raises a "doubt" if the process's data is stale, or if a twin (another live process on a copy of the data)
/// exists. The batches recovered from that data are then paused. `fault` is a bug that a test has injected.
extension FailoverWorld {
  /// Tags the journal requests that pause a batch, whose acknowledgments the fence waits for.
  private static let pauseRequest = JournalMachine.Request(1)
  /// Tags all other journal requests, whose acknowledgments are ignored.
  static let otherRequest = JournalMachine.Request(0)

  /// Starts a coordinator process on a copy of `directory`. Its wall clock may be skewed by up to an hour.
  ///
  /// - Parameters:
  ///   - isElected: whether the process was elected through a database, which keeps other processes from writing.
  ///   - mayBeCopy: whether that database may be a copy of one that other coordinators still use.
  @discardableResult
  mutating func start(on directory: DataDirectory, isElected: Bool = false, mayBeCopy: Bool = false) -> FailoverProcess
  {
    var data = directory
    data.sync()
    let skew = generator.happens(0.3) ? Int64.random(in: -3_600_000...3_600_000, using: &generator) : 0
    // "c" is the identity that all coordinator processes share.
    var term = JournalTerm(
      identity: "c", after: data.term, now: Timestamp(milliseconds: wallClock.milliseconds + skew),
      token: generator.next())
    if mayBeCopy { term.mayBeCopy = true }
    data.term = term
    // Set after saving the term, because this flag is never stored.
    term.isElected = isElected
    let recovered = data.unfinished.compactMap { id in data.recover(id).map { (id: id, recovery: $0) } }
    let lengths = recovered.map { ($0.id, data.logs[LogID($0.id, .results)]?.durableBytes ?? 0) }
    let process = FailoverProcess(
      number: processes.count, data: data,
      fence: Fence(term: term, durableBytes: Dictionary(uniqueKeysWithValues: lengths), at: now),
      latencies: nodes.indices.map { _ in generator.duration(in: .microseconds(100) ... .milliseconds(80)) },
      seed: generator.next())
    processes.append(process)
    statistics.processes += 1
    trace.line(now, "\(process.name) starts with \(recovered.count) batches")
    process.fence.expectedNodes = nodes.map(\.name)
    process.dispatch.expectedNodes = nodes.map(\.name)
    for (id, recovery) in recovered {
      process.batches[id] = .init(total: recovery.table.count, doubt: recovery.change.doubt, isInherited: true)
      let batch = RestoredBatch(id: id, recovery: recovery, acceptedAt: now, losses: [])
      deliver(.journal(.batchRestored(batch)), to: process)
    }
    for event in [.fence(.wake), .dispatch(.joined), .tick] as [FailoverProcess.Event] { plan(event, process, at: now) }
    return process
  }

  mutating func plan(_ event: FailoverProcess.Event, _ process: FailoverProcess, at time: Instant) {
    heap.plan(.coordinator(process.number, event), at: time)
  }

  /// Delivers an event to a process. Events that are raised while another is being handled are queued and handled in
  /// order. A frozen (suspended) process collects its events in `backlog` until it resumes.
  mutating func deliver(_ event: FailoverProcess.Event, to process: FailoverProcess) {
    guard process.isAlive else { return }
    guard process.backlog == nil else {
      process.backlog?.append(event)
      return
    }
    process.inbox.append(event)
    guard !process.isDrainingInbox else { return }
    process.isDrainingInbox = true
    while !process.inbox.isEmpty { handle(process.inbox.removeFirst(), process) }
    process.isDrainingInbox = false
  }

  private mutating func handle(_ event: FailoverProcess.Event, _ process: FailoverProcess) {
    switch event {
    case .fence(.refused(_, let holder)) where fault == .ignoresDeposed: process.epochOverride = holder.epoch + 1
    case .fence(let input):
      var effects: [Fence.Effect] = []
      process.fence.handle(input, at: now, into: &effects)
      for effect in effects { perform(effect, process) }
    case .dispatch(let input):
      var effects: [DispatchMachine.Effect] = []
      process.dispatch.handle(input, at: now, into: &effects)
      for effect in effects { perform(effect, process) }
    case .journal(let input):
      var effects: [JournalMachine.Effect] = []
      process.journal.handle(input, at: wallClock, into: &effects)
      for effect in effects { perform(effect, process) }
    case .shardEvent(let shard, let exchange, let shardEvent):
      // Ignore events of a request that has since been aborted or replaced.
      if process.exchanges[shard] == exchange { handle(.dispatch(.shardEvent(shard, shardEvent)), process) }
    case .synced(let commit, let bytes):
      guard !process.hasLostDatabase else { return }
      let durable = max(bytes, process.data.logs[commit.log]?.durableBytes ?? 0)
      process.data.logs[commit.log]?.durableBytes = durable
      handle(.journal(.committed(commit)), process)
    case .termStored(let term):
      guard !process.hasLostDatabase else { return }
      process.data.term = term
      handle(.fence(.stored(isDurable: true)), process)
    case .tick: tick(process)
    }
  }

  /// Polls the nodes that the fence has admitted for dispatch, and reports the others to the fence as discovered.
  private mutating func tick(_ process: FailoverProcess) {
    guard !process.fence.standing.isDeposed else { return }
    plan(.tick, process, at: now + .seconds(1))
    for node in nodes.indices {
      if process.admitted.contains(node) {
        send(.poll(process.sender), to: node, process)
      } else {
        plan(.fence(.nodeSeen(nodes[node].name)), process, at: now + process.latencies[node] * 2)
      }
    }
  }

  // MARK: The fence

  private mutating func perform(_ effect: Fence.Effect, _ process: FailoverProcess) {
    switch effect {
    case .inspect(let node, let request, let probes):
      send(.inspect(request, probes: probes), to: nodeIndex(node), process)
    case .claim(let node, let request, let claim): send(.claim(request, claim), to: nodeIndex(node), process)
    case .admit(let node):
      process.admitted.insert(nodeIndex(node))
      deliver(.dispatch(.node(nodes[nodeIndex(node)].report)), to: process)
    case .holdTasks: if fault != .sendsBeforeClaims { deliver(.dispatch(.held(true)), to: process) }
    case .releaseTasks: deliver(.dispatch(.held(false)), to: process)
    case .skip(let node): trace.line(now, "\(process.name) skips \(node)")
    case .doubt(let cause): pauseInherited(cause, process)
    case .store(let term): plan(.termStored(term), process, at: time(upTo: 30))
    case .wake(let due): plan(.fence(.wake), process, at: due)
    case .changed:
      trace.line(now, "\(process.name) is \(process.fence.standing)")
      guard process.fence.standing.isDeposed else { return }
      statistics.deposed += 1
      handle(.dispatch(.deposed), process)
    }
  }

  /// Handles a doubt by pausing the batches that the process recovered from its journal. Notifies the fence once all
  /// pauses are durable.
  private mutating func pauseInherited(_ cause: BatchDoubt.Cause, _ process: FailoverProcess) {
    trace.line(now, "\(process.name) pauses its batches: \(cause)")
    if cause == .twin { statistics.twins += 1 } else if cause == .stale { statistics.stale += 1 }
    if process.hasIntactData { fail("intact", "\(process.name) doubts its intact data: \(cause)") }
    for (id, batch) in process.batches.sorted(by: { $0.key < $1.key }) where batch.isInherited {
      var change = BatchChange()
      change.doubt = BatchDoubt(cause, tasks: batch.total, growsAutomatically: false)
      process.batches[id]?.doubt = change.doubt
      process.pendingPauses += 1
      deliver(.journal(.change(id, change, isPaused: true, Self.pauseRequest)), to: process)
    }
    if process.pendingPauses == 0 { deliver(.fence(.doubtRecorded), to: process) }
  }

  // MARK: The dispatch machine

  private mutating func perform(_ effect: DispatchMachine.Effect, _ process: FailoverProcess) {
    switch effect {
    case .ended(let results):
      if let batch = results.first?.batch { deliver(.journal(.results(batch, ResultGroup(results))), to: process) }
    case .batchEnded(let id, let progress): deliver(.journal(.batchEnded(id, progress)), to: process)
    case .read(let shard):
      let readResult = ShardReadResult(wireID: UUIDv7(at: wallClock, using: &generator), count: shard.entries.count)
      deliver(.dispatch(.read(shard.id, readResult)), to: process)
    // An intent is the journal record that tasks are about to be sent. It is retracted if they did not start.
    case .recordIntent(let shard, let id, let indexes):
      deliver(.journal(.recordIntent(shard, wireID: id, indexes)), to: process)
    case .retractIntent(let batch, let indexes):
      deliver(.journal(.record(batch, .returned(indexes: indexes), commits: true)), to: process)
    case .post(let shard, let id, _):
      trace.line(now, "\(process.name) sends \(shard.entries.map(\.index)) to \(shard.node)")
      let log = process.data.logs[LogID(shard.batch, .results)] ?? DataDirectory.Log()
      let durable = fault == .overstatesProgress ? log.bytes.count : log.durableBytes
      send(.post(shard, id, openExchange(shard, process), durableBytes: durable), to: nodeIndex(shard.node), process)
    case .attach(let shard, let id, let count):
      send(.attach(id, openExchange(shard, process), after: count), to: nodeIndex(shard.node), process)
    case .abortRequest(let shard): process.exchanges[shard] = nil
    case .cancel(let number, _, _, _): deliver(.dispatch(.cancelCompleted(number, isAccepted: true)), to: process)
    case .acknowledge(let shard, let id): acknowledge(id, of: shard, process)
    case .forget(let id, let node): send(.forget(id, process.sender), to: nodeIndex(node), process)
    case .listShards(let node, let inquiry): send(.list(inquiry), to: nodeIndex(node), process)
    case .wake(let due): plan(.dispatch(.wake), process, at: due)
    default: break
    }
  }

  /// Numbers a new request (an "exchange") for the shard's results, which replaces any earlier request.
  private func openExchange(_ shard: Shard, _ process: FailoverProcess) -> FailoverNode.Exchange {
    process.lastExchange += 1
    process.exchanges[shard.id] = process.lastExchange
    return FailoverNode.Exchange(
      process: process.number, sender: process.sender, shard: shard.id, number: process.lastExchange)
  }

  /// Lets the node discard a shard, after a delay that is long enough for the shard's results to become durable.
  private mutating func acknowledge(_ id: UUIDv7, of shard: Shard, _ process: FailoverProcess) {
    let node = nodeIndex(shard.node)
    let event = Event.node(node, life: nodes[node].life, from: process.number, .forget(id, process.sender))
    heap.plan(event, at: now + .milliseconds(200))
  }

  private func nodeIndex(_ node: String) -> Int { nodes.firstIndex { $0.name == node } ?? 0 }

  // MARK: The journal machine

  private mutating func perform(_ effect: JournalMachine.Effect, _ process: FailoverProcess) {
    switch effect {
    case .append(let chunk): process.data.logs[chunk.log, default: .init()].bytes += chunk.bytes
    case .commit(let commit):
      plan(.synced(commit, bytes: process.data.logs[commit.log]?.bytes.count ?? 0), process, at: time(upTo: 30))
    case .yield(let id): deliver(.journal(.resume(id)), to: process)
    case .coalesce(let id): deliver(.journal(.flush(id)), to: process)
    case .encode(let records): deliver(.journal(.encoded(records.encode([]))), to: process)
    case .conclude(let id, let progress):
      let outcome = BatchOutcome(
        progress: progress, finishedAt: wallClock, resultCount: progress.counts.total, nodeCounts: [:],
        durations: Histogram())
      deliver(.journal(.concluded(id, outcome)), to: process)
    case .schedule(let input): deliver(.dispatch(input), to: process)
    case .publish(let id, .batch(_, let total)): process.batches[id] = .init(total: total, isInherited: false)
    case .publish(let id, .end): process.batches[id] = nil
    case .acknowledge(Self.pauseRequest, _):
      process.pendingPauses -= 1
      if process.pendingPauses == 0 { deliver(.fence(.doubtRecorded), to: process) }
    default: break
    }
  }
}
