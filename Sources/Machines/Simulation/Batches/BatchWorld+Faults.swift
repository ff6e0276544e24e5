import Batch
import Clockwork
import Messages

extension BatchWorld {
  mutating func perform(_ action: BatchScenario.Action) {
    defer { observeOutages() }
    switch action {
    case .chance(.lost, let share): membership.network.loss = share
    case .chance(.released, let share):
      chances[.released] = share
      if now == .zero { for node in workers.indices { workers[node].enforcesLimits = !happens(.released) } }
    case .chance(let chance, let share): chances[chance] = share
    case .latency(let range): (latency, membership.network.latency) = (range, range)
    case .sync(let range): sync = range
    case .drift(let most): drift(most)
    case .submit(let tasks):
      submit(Workload.batch(batches.count, upTo: tasks, poison: chance(.poison), using: &generator))
    case .fetch(let tasks, let limit): submit(Workload.fetch(batches.count, tasks, limit, using: &generator))
    case .sweep(let tasks, let hosts): submit(Workload.sweep(batches.count, tasks, hosts: hosts, using: &generator))
    case .post(let tasks, let limit): submit(Workload.post(batches.count, tasks, limit, to: hostOfDefectiveNode))
    case .download(let tasks, let hosts):
      submit(Workload.sweep(batches.count, tasks, hosts: hosts, saves: true, using: &generator))
    case .work(let tasks, let each):
      let batch = Workload.work(batches.count, tasks, each: each, poison: chance(.poison), using: &generator)
      checkers.throughput.submitted(batch, at: now)
      submit(batch)
    case .crawl(let pages): submit(crawl(upTo: pages))
    case .join(let items): submitJoined(upTo: items)
    case .cancel(let batch):
      guard batches.indices.contains(batch) else { return }
      batches[batch].cancelWanted = true
      heap.plan(.cancel(batch), at: now)
    case .pause(let batch, let isPaused):
      guard batches.indices.contains(batch) else { return }
      batches[batch].pauseWanted = isPaused
      heap.plan(.pause(batch), at: now)
    case .crash(let node): crash(number(node), isHostGone: Bool.random(using: &generator))
    case .restart(let node): restart(number(node))
    case .partition(let node): partition(number(node))
    case .heal(let node): heal(number(node))
    case .star: separateNodes()
    case .mute(let node): blockUDP(of: number(node))
    case .slow(let node, let isSlow): workers[number(node)].slowness = isSlow ? 20 : 1
    case .refuse(let node, let isRefusing): workers[number(node)].isRefusing = isRefusing
    case .defect(let node, let defect): workers[number(node)].defect = defect
    case .stall(let node, let length): stall(number(node), for: length)
    case .suspect(let node): suspect(number(node))
    case .drain(let node): drain(number(node))
    case .kill(let seat):
      sit(seat % seats.count)
      stopCoordinator(losesPower: false)
    case .power(let seat):
      sit(seat % seats.count)
      stopCoordinator(losesPower: true)
    case .start(let seat):
      sit(seat % seats.count)
      startCoordinator()
    case .full(let isFull): for seat in seats.indices { seats[seat].disk.isFull = isFull }
    }
  }

  /// The same for as long as that node is defective. No other workload has it.
  private var hostOfDefectiveNode: UInt32 {
    let candidates = UInt32(100)..<1_000
    let found = candidates.first { host in
      let key = TaskKey(VirtualTask.name(ofHost: host).utf8)
      let ranks = workers.map { key.score(ofNodeWithSeed: TaskKey($0.name.utf8).hash) }
      return zip(workers, ranks).max { $0.1 < $1.1 }?.0.defect != nil
    }
    return found ?? candidates.lowerBound
  }

  private mutating func observeOutages() {
    for seat in seats.indices {
      for node in workers.indices {
        let (isUp, isCut) = (seats[seat].coordinator != nil, workers[node].isCut)
        checkers.grace.observe(seat: seat, isUp: isUp, node: node, isCut: isCut, at: now)
      }
    }
  }

  private mutating func submit(_ batch: VirtualBatch) {
    let number = batch.number
    batches.append(batch)
    batches[number].seat = number % seats.count
    heap.plan(.submit(number), at: now)
  }

  private mutating func drift(_ most: Double) {
    let millionths = Int64(most * 1e6)
    for seat in seats.indices {
      let gain = millionths == 0 ? 0 : Int64.random(in: -millionths...millionths, using: &generator)
      seats[seat].gain = gain
      seats[seat].coordinator?.clock.setGain(millionths: gain, at: now)
    }
  }

  // MARK: Nodes

  /// A host that still runs says at once that nobody listens; one that is gone says nothing.
  private mutating func crash(_ node: Int, isHostGone: Bool) {
    guard workers[node].isUp else { return }
    if !isHostGone { breakPolls(to: node) }
    die(node)
    workers[node].isHostGone = isHostGone
    breakAll(requestsTo: node, after: isHostGone ? Self.silenceAllowed : nil)
    endMembership(of: node)
  }

  /// The process ends: what ran in it may have acted by then.
  mutating func die(_ node: Int) {
    for run in workers[node].sortedRuns { noteEnd(of: run) }
    workers[node].die()
    if fault == .reusesHistoryID { workers[node].history = ShardHistory(id: 1) }
    checkers.grace.processEnded(on: node)
  }

  private mutating func restart(_ node: Int) {
    guard !workers[node].isUp else { return }
    (workers[node].isUp, workers[node].isHostGone, workers[node].knowsSince) = (true, false, now)
    workers[node].enforcesLimits = !happens(.released)
    beginMembership(of: node)
  }

  /// A task takes its node's process down, and whoever watches over the process starts it again.
  mutating func poison(_ run: VirtualRun) {
    let node = run.node
    trace.line(now, "task \(run.index) of batch \(run.batch) takes \(workers[node].name) down")
    checkers.quarantine.tookDown(run, during: seats[batches[run.batch].seat].life, at: now)
    crash(node, isHostGone: false)
    heap.plan(
      .comesBack(node, life: workers[node].life), at: now + .milliseconds(500) + generator.jitter(upTo: .seconds(4)))
  }

  mutating func restart(_ node: Int, life: Int) { if workers[node].life == life { restart(node) } }

  private mutating func drain(_ node: Int) {
    guard workers[node].isUp, !workers[node].isDraining else { return }
    workers[node].isDraining = true
    handBack(on: node)
    for owner in workers[node].gates.keys.sorted() { withGate(of: owner, on: node) { $0.drain(at: $1) } }
    heap.plan(.leave(node, life: workers[node].life), at: now + .milliseconds(500))
  }

  /// A node that drains is gone when it has nothing more to do, or has waited long enough.
  mutating func leave(_ node: Int) {
    guard workers[node].isUp, workers[node].isDraining else { return }
    guard workers[node].load == 0 || generator.happens(0.02) else {
      return heap.plan(.leave(node, life: workers[node].life), at: now + .milliseconds(500))
    }
    trace.line(now, "\(workers[node].name) leaves")
    cancelRuns(on: node)
    breakPolls(to: node)
    // Its last words are on their way, and then the connections are closed.
    breakAll(requestsTo: node, after: .seconds(1))
    die(node)
    leaveMembership(of: node)
  }

  private mutating func suspect(_ node: Int) {
    guard workers[node].isUp else { return }
    pauseMembership(of: node)
  }

  private mutating func partition(_ node: Int) {
    guard !workers[node].isCut else { return }
    workers[node].isCut = true
    workers[node].cutRound += 1
    stall(requestsTo: node)
    cut(node, fromAll: Bool.random(using: &generator))
  }

  private mutating func heal(_ node: Int) {
    guard workers[node].isCut else { return }
    workers[node].isCut = false
    workers[node].cutRound += 1
    unstall(requestsTo: node)
    mend(node)
  }

  // MARK: All is well again

  mutating func calm() {
    guard !isCalm else {
      if !endsWatched { giveUp() }
      return
    }
    isCalm = true
    trace.line(now, "-- all faults end")
    chances = [:]
    membership.network.loss = 0
    for seat in seats.indices { seats[seat].disk.isFull = false }
    // Adaptive limits wait for a node of this release, so one is upgraded.
    let needsGate = batches.contains { $0.tasks.contains { $0.limit?.isAuto == true } }
    if needsGate, !workers.contains(where: \.enforcesLimits) { crash(0, isHostGone: false) }
    for node in workers.indices {
      heal(node)
      restart(node)
      (workers[node].slowness, workers[node].defect) = (1, nil)
      (workers[node].isRefusing, workers[node].isDraining) = (false, false)
    }
    for seat in seats.indices {
      sit(seat)
      startCoordinator()
    }
    for batch in batches.indices where batches[batch].pauseWanted || batches[batch].pausePromised {
      batches[batch].pauseWanted = false
      heap.plan(.pause(batch), at: now)
    }
    observeOutages()
    heap.plan(.calm, at: now + LivenessChecker.patience)
    watchTheEnd()
  }
}
