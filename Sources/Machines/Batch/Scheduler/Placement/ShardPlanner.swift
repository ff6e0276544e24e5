import Clockwork
import Messages

/// Decides which node gets the next shard, which batch the shard comes from, and how large it is.
///
/// Terms:
/// - A lane is a queue of similar tasks. Lanes wait in run queues, in which batches take turns.
/// - A home is the preferred node for a lane's rate-limit key or host. Each run queue belongs to one home, or has the
///   home `.none` and is shared by all nodes.
/// - A node's credit is the number of tasks that it can accept now. To serve a node is to send it shards.
/// - A node lingers (waits briefly) if it has too little credit for a worthwhile shard.
/// - Relief is work stealing from overloaded homes.
/// - A node's reserve is the part of its credit that large batches must leave to small ones.
struct ShardPlanner: Sendable {
  /// Orders nodes by their latest failure, then by descending credit, and then by their position in the input.
  private struct Candidate: Comparable {
    let failedAt: Instant
    let credit: Int
    let order: Int
    let node: NodeID

    static func < (left: Candidate, right: Candidate) -> Bool {
      (left.failedAt, right.credit, left.order) < (right.failedAt, left.credit, right.order)
    }
  }

  /// Owns the run queues, and decides in which of them each lane waits.
  private var router = Router()
  /// The homes that may need relief, and the nodes that may be able to provide it.
  private var relief = ReliefCandidates()
  /// How each batch's tasks are divided among the nodes in the current round (one pass over the nodes). A round spans
  /// several scheduler inputs if it needs more than `maxShardsPerInput` shards.
  private var shares: [BatchID: BatchShares] = [:]
  /// The nodes of an unfinished round, which continues when the `dispatch` timer fires.
  private var postponed = NodeSet()
  /// Whether the current pass visits all nodes, as it does when tasks arrive, and not only those that gained credit.
  private var isServingAll = false
  /// Whether the backoff of a retry has ended since the last dispatch.
  private var hasRetries = false
  /// How many more shards the current input may send.
  private var shardsLeft = 0
  /// The batches for which the current input has sent a shard.
  private var servedBatches: [BatchID] = []
  /// Caches the result of the static `isBelowLoadBound`, which scans all nodes. Reset to nil after each shard.
  private var isBelowLoadBound: Bool?

  /// Whether a round is unfinished, so that nodes may have unused credit only because they have not been served yet.
  var isInRound: Bool { !postponed.isEmpty }

  mutating func register(_ batch: BatchID) { router.queues.register(batch) }

  mutating func handle(_ event: Agenda.Event, _ ledger: inout Ledger) { router.handle(event, &ledger) }

  mutating func route(_ ledger: inout Ledger) { router.run(&ledger) }

  mutating func resumeRouting() { router.resumeBacklog() }

  /// Makes the next dispatch serve the nodes last on which a task has failed most recently. A lane cannot route single
  /// tasks, and a lone task would otherwise spend all its attempts on the same node.
  mutating func expectRetries() { hasRetries = true }

  mutating func resumeDispatch(_ ledger: inout Ledger) { ledger.agenda.touch(exchange(&postponed, with: NodeSet())) }

  /// Sends as many shards as possible, up to `maxShardsPerInput`.
  ///
  /// - Returns: the batches for which a shard was sent.
  mutating func dispatch(_ ledger: inout Ledger) -> [BatchID] {
    let hasEarlierShares = !shares.isEmpty
    shardsLeft = SchedulerLimits.maxShardsPerInput
    isBelowLoadBound = nil
    Prober.sendProbes(from: &router.queues, &ledger)
    serveTouched(&ledger)
    if hasEarlierShares, postponed.isEmpty {
      // Tasks that arrived after the shares were computed are in no node's share, so compute the shares again.
      shares = [:]
      ledger.agenda.touchSharedQueues()
      serveTouched(&ledger)
    }
    if postponed.isEmpty, !shares.isEmpty { shares = [:] }
    hasRetries = false
    return exchange(&servedBatches, with: [])
  }

  // MARK: Serving

  /// Serves the nodes that were marked ("touched") as possibly able to take a shard.
  private mutating func serveTouched(_ ledger: inout Ledger) {
    while case let touched = ledger.agenda.drainTouched(), !touched.isEmpty {
      isServingAll = touched.includesAll || touched.includesSharedQueues && router.queues.hasSharedQueues
      let set = isServingAll ? NodeSet(ledger.nodes.ids) : touched.nodes
      relief.addHelpers(set)
      guard !router.queues.isEmpty else { break }
      let nodes = isServingAll ? ledger.nodes.ids : set.members(in: ledger.nodes)
      if isServingAll { for node in nodes { ledger.nodes[node].linger.recheck() } }
      serve(nodes, &ledger)
      if shardsLeft > 0, router.queues.hasHomeQueues { relieve(after: nodes, &ledger) }
      guard shardsLeft <= 0 else { continue }
      if postponed.isEmpty, !set.isEmpty { ledger.timers.add(ledger.now + .nanoseconds(1), .dispatch) }
      postponed.formUnion(set)
    }
  }

  /// Sends shards to the nodes, always to the first `Candidate`, until none can be served or `shardsLeft` is 0.
  private mutating func serve(_ nodes: [NodeID], _ ledger: inout Ledger) {
    var candidates = MinHeap<Candidate>()
    for (order, node) in nodes.enumerated() where ledger.nodes[node].acceptsShards(at: ledger.now) {
      guard case let credit = ledger.nodes[node].credit, credit >= ledger.nodes[node].linger.awaitedCredit else {
        continue
      }
      let failedAt = hasRetries ? ledger.nodes[node].failedAt ?? .zero : .zero
      candidates.insert(Candidate(failedAt: failedAt, credit: credit, order: order, node: node))
    }
    while shardsLeft > 0, !router.queues.isEmpty, let next = candidates.removeFirst() {
      guard serve(next.node, &ledger) else { continue }
      let credit = ledger.nodes[next.node].credit
      candidates.insert(Candidate(failedAt: next.failedAt, credit: credit, order: next.order, node: next.node))
    }
  }

  /// Sends the node one shard from the batch whose turn it is, or makes the node linger.
  ///
  /// - Returns: whether to serve the node again: a shard was sent, a blocked or empty lane was removed from its run
  ///   queue, or the batch turned out to have no share for the node.
  private mutating func serve(_ node: NodeID, _ ledger: inout Ledger) -> Bool {
    guard ledger.nodes[node].acceptsShards(at: ledger.now) else { return false }
    let queues = (router.queues.queues(at: .none) + router.queues.queues(at: node)).filter { canRun($0, node, ledger) }
    guard var turn = queues.compactMap({ router.queues.next(in: $0, ledger.batches) }).min() else { return false }
    let nodeCredit = ledger.nodes[node].credit
    let minShardSize = ledger.nodes[node].minShardSize
    if !mayServe(turn, node, ledger) {
      let others = queues.flatMap { router.queues.turns(in: $0) }.filter { mayServe($0, node, ledger) }
      guard let other = others.min() else {
        let credit = credit(of: node, for: turn.batch, ledger)
        // No batch may use the node now. Wait for any increase in credit or, if only the node's reserve is left, until
        // there is enough for a minimal shard on top of the reserve.
        linger(node, for: credit > 0 ? nodeCredit + 1 : nodeCredit - credit + minShardSize, &ledger)
        return false
      }
      turn = other
    }
    let credit = credit(of: node, for: turn.batch, ledger)
    let share = share(of: turn, for: node, ledger)
    guard share > 0 else { return true }
    guard credit >= min(minShardSize, share) || hasLingered(node, ledger) else {
      // `nodeCredit - credit` is the node's reserve, which this batch may not use.
      linger(node, for: min(minShardSize, share) + nodeCredit - credit, &ledger)
      return false
    }
    router.queues.beginServing(turn)
    // Split the share into equal shards, so that the last one is not tiny.
    let shardCount = (share + ledger.nodes[node].shardSize - 1) / ledger.nodes[node].shardSize
    let permitted =
      ledger.suspensions.declineCount == 0 ? queues : queues.filter { permits($0, turn.batch, node, ledger) }
    return fill(
      node, from: permitted, of: turn.batch, size: min(credit, (share + shardCount - 1) / shardCount), &ledger)
  }

  /// Whether the node supports the queue's task type, has worker capacity for it, and passes `permits`. While any node
  /// has declined (failed to load) a batch's uploaded program, `permits` depends on the batch, so that check is left to
  /// `mayServe`.
  private func canRun(_ queue: QueueID, _ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    ledger.nodes.node(node, runs: queue.type) && ledger.nodes[node].workerCredit(for: ledger.nodes[queue.type].name) > 0
      && (ledger.suspensions.declineCount > 0 || permits(queue, .none, node, ledger))
  }

  /// Whether `NodePreference`, which steers tasks away from failing nodes, lets the node serve the queue. A home's
  /// queue always passes, because `fill` checks its lanes individually. Pass `.none` as `batch` to check a shared queue
  /// for all batches at once, which is valid unless some node has declined a batch's program.
  private func permits(_ queue: QueueID, _ batch: BatchID, _ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    queue.home != .none || NodePreference(queue.type, of: batch, ledger).permits(node, ledger)
  }

  /// Whether the turn's batch may use the node now. The batch must not be suspended (for example, paused), and must
  /// have credit on the node. For a shared queue, the node must not have used up its share of the batch's tasks in this
  /// round.
  private func mayServe(_ turn: Turn, _ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    !ledger.batches[turn.batch].isSuspended && credit(of: node, for: turn.batch, ledger) > 0
      && !(turn.queue.home == .none && shares[turn.batch]?.isExhausted(by: node) == true)
      && (ledger.suspensions.declineCount == 0 || permits(turn.queue, turn.batch, node, ledger))
  }

  /// The part of the node's credit that the batch may use. A batch with more ready tasks than the node can take must
  /// leave the node's reserve to batches that have few running tasks.
  private func credit(of node: NodeID, for batch: BatchID, _ ledger: borrowing Ledger) -> Int {
    let credit = ledger.nodes[node].credit
    let reserve = ledger.nodes[node].reserve
    let isLarge = ledger.batches[batch].queued.ready > credit && ledger.batches[batch].counts.running >= reserve
    return isLarge ? credit - reserve : credit
  }

  /// How many of the batch's ready tasks the node may get in this round.
  private mutating func share(of turn: Turn, for node: NodeID, _ ledger: borrowing Ledger) -> Int {
    let ready = max(1, ledger.batches[turn.batch].queued.ready)
    // Skip computing shares if an equal split would far exceed the node's send window anyway.
    guard turn.queue.home == .none, ready / ledger.nodes.ids.count < 2 * ledger.nodes[node].windowSize else {
      return ready
    }
    if shares[turn.batch] == nil {
      let preference = NodePreference(turn.queue.type, of: turn.batch, ledger)
      var capacities: [BatchShares.Capacity] = []
      var freeNodes = 0
      for node in ledger.nodes[turn.queue.type].nodes
      where ledger.nodes[node].isOpen(at: ledger.now) && preference.permits(node, ledger) {
        let capacity = capacity(of: node, for: turn.queue.type, ledger)
        capacities.append(capacity)
        if capacity.free > 0 { freeNodes += 1 }
        // With more free nodes than tasks, every share is one task, however many nodes follow.
        if freeNodes > ready { break }
      }
      shares[turn.batch] = BatchShares(ready: ready, of: turn.queue.type, capacities: capacities)
    }
    let capacity = capacity(of: node, for: shares[turn.batch]?.type ?? turn.queue.type, ledger)
    return min(ready, shares[turn.batch]?.share(of: node, capacity: capacity) ?? ready)
  }

  /// The node's capacity for a share. If only some nodes have gained credit, the others probably will in a moment, so
  /// their whole capacity counts as free. When tasks arrive, nothing suggests that.
  private func capacity(of node: NodeID, for type: TypeID, _ ledger: borrowing Ledger) -> BatchShares.Capacity {
    let total = max(1, ledger.nodes[node].report.capacity)
    guard isServingAll else { return BatchShares.Capacity(free: total, busy: 0) }
    let credit = ledger.nodes[node].acceptsShards(at: ledger.now) ? ledger.nodes[node].credit : 0
    let slots = ledger.nodes[node].freeWorkerSlots(for: ledger.nodes[type].name)
    let free = max(0, min(credit - ledger.nodes[node].reserve, slots))
    return BatchShares.Capacity(free: free, busy: total - free)
  }

  /// Whether the node has waited long enough to be sent a small shard, and has few enough open shards.
  private func hasLingered(_ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    guard let since = ledger.nodes[node].linger.since else { return false }
    return ledger.now - since >= SchedulerLimits.linger
      && ledger.nodes[node].openShards < SchedulerLimits.maxOpenShardsForSmallShards
  }

  /// Makes the node wait until its credit reaches `credit`, or until the linger timer fires.
  private func linger(_ node: NodeID, for credit: Int, _ ledger: inout Ledger) {
    guard ledger.nodes[node].linger.wait(for: credit, at: ledger.now) else { return }
    ledger.timers.add(ledger.now + SchedulerLimits.linger, .node(node))
  }

  // MARK: Relief

  /// Lets nodes with spare credit (helpers) serve the queues of homes that are a bottleneck.
  ///
  /// - Parameter served: the nodes that were just served. If any of them still has queued lanes, every node may help.
  ///   Otherwise only these nodes are tried, because no other node has gained credit.
  private mutating func relieve(after served: [NodeID], _ ledger: inout Ledger) {
    let homes = served.filter { !router.queues.queues(at: $0).isEmpty }
    for home in homes { relief.addHome(home) }
    var stuck = relief.stuckHome(after: nil, in: router.queues, ledger)
    guard stuck != nil else { return }
    var helpers =
      homes.isEmpty ? served.filter { !ReliefCandidates.isBottleneck($0, ledger) } : relief.allHelpers(ledger)
    while let home = stuck, !helpers.isEmpty, shardsLeft > 0 {
      for queue in router.queues.queues(at: home) { relieve(queue, by: &helpers, &ledger) }
      stuck = relief.stuckHome(after: home, in: router.queues, ledger)
    }
  }

  /// Sends tasks from one of an overloaded home's queues to other nodes.
  ///
  /// - Parameter helpers: the nodes that may take the queue's tasks. A helper is removed once it cannot take a full
  ///   shard.
  private mutating func relieve(_ queue: QueueID, by helpers: inout [NodeID], _ ledger: inout Ledger) {
    var next = 0
    while next < helpers.count, shardsLeft > 0, let turn = router.queues.next(in: queue, ledger.batches),
      firstLaneMayLeave(turn, ledger)
    {
      let helper = helpers[next]
      let size = min(credit(of: helper, for: turn.batch, ledger), ledger.nodes[helper].shardSize)
      guard ledger.nodes[helper].acceptsShards(at: ledger.now), canRun(queue, helper, ledger),
        fill(helper, from: [queue], of: turn.batch, size: size, &ledger)
      else {
        next += 1
        continue
      }
      if ReliefCandidates.isBottleneck(helper, ledger) { helpers.remove(at: next) }
    }
  }

  /// Whether the turn's first lane may run on a node other than its home. If not, no helper needs to be tried.
  private mutating func firstLaneMayLeave(_ turn: Turn, _ ledger: borrowing Ledger) -> Bool {
    guard let lane = router.queues.first(of: turn.batch, in: turn.queue)?.lane,
      let admission = Admission(LaneRef(batch: turn.batch, lane: lane), ledger)
    else { return true }
    return mayLeave(turn.queue.home, admission, ledger)
  }

  /// Whether a lane's tasks may run on a node other than their home. This is restricted because a custom key is meant
  /// to keep its tasks on one node, and because a key's lease (one node's exclusive right to start the key's
  /// rate-limited tasks) should not change nodes needlessly.
  private mutating func mayLeave(_ home: NodeID, _ admission: Admission, _ ledger: borrowing Ledger) -> Bool {
    guard ledger.nodes[home].isOpen(at: ledger.now), admission.preference.permits(home, ledger) else { return true }
    // The lease stays on the home as long as the home has capacity beyond its reserve.
    if admission.leaseHolder(ledger) == home, ledger.nodes[home].freeCapacity > ledger.nodes[home].reserve {
      return false
    }
    guard admission.profile.target.hasCustomKey else { return true }
    let isBelow = isBelowLoadBound ?? Self.isBelowLoadBound(ledger)
    isBelowLoadBound = isBelow
    return isBelow
  }

  /// Whether the usable nodes could run more than `loadBound` times their current load. Only then may tasks with a
  /// custom key spill over from their home (consistent hashing with bounded loads).
  private static func isBelowLoadBound(_ ledger: borrowing Ledger) -> Bool {
    var load = 0
    var limit = 0
    for node in ledger.nodes.ids
    where ledger.nodes[node].report.availability == .open && !ledger.outliers.isEjected(node) {
      load += ledger.nodes[node].load
      limit += ledger.nodes[node].load + max(0, ledger.nodes[node].credit)
    }
    return Double(limit) > SchedulerLimits.loadBound * Double(load)
  }

  // MARK: Filling a shard

  /// Builds and sends one shard of up to `size` tasks. `Admission` decides how many tasks each lane's limits allow.
  ///
  /// - Returns: whether a shard was sent, or a blocked or empty lane was removed from its run queue.
  private mutating func fill(
    _ node: NodeID, from queues: [QueueID], of batch: BatchID, size: Int, _ ledger: inout Ledger
  ) -> Bool {
    let shard = ledger.openShard(of: batch, on: node)
    var entries = [Shard.Entry]()
    var queues = queues
    var madeProgress = false
    while entries.count < size, let (queue, lane, priority) = firstLane(of: batch, in: queues) {
      let ref = LaneRef(batch: batch, lane: lane)
      let admission = Admission(ref, ledger)
      let allowed = admission.map { $0.preference.permits(node, ledger) ? $0.verdict(on: node, ledger).credit : 0 } ?? 0
      let byWorker = ledger.nodes[node].workerCredit(for: ledger.nodes[queue.type].name)
      let isRelief = queue.home != .none && queue.home != node
      // Skip the queue if the node's worker processes are full, or if the node may not steal the queue's first lane.
      if byWorker <= 0 || isRelief && admission.map({ allowed == 0 || !mayLeave(queue.home, $0, ledger) }) == true {
        queues.removeAll { $0 == queue }
        continue
      }
      let waiting = Int(ledger.batches[batch].lanes[lane.offset].count)
      let taskCount = min(size - entries.count, waiting, allowed, byWorker)
      if taskCount > 0 { ledger.assign(taskCount, from: ref, to: shard, into: &entries) }
      router.queues.charge(batch, tasks: taskCount, priority: priority)
      madeProgress = true
      // A lane that is now empty or blocked by its limits leaves the run queue and is routed again.
      guard taskCount == waiting || taskCount == allowed else { continue }
      router.queues.removeFirst(of: batch, in: queue)
      ledger.reroute(ref)
    }
    if madeProgress { ledger.nodes[node].linger.end() }
    if let sent = ledger.commit(shard, entries) {
      shares[batch]?.spend(entries.count, by: node)
      shardsLeft = shardsLeft - 1
      isBelowLoadBound = nil
      ledger.effects.append(.send(sent))
      if servedBatches.last != batch { servedBatches.append(batch) }
    }
    router.run(&ledger)
    return madeProgress
  }

  /// Returns the batch's lane with the highest priority among the first lanes of `queues`.
  private func firstLane(of batch: BatchID, in queues: [QueueID]) -> (QueueID, LaneID, priority: Int8)? {
    var best: (QueueID, LaneID, priority: Int8)?
    for queue in queues {
      guard let first = router.queues.first(of: batch, in: queue), best.map({ first.priority > $0.priority }) ?? true
      else { continue }
      best = (queue, first.lane, first.priority)
    }
    return best
  }
}
