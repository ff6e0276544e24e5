import Batch
import Clockwork
import Messages

/// The simulated shell of `DispatchMachine`, which wraps the scheduler. It performs the machine's effects, as
/// `Dispatcher` does in production, and reports them to the invariant checkers.
///
/// A `life` is the number of one coordinator or node process, so events for an earlier process can be dropped. A key is
/// the host or custom string that a rate limit applies to. A shard's `wireID` is the ID by which its node knows it.
/// `fault` is a bug planted on purpose to test a checker.
extension BatchWorld {
  /// Passes an input to the machine and performs the effects. Inputs that those effects cause are queued and handled in
  /// order.
  mutating func feedDispatcher(_ input: DispatchMachine.Input) {
    guard coordinator != nil else { return }
    coordinator?.inputs.append(input)
    guard coordinator?.isFeeding == false else { return }
    coordinator?.isFeeding = true
    var next = 0
    while let input = coordinator?.inputs[next] {
      process(input)
      next += 1
      if next == coordinator?.inputs.count { break }
    }
    coordinator?.inputs = []
    coordinator?.isFeeding = false
    // The scheduler may have capacity again for tasks that are created from pools (named lists of inputs).
    refillPoolBatches()
  }

  /// Passes one input to the machine, performs its effects, and updates the checkers.
  private mutating func process(_ input: DispatchMachine.Input) {
    guard let time = coordinator?.clock.reading(at: now) else { return }
    // After a restart, nodes may still have shards from the previous process, so the machine holds restored batches
    // back until it has asked every live node. `takeover.count` is positive while batches are held back.
    if let coordinator, coordinator.machine.takeover.count > 0 {
      let nodeNames = coordinator.liveNodes.sorted().map { nodes[$0].name }
      coordinator.machine.expectedNodes = nodeNames.isEmpty ? nil : nodeNames
    }
    var effects: [DispatchMachine.Effect] = []
    coordinator?.machine.handle(input, at: time, into: &effects)
    checkers.idleness.observe(input, effects, at: now)
    for effect in effects {
      if case .ended(let results) = effect,
        let number = results.first.flatMap({ coordinator?.batches[$0.batch]?.number })
      {
        for result in results {
          let isRunning =
            result.status == .unknown
            && nodes.contains { $0.runs.values.contains { $0.batch == number && $0.index == result.index } }
          checkers.grace.ended(result, of: batches[number], isRunning: isRunning, at: now)
        }
      }
      perform(effect)
    }
    if let coordinator { checkers.sums.check(coordinator, at: now) }
  }

  private mutating func perform(_ effect: DispatchMachine.Effect) {
    switch effect {
    case .ended(let results): if let first = results.first { storeResults(results, of: first.batch) }
    case .attemptFailed(let attempt, let shard):
      // Recording the shard lets a restarted coordinator recognize an attempt that the node reports a second time.
      let note = AttemptNote(attempt, reportedBy: fault == .countsAttemptTwice ? nil : shard) { _ in wallClock }
      feedJournal(.record(attempt.batch, JournalRecord(attempt, note), commits: false))
    case .stopped(let id, _): if let number = batchNumbers[id] { batchStopped(number, id) }
    case .nodeLost(let loss): feedJournal(.record(loss.batch, JournalRecord(loss, at: wallClock), commits: true))
    // The scheduler has delayed the tasks of a key. The end of the delay is journaled so that it survives a restart.
    case .paused(let pause):
      let remaining = coordinator.map { pause.until - $0.clock.reading(at: now) } ?? .zero
      let until = Timestamp(milliseconds: wallClock.milliseconds + Int64(remaining.inMilliseconds))
      feedJournal(.record(pause.batch, JournalRecord(pause, until: until), commits: false))
      guard let key = pause.key else { return }
      coordinator?.batches[pause.batch]?.pauses.add(key, until: until, interval: pause.interval)
      // A pause with an interval is only the gap between two starts under a slow rate limit, not a `Retry-After`.
      guard pause.interval == nil else { return }
      let pauseEnd = coordinator?.clock.worldTime(of: pause.until) ?? now
      checkers.retryAfters.paused(key, until: pauseEnd, during: seats[currentSeat].life)
    case .batchEnded(let id, let progress): schedulerFinished(id, progress)
    case .wake(let time): wake(at: time)
    case .log(let event): handleLogEvent(event)
    case .read(let shard): read(shard)
    case .readTimeout(let shard):
      let tasks = batchNumbers[shard.batch].map { batches[$0].tasks } ?? []
      feedDispatcher(.timeoutRead(shard.id, shard.unrepeatable.map { tasks[Int($0)].timeout }.max() ?? .zero))
    // An intent is the journal record that tasks are about to be sent. It must be durable before they are.
    case .recordIntent(let shard, let wireID, let indexes):
      feedJournal(.recordIntent(shard, wireID: wireID, indexes))
      if fault == .sendsAtOnce { feedDispatcher(.intentRecorded(shard.id)) }
    // The tasks did not start, so the journal must no longer list them as sent.
    case .retractIntent(let batch, let indexes): feedJournal(.record(batch, .returned(indexes: indexes), commits: true))
    // Nothing to do, because the simulated request is built from the shard's entries when it is sent.
    case .omitTasks: break
    case .post(let shard, let wireID, let beginWithin):
      sendRequest(.post(shard), for: shard, wireID)
      guard let beginWithin, let node = nodes.firstIndex(where: { $0.name == shard.node }) else { return }
      // The node returns the tasks that it has not started by then.
      eventQueue.plan(.returnUnstartedTasks(node, wireID), at: now + latency.upperBound + beginWithin)
    // The coordinator reconnects to a shard that the node already has, skipping the first `count` results.
    case .attach(let shard, let wireID, let count):
      if let batch = batchNumbers[shard.batch], let coordinator {
        // A node does not let a coordinator attach to a shard that another coordinator owns.
        let owner = nodes.first { $0.name == shard.node }?.shards[wireID]?.owner
        if owner == nil || owner == identity(ofLife: coordinator.life) {
          checkers.takeovers.recordOwnership(shard, of: batch, during: coordinator.life)
        }
      }
      sendRequest(.attach(after: count), for: shard, wireID)
    case .abortRequest(let id):
      if let number = coordinator?.requests[id] { close(number) }
      if coordinator?.machine.isInFlight(id) == false { markShardLost(id) }
    case .cancel, .acknowledge, .forget, .listShards, .nodeForgotten: sendControlRequest(effect)
    }
  }

  /// Records that the scheduler has paused a batch on its own initiative. The simulated client resumes the batch once
  /// the simulation stops injecting failures.
  private mutating func batchStopped(_ number: Int, _ id: UUIDv7) {
    trace.line(now, "batch \(number) stops")
    checkers.defects.stopped(number, at: now)
    feedJournal(.record(id, .suspended(true), commits: true))
    batches[number].isPauseConfirmed = true
    if haveFaultsEnded { eventQueue.plan(.pause(number), at: now) }
  }

  /// Sets the machine's timer. `time` is on the coordinator's drifting clock, so it is converted to simulation time.
  private mutating func wake(at time: Instant) {
    guard let coordinator else { return }
    let due = max(now, coordinator.clock.worldTime(of: time))
    self.coordinator?.wakeAt = due
    eventQueue.plan(.wake(life: coordinator.life, at: due), at: due)
  }

  private mutating func handleLogEvent(_ event: DispatchMachine.LogEvent) {
    // These three events mean that the scheduler has taken a failing node out of service (`ejected`), has found that
    // the node keeps failing some kind of task (`impaired`), or uses the node normally again (`restored`).
    if case .ejected(let node) = event { trace.line(now, "\(node.name) is ejected") }
    if case .impaired(let node) = event {
      trace.line(now, "\(node.name) is impaired")
      checkers.suspension.reportedImpaired(node.name, at: now)
    }
    if case .restored(let node) = event { trace.line(now, "\(node) is restored") }
    guard case .ended(let shard, let outcome, _) = event else { return }
    checkers.idleness.shardEnded(at: now)
    guard outcome != .finished else {
      coordinator?.shards[shard.id] = nil
      return
    }
    trace.line(now, "a shard with \(shard.node) is over: \(outcome)")
    if outcome == .garbled, let batch = batchNumbers[shard.batch] {
      checkers.attempts.garbled(shard, of: batch)
      checkers.grace.forget(shard, of: batch)
    }
    if outcome.startedNoTasks { coordinator?.shards[shard.id] = nil } else { markShardLost(shard.id) }
  }

  /// Notifies the loss checker that it can no longer be known whether the shard's tasks had started, so they may end as
  /// `unknown`.
  private mutating func markShardLost(_ id: ShardID) {
    guard let shard = coordinator?.shards.removeValue(forKey: id), let batch = batchNumbers[shard.batch] else { return }
    checkers.losses.lost(shard, of: batch)
  }

  /// Simulates reading a shard's tasks from the journal. When the random `partial` failure is injected, only some of
  /// them or none are read, as happens when a read fails or the tasks are too large for one request.
  private mutating func read(_ shard: Shard) {
    guard let number = coordinator?.batches[shard.batch]?.number else { return }
    statistics.shards += 1
    trace.line(
      now, "shard of batch \(number) to \(shard.node): \(shard.entries.map { "\($0.index)" }.joined(separator: " "))")
    checkers.idleness.recordActivity("a shard goes out", at: now)
    checkers.pauses.sent(number, at: now)
    checkers.grace.forget(shard, of: number)
    let wireID = UUIDv7(at: wallClock, using: &generator)
    if let coordinator {
      checkers.retryAfters.sent(wireID, during: coordinator.life)
      checkers.takeovers.recordOwnership(shard, of: number, during: coordinator.life)
    }
    coordinator?.shards[shard.id] = shard
    let count = happens(.partial) ? Int.random(in: 0..<shard.entries.count, using: &generator) : shard.entries.count
    feedDispatcher(.read(shard.id, ShardReadResult(wireID: wireID, count: count)))
  }

  // MARK: Control requests to nodes

  /// How long the coordinator waits for the response of an unreachable node.
  private static let controlRequestTimeout = Duration.seconds(10)

  /// Simulates a request to a node that lists, cancels or discards shards, as opposed to one that streams a shard's
  /// results.
  private mutating func sendControlRequest(_ effect: DispatchMachine.Effect) {
    guard let life = coordinator?.life else { return }
    func nodeNumber(_ name: String) -> Int { nodes.firstIndex { $0.name == name } ?? 0 }
    switch effect {
    case .listShards(let name, let inquiry):
      eventQueue.plan(.listShards(nodeNumber(name), life: life, inquiry: inquiry), at: now + delay())
    case .cancel(let cancellation, let shard, let wireID, let cancelRequest):
      eventQueue.plan(
        .cancels(nodeNumber(shard.node), life: life, number: cancellation, wireID, cancelRequest), at: now + delay())
    case .acknowledge(let shard, let wireID):
      guard let request = coordinator?.makeRequest(of: .node(nodeNumber(shard.node), shard: wireID)) else { return }
      // A barrier is a journal request that completes once all results so far are durable, and the node may then
      // discard the shard. The barrier is deferred to a later event, because the machine has not yet reported the
      // results of the current input.
      feedJournal(.barrier(shard.batch, request), after: .zero)
    case .forget(let wireID, let name): sendForget(wireID, nodeNumber(name))
    default: break
    }
  }

  /// Notifies a node that it can discard the shard and its results.
  mutating func sendForget(_ shard: UUIDv7, _ node: Int) {
    if nodes[node].isReachable {
      eventQueue.plan(.discardShard(node, life: nodes[node].life, shard), at: now + delay())
    }
  }

  /// Handles, on the node, a coordinator's request to list the shards that the node retains for it. `life` is the
  /// coordinator's, and `inquiry` matches the response to the request.
  mutating func listRetainedShards(_ node: Int, _ life: Int, _ inquiry: Int) {
    guard isCurrentLife(life) else { return }
    let name = nodes[node].name
    guard nodes[node].isReachable else {
      return eventQueue.plan(
        .dispatchInput(life: life, .listingFailed(name, inquiry: inquiry, reason: "silence")),
        at: now + Self.controlRequestTimeout)
    }
    let owner = identity(ofLife: life)
    let retained = nodes[node].shards.filter { $0.value.owner == owner }.sorted { $0.key < $1.key }.map { id, shard in
      RetainedShard(
        id: id, batch: shard.batch, epoch: shard.life, indexes: shard.indexes,
        finishedCount: shard.indexes.count - shard.unfinished.count, isAttached: shard.reader != nil)
    }
    eventQueue.plan(.dispatchInput(life: life, .shardsListed(by: name, inquiry: inquiry, retained)), at: now + delay())
  }

  /// Handles a cancellation on the node. A node that does not know the shard rejects the cancellation, because the
  /// shard's request may not have arrived yet. `life` is the coordinator's, and `cancellationNumber` identifies the
  /// cancellation.
  mutating func cancel(
    _ cancelRequest: ShardCancellation, of shard: UUIDv7, on node: Int, _ life: Int, _ cancellationNumber: Int
  ) {
    let isReachable = nodes[node].isReachable
    let isAccepted = isReachable && nodes[node].shards[shard] != nil
    eventQueue.plan(
      .dispatchInput(life: life, .cancelCompleted(cancellationNumber, isAccepted: isAccepted)),
      at: now + (isReachable ? delay() : Self.controlRequestTimeout))
    guard isAccepted else { return }
    func isAffected(_ run: VirtualRun) -> Bool {
      // A cancellation without `indexes` applies to the entire shard.
      run.shard == shard && cancelRequest.indexes?.contains(run.index) ?? true
    }
    if cancelRequest.returnsUnstarted {
      handBack(on: node, where: isAffected)
    } else {
      cancelRuns(on: node, where: isAffected)
    }
  }
}
