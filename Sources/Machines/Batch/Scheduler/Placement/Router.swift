import Clockwork
import Messages

/// Decides where each lane (a queue of one batch's tasks that are scheduled alike) waits. A lane that can be sent goes
/// into a run queue. A lane that is blocked on its key (its host, or a custom string that shares a rate limit) is
/// parked in that key's wait queue. A lane that no node can run is unroutable.
///
/// A lane with a host or key goes to its home, the node that ranks highest for it in rendezvous hashing. This reuses
/// DNS results, connections and the key's lease (one node's exclusive right to start the key's limited tasks). The lane
/// spills to the next node when the home's connections are all in use. Both choices skip the nodes that the lane's
/// `NodePreference` excludes.
struct Router: Sendable {
  /// Where a lane should wait.
  private enum Route {
    /// `credit` is the number of tasks that the lane's key and host allow to be sent now.
    case queue(QueueID, credit: Int)
    case park(Admission.Obstacle)
    case unroutable
  }

  /// The run queues, from which `ShardPlanner` fills shards. Each task type has one queue per home, and one shared
  /// queue whose home is `.none`.
  var queues = RunQueues()
  /// Lanes that still have to be routed. A large number of lanes is routed in slices, one per timer tick, so that the
  /// event loop is not blocked.
  private var backlog = RoutingBacklog()
  /// Whether the backlog's timer has fired, so that `run` must route the next slice.
  private var isSliceDue = false
  private var homes = HomeCache()
  /// Each batch's lanes that no node can run. They are routed again when a node becomes available.
  private var unroutable: [BatchID: [LaneID]] = [:]

  /// Updates the queues after a change to the nodes or to a batch. The ledger is the scheduler's shared state, and its
  /// agenda lists the pending events and the lanes that await routing.
  mutating func handle(_ event: Agenda.Event, _ ledger: inout Ledger) {
    switch event {
    case .nodesChanged(let opened):
      homes = HomeCache()
      rehome(opened: opened, &ledger)
    case .retired(let batch):
      queues.remove(batch)
      unroutable[batch] = nil
    // A batch that was paused can be served from its run queues again.
    case .resumed(let batch): queues.resume(batch)
    case .reprioritized(let batch):
      guard ledger.batches.isActive(batch), !ledger.batches[batch].lanes.isEmpty else { return }
      // The change gives all of the batch's lanes the same priority, so any lane will do.
      queues.setPriority(ledger.batches[batch].priority(of: LaneID(0)), of: batch)
    case .hasLosses, .hasSuspects, .keyPaused, .demoted, .lastBatchEnded: break
    }
  }

  /// Routes the lanes that await routing, and the parked lanes whose key has changed state (for example, because one of
  /// its tasks ended). Also removes the keys that are no longer in use.
  mutating func run(_ ledger: inout Ledger) {
    let lanes = ledger.agenda.drainLanes()
    if exchange(&isSliceDue, with: false) { routeSlice(backlog.nextSlice(&ledger)[...], &ledger) }
    if case let slice = SchedulerLimits.routingSlice(nodes: ledger.nodes.ids.count), lanes.count > slice {
      backlog.append(lanes.dropFirst(slice), &ledger)
      routeSlice(lanes.prefix(slice), &ledger)
    } else {
      for ref in lanes where ledger.batches.isActive(ref.batch) { apply(route(ref, ledger), ref, &ledger) }
    }
    for key in ledger.keys.drainChanged() {
      if !ledger.keys[key].waiters.isEmpty { wakeWaiters(of: key, &ledger) }
      if ledger.keys[key].pausedUntil > ledger.now { ledger.wake(key, at: ledger.keys[key].pausedUntil) }
      ledger.keys.forgetIfUnused(key, at: ledger.now)
    }
  }

  /// Makes the next call to `run` route another slice of the backlog.
  mutating func resumeBacklog() { isSliceDue = true }

  /// Routes one slice of a large number of lanes. Unlike `apply`, this does not trigger sending to each home at once.
  /// The backlog defers that until several slices have queued enough tasks, which avoids tiny shards.
  private mutating func routeSlice(_ lanes: ArraySlice<LaneRef>, _ ledger: inout Ledger) {
    for ref in lanes where ledger.batches.isActive(ref.batch) {
      let route = route(ref, ledger)
      guard case .queue(let queue, _) = route, queue.home != .none else {
        apply(route, ref, &ledger)
        continue
      }
      append(ref, to: queue, &ledger)
      backlog.add(tasks: Int(ledger.batches[ref.batch].lanes[ref.lane.offset].count), at: queue.home)
    }
    backlog.endSlice(&ledger)
  }

  // MARK: Choosing

  /// Decides where the lane should wait, without moving it. `Admission` checks the limits of the lane's key and host.
  /// Returns nil if the lane is empty.
  private mutating func route(_ ref: LaneRef, _ ledger: borrowing Ledger) -> Route? {
    guard let admission = Admission(ref, ledger) else { return nil }
    let type = admission.profile.type
    guard !admission.runsAnywhere, let subject = admission.profile.target.effectiveKey else {
      return .queue(QueueID(type: type, home: .none), credit: .max)
    }
    func isEligible(_ node: NodeID) -> Bool {
      ledger.nodes[node].report.availability == .open && admission.preference.permits(node, ledger)
    }
    func best(where isWanted: (NodeID) -> Bool) -> NodeID? {
      ledger.nodes[type].ranking.highest(for: subject) { isEligible($0) && isWanted($0) }
    }
    // Prefer the node that currently holds the key's lease, then the key's home, then the best other eligible node.
    let holder = admission.leaseHolder(ledger).flatMap {
      isEligible($0) && ledger.nodes.node($0, runs: type) ? $0 : nil
    }
    let preferred = holder ?? homes.home(of: subject, type, ledger.nodes).flatMap { isEligible($0) ? $0 : nil }
    guard let home = preferred ?? best(where: { _ in true }) else { return routeWithoutOpenNode(admission, ledger) }
    switch admission.verdict(on: home, ledger) {
    case .send(let credit): return .queue(QueueID(type: type, home: home), credit: credit)
    case .wait(let obstacle):
      // If only the home's connections are the obstacle, spill to the best other node that has credit.
      let other = obstacle.isLocal ? best { admission.verdict(on: $0, ledger).credit > 0 } : nil
      guard let other else { return .park(obstacle) }
      return .queue(QueueID(type: type, home: other), credit: admission.verdict(on: other, ledger).credit)
    }
  }

  /// Handles a lane for which no permitted node is open (accepting tasks). Usually the lane is then unroutable.
  ///
  /// The exception is a lane that avoids an open node because of that node's failures. `Prober` tests whether the
  /// avoided node has recovered by sending it a task, but takes tasks only from run queues. So the lane is queued for a
  /// permitted node, although that node is not open.
  private func routeWithoutOpenNode(_ admission: Admission, _ ledger: borrowing Ledger) -> Route {
    let type = admission.profile.type
    let nodes = ledger.nodes[type].nodes.filter { ledger.nodes[$0].report.availability != .draining }
    guard nodes.contains(where: { ledger.nodes[$0].report.availability == .open }),
      let peer = nodes.first(where: { admission.preference.permits($0, ledger) })
    else { return .unroutable }
    return .queue(QueueID(type: type, home: peer), credit: .max)
  }

  /// Puts the lane where `route` says. A nil route means that the lane is empty, so the lane becomes idle.
  private mutating func apply(_ route: Route?, _ ref: LaneRef, _ ledger: inout Ledger) {
    switch route {
    case nil: ledger.batches[ref.batch].setState(.idle, of: ref.lane)
    case .queue(let queue, _):
      append(ref, to: queue, &ledger)
      // A queue without a home is shared, so any node may now have work.
      if queue.home == .none { ledger.agenda.touchAllNodes() } else { ledger.recheck(queue.home) }
    case .park(let obstacle):
      let key = ledger.keys.open(obstacle.key)
      let lane = ledger.batches[ref.batch].lanes[ref.lane.offset]
      ledger.keys[key].waiters.append(ref, kind: lane.kind, port: lane.port)
      keepParked(ref, at: key, obstacle, &ledger)
    case .unroutable:
      ledger.batches[ref.batch].setState(.unroutable, of: ref.lane)
      unroutable[ref.batch, default: []].append(ref.lane)
    }
  }

  /// Adds the lane to a run queue. The caller must trigger sending to the queue's home.
  private mutating func append(_ ref: LaneRef, to queue: QueueID, _ ledger: inout Ledger) {
    let hasCustomKey = ledger.batches[ref.batch].lanes[ref.lane.offset].target.hasCustomKey
    ledger.batches[ref.batch].setState(.ready, of: ref.lane)
    queues.append(
      ref, to: queue, priority: ledger.batches[ref.batch].priority(of: ref.lane), hasCustomKey: hasCustomKey)
  }

  // MARK: Waiting for a key

  /// Records why a lane in the key's wait queue is blocked. If the obstacle ends at a known time, this sets a timer
  /// (`ledger.wake`) to check the key's parked lanes again at that time.
  private func keepParked(_ ref: LaneRef, at key: KeyID, _ obstacle: Admission.Obstacle, _ ledger: inout Ledger) {
    ledger.batches[ref.batch].setState(.parked(obstacle.reason), of: ref.lane, pauseEnd: obstacle.until)
    guard let until = obstacle.until else { return }
    if let limit = ledger.profile(of: ref).limit { ledger.keys[key].limiter.track(limit, at: ledger.now) }
    ledger.wake(key, at: until)
  }

  /// Wakes the lanes that are parked on the key, which means routing them again. The wait queue groups its lanes by
  /// batch, task type, priority, limit and port. Every group may move lanes to the run queues, so that the groups share
  /// the key's credit (the number of tasks that may be sent now) fairly.
  private mutating func wakeWaiters(of key: KeyID, _ ledger: inout Ledger) {
    // Rate-limited tasks are sent early and queue on the node that enforces the limit. If that queue is still long
    // enough, `refillAt` is the time at which to top it up, and lanes with a rate limit stay parked until that time.
    let refillAt = ledger.keys[key].postponeRefill(at: ledger.now)
    let groups = ledger.keys[key].waiters.removeFirst(SchedulerLimits.maxGroupsPerWake)
    // Whether some lanes were not examined, because there were too many groups or the credit ran out.
    var isIncomplete = !ledger.keys[key].waiters.isEmpty
    for var group in groups where ledger.batches.isActive(group.batch) {
      if let refillAt, let lane = group.lanes.first,
        ledger.batches[group.batch].profile(of: lane).limit?.ratePerSecond != nil
      {
        ledger.wake(key, at: refillAt)
      } else if wake(&group, at: key, &ledger) {
        isIncomplete = true
      }
      ledger.keys[key].waiters.append(group)
    }
    // Set a timer, because the woken lanes may turn out to be unsendable, and then nothing would wake the others.
    if isIncomplete { ledger.wake(key, at: ledger.now + SchedulerLimits.linger) }
  }

  /// Routes the group's lanes until the key blocks one of them, or until the routed lanes hold as many tasks as the
  /// key's credit allows.
  ///
  /// - Returns: whether the credit ran out before all of the group's lanes were examined.
  private mutating func wake(_ group: inout WaitQueue.Group, at key: KeyID, _ ledger: inout Ledger) -> Bool {
    var wokenTaskCount = 0
    while let lane = group.lanes.first {
      let ref = LaneRef(batch: group.batch, lane: lane)
      let route = route(ref, ledger)
      if case .park(let obstacle) = route, ledger.keys.id(of: obstacle.key) == key {
        keepParked(ref, at: key, obstacle, &ledger)
        return false
      }
      if case .queue(_, let credit) = route {
        guard wokenTaskCount < credit else { return true }
        wokenTaskCount += Int(ledger.batches[ref.batch].lanes[lane.offset].count)
      }
      _ = group.lanes.popFirst()
      apply(route, ref, &ledger)
    }
    return false
  }

  // MARK: Changes

  /// Reroutes queued lanes after the nodes have changed. A lane with a custom key follows the key to its new home.
  /// Other lanes move only if their home is unusable, because a batch may have millions of them, and idle nodes take
  /// work from busy ones anyway.
  ///
  /// - Parameter opened: whether a node may have become usable, and so may be the new home of some keys.
  private mutating func rehome(opened: Bool, _ ledger: inout Ledger) {
    for queue in queues.homeQueues {
      let isOrphaned = !ledger.nodes.contains(queue.home) || !ledger.nodes.node(queue.home, runs: queue.type)
      let hasAlternative = ledger.nodes[queue.type].nodes.contains {
        $0 != queue.home && ledger.nodes[$0].report.availability == .open
      }
      // The queue must move if its home has left or no longer runs the type. It must also move if its home is
      // unavailable or ejected (cannot reach hosts), provided that another node is available.
      let mustMove =
        isOrphaned
        || hasAlternative
          && (ledger.nodes[queue.home].report.availability != .open || ledger.outliers.isEjected(queue.home))
      guard mustMove || hasAlternative && opened else { continue }
      for ref in queues.drain(queue, customKeysOnly: !mustMove) { ledger.reroute(ref) }
    }
    if opened { for batch in unroutable.keys.sorted(by: { $0.slot < $1.slot }) { rerouteUnroutable(batch, &ledger) } }
    ledger.keys.markAllWithWaiters()
    ledger.agenda.touchAllNodes()
  }

  private mutating func rerouteUnroutable(_ batch: BatchID, _ ledger: inout Ledger) {
    guard let lanes = unroutable.removeValue(forKey: batch), ledger.batches.isActive(batch) else { return }
    for lane in lanes { ledger.reroute(LaneRef(batch: batch, lane: lane)) }
  }
}
