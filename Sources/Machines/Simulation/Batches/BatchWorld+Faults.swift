import Batch
import Clockwork
import Messages

/// Performs the steps of a scenario: submits batches, injects faults, and repairs everything at the end.
///
/// A seat holds one coordinator and its disk across restarts. A `life` is the number of one node or coordinator
/// process. `fault` is a bug planted on purpose to test an invariant checker.
extension BatchWorld {
  mutating func perform(_ action: BatchScenario.Action) {
    defer { observeOutages() }
    switch action {
    case .chance(.lost, let share): membership.network.loss = share
    case .chance(let chance, let share): chances[chance] = share
    case .latency(let range):
      latency = range
      membership.network.latency = range
    case .sync(let range): syncLatency = range
    case .drift(let maxDrift): setClockDrift(maxDrift)
    case .submit(let tasks):
      submit(Workload.batch(batches.count, upTo: tasks, poison: chance(.poison), using: &generator))
    case .produce(let tasks):
      let drawn = Workload.batch(batches.count, upTo: tasks, poison: chance(.poison), using: &generator).tasks
      submit(VirtualBatch(number: batches.count, tasks: drawn, initialTaskCount: 0, producers: 8))
    case .fetch(let tasks, let limit): submit(Workload.fetch(batches.count, tasks, limit, using: &generator))
    case .sweep(let tasks, let hosts): submit(Workload.sweep(batches.count, tasks, hosts: hosts, using: &generator))
    case .post(let tasks, let limit): submit(Workload.post(batches.count, tasks, limit, to: hostOfDefectiveNode))
    case .download(let tasks, let hosts):
      submit(Workload.sweep(batches.count, tasks, hosts: hosts, saves: true, using: &generator))
    case .work(let tasks, let each):
      let batch = Workload.work(batches.count, tasks, each: each, poison: chance(.poison), using: &generator)
      checkers.throughput.submitted(batch, at: now)
      submit(batch)
    case .transfer(let tasks, let each):
      submit(Workload.work(batches.count, tasks, each: each, isRepeatable: false, poison: 0, using: &generator))
    case .crawl(let pages): submit(crawl(upTo: pages))
    case .join(let items): submitJoined(upTo: items)
    case .cancel(let batch):
      guard batches.indices.contains(batch) else { return }
      batches[batch].isCancelRequested = true
      eventQueue.plan(.cancel(batch), at: now)
    case .pause(let batch, let isPaused):
      guard batches.indices.contains(batch) else { return }
      batches[batch].isPauseRequested = isPaused
      eventQueue.plan(.pause(batch), at: now)
    case .crash(let node): crash(nodeNumber(node), isHostGone: Bool.random(using: &generator))
    case .restart(let node): restart(nodeNumber(node))
    case .partition(let node): partition(nodeNumber(node))
    case .heal(let node): heal(nodeNumber(node))
    case .star: separateNodes()
    case .mute(let node): blockUDP(of: nodeNumber(node))
    case .slow(let node, let isSlow): nodes[nodeNumber(node)].slowness = isSlow ? 20 : 1
    case .refuse(let node, let isRefusing): nodes[nodeNumber(node)].isRefusing = isRefusing
    case .defect(let node, let defect): nodes[nodeNumber(node)].defect = defect
    case .stall(let node, let length): stall(nodeNumber(node), for: length)
    case .suspect(let node): suspect(nodeNumber(node))
    case .drain(let node): drain(nodeNumber(node))
    case .kill(let seat):
      selectSeat(seat % seats.count)
      stopCoordinator(losesPower: false)
    case .power(let seat):
      selectSeat(seat % seats.count)
      stopCoordinator(losesPower: true)
    case .start(let seat):
      selectSeat(seat % seats.count)
      startCoordinator()
    case .full(let isFull): for seat in seats.indices { seats[seat].disk.isFull = isFull }
    }
  }

  /// A host that rendezvous hashing assigns to a defective node, or the first candidate if there is none. The result is
  /// stable while that node is defective. No other workload uses these hosts.
  private var hostOfDefectiveNode: UInt32 {
    let candidates = UInt32(100)..<1_000
    let match = candidates.first { host in
      let key = TaskKey(VirtualTask.name(ofHost: host).utf8)
      let scores = nodes.map { key.score(ofNodeWithSeed: TaskKey($0.name.utf8).hash) }
      return zip(nodes, scores).max { $0.1 < $1.1 }?.0.defect != nil
    }
    return match ?? candidates.lowerBound
  }

  /// Reports to the grace period checker which coordinators' machines are off, and which nodes are partitioned.
  private mutating func observeOutages() {
    lookForCoordinators()
    for seat in seats.indices {
      for node in nodes.indices {
        let isCut = nodes[node].isPartitioned
        checkers.grace.observe(seat: seat, isHostOff: seats[seat].isHostOff, node: node, isCut: isCut, at: now)
      }
    }
  }

  private mutating func submit(_ batch: VirtualBatch) {
    let number = batch.number
    batches.append(batch)
    batches[number].seat = number % seats.count
    eventQueue.plan(.submit(number), at: now)
  }

  /// Gives each coordinator's clock a random drift of up to `maxDrift` (a fraction) in either direction.
  private mutating func setClockDrift(_ maxDrift: Double) {
    let millionths = Int64(maxDrift * 1e6)
    for seat in seats.indices {
      let gain = millionths == 0 ? 0 : Int64.random(in: -millionths...millionths, using: &generator)
      seats[seat].clockDriftPPM = gain
      seats[seat].coordinator?.clock.setDrift(millionths: gain, at: now)
    }
  }

  // MARK: Nodes

  /// Kills a node's process. If its host is still up, connections are reset at once. If the host is gone too, they time
  /// out.
  private mutating func crash(_ node: Int, isHostGone: Bool) {
    guard nodes[node].isUp else { return }
    // These polls are the long-lived requests through which coordinators lease rate limits to the node.
    if !isHostGone { breakPolls(to: node) }
    endProcess(node)
    nodes[node].isHostGone = isHostGone
    breakAll(requestsTo: node, after: isHostGone ? Self.idleTimeout : nil)
    endMembership(of: node)
  }

  /// Ends a node's process. Attempts that were running may already have had side effects.
  mutating func endProcess(_ node: Int) {
    for run in nodes[node].sortedRuns { recordSideEffects(of: run) }
    checkers.throughput.nodeLost(with: nodes[node].sortedRuns)
    nodes[node].die()
    if fault == .reusesHistoryID { nodes[node].history = ShardHistory(id: 1) }
    checkers.grace.processEnded(on: node)
  }

  private mutating func restart(_ node: Int) {
    guard !nodes[node].isUp else { return }
    nodes[node].isUp = true
    nodes[node].isHostGone = false
    nodes[node].remembersSince = now
    beginMembership(of: node)
  }

  /// Crashes the node that runs a poison task. A supervisor restarts the process within a few seconds.
  mutating func poison(_ run: VirtualRun) {
    let node = run.node
    trace.line(now, "task \(run.index) of batch \(run.batch) takes \(nodes[node].name) down")
    checkers.quarantine.tookDown(run, during: seats[batches[run.batch].seat].life, at: now)
    crash(node, isHostGone: false)
    eventQueue.plan(
      .restartAfterCrash(node, life: nodes[node].life),
      at: now + .milliseconds(500) + generator.jitter(upTo: .seconds(4)))
  }

  /// Restarts a node that a poison task crashed, unless its process number is no longer `life` because it has crashed
  /// or left again.
  mutating func restart(_ node: Int, life: Int) { if nodes[node].life == life { restart(node) } }

  /// Starts a graceful shutdown. The node returns its unstarted tasks to their coordinators and finishes the others.
  private mutating func drain(_ node: Int) {
    guard nodes[node].isUp, !nodes[node].isDraining else { return }
    nodes[node].isDraining = true
    handBack(on: node)
    for owner in nodes[node].gates.keys.sorted() { withGate(of: owner, on: node) { $0.drain(at: $1) } }
    eventQueue.plan(.leave(node, life: nodes[node].life), at: now + .milliseconds(500))
  }

  /// Shuts a draining node down once it is idle, or at a random time that models the drain timeout.
  mutating func leave(_ node: Int) {
    guard nodes[node].isUp, nodes[node].isDraining else { return }
    guard nodes[node].load == 0 || generator.happens(0.02) else {
      return eventQueue.plan(.leave(node, life: nodes[node].life), at: now + .milliseconds(500))
    }
    trace.line(now, "\(nodes[node].name) leaves")
    cancelRuns(on: node)
    breakPolls(to: node)
    // The node's final messages are still in flight, so its connections close a second later.
    breakAll(requestsTo: node, after: .seconds(1))
    endProcess(node)
    leaveMembership(of: node)
  }

  /// Pauses the node's gossip for a few seconds, so that other members may suspect that the node is dead.
  private mutating func suspect(_ node: Int) {
    guard nodes[node].isUp else { return }
    pauseMembership(of: node)
  }

  /// Cuts the node off from the coordinators, and at random from the other nodes too.
  private mutating func partition(_ node: Int) {
    guard !nodes[node].isPartitioned else { return }
    nodes[node].isPartitioned = true
    // Changing `cutRound` invalidates the idle timeouts that were scheduled before this partition began or healed.
    nodes[node].cutRound += 1
    stall(requestsTo: node)
    cut(node, fromAll: Bool.random(using: &generator))
  }

  /// Ends the node's network partition, and resumes the requests that the partition held up.
  private mutating func heal(_ node: Int) {
    guard nodes[node].isPartitioned else { return }
    nodes[node].isPartitioned = false
    nodes[node].cutRound += 1
    unstall(requestsTo: node)
    reconnect(node)
  }

  // MARK: The end of all faults

  /// Ends all faults, restarts everything that is down, and resumes paused batches. A second call follows after the
  /// liveness timeout, and fails the run if any batch is still unfinished.
  mutating func endFaults() {
    guard !haveFaultsEnded else {
      if !haveBatchesEnded { giveUp() }
      return
    }
    haveFaultsEnded = true
    trace.line(now, "-- all faults end")
    chances = [:]
    membership.network.loss = 0
    for seat in seats.indices { seats[seat].disk.isFull = false }
    for node in nodes.indices {
      heal(node)
      restart(node)
      nodes[node].slowness = 1
      nodes[node].defect = nil
      nodes[node].isRefusing = false
      nodes[node].isDraining = false
    }
    for seat in seats.indices {
      selectSeat(seat)
      startCoordinator()
    }
    for batch in batches.indices where batches[batch].isPauseRequested || batches[batch].isPauseConfirmed {
      batches[batch].isPauseRequested = false
      eventQueue.plan(.pause(batch), at: now)
    }
    observeOutages()
    eventQueue.plan(.faultsEnd, at: now + LivenessChecker.timeout)
    finishIfDone()
  }
}
