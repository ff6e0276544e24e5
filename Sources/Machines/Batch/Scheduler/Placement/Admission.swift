import Clockwork
import Messages

/// Decides how many of a lane's tasks may be sent to a node, given the limits on their key and host. The node's own
/// capacity is checked separately.
///
/// Terms:
/// - A lane is a queue of one batch's tasks that are scheduled alike.
/// - A key (a host or a custom string) groups the tasks that share a rate or concurrency limit.
/// - A gate is a node's rate limiter. It enforces a key's limit while the node holds the key's exclusive lease.
/// - Credit is the number of tasks that may be sent now.
struct Admission {
  /// Why no task may be sent, and the key on which the lane has to wait.
  struct Obstacle {
    let key: TaskKey
    let reason: HoldReason
    /// When the obstacle expires, if it is time-based.
    var until: Instant?
    /// Whether this node's connections are the bottleneck, so that another node may be able to take the tasks.
    var isLocal = false
  }

  enum Verdict {
    /// Up to this many tasks may be sent.
    case send(Int)
    case wait(Obstacle)

    var credit: Int { if case .send(let credit) = self { credit } else { 0 } }
  }

  /// The lane's task type, target (key and host) and limit.
  let profile: LaneProfile
  /// Which nodes the tasks should avoid because of known problems.
  let preference: NodePreference
  private let waitingCount: Int
  private let isRepeatable: Bool
  /// Whether the tasks are flows, which make several requests each.
  private let isFlow: Bool
  /// The ID of the tasks' key, or of their host if they have no key. Nil if the key table has no such entry.
  private let effectiveKeyID: KeyID?
  private let hostID: KeyID?

  /// - Parameter waiting: the number of tasks that could be sent together, starting with the task at `index`.
  init(_ index: Int, in batch: BatchID, waiting: Int, _ ledger: borrowing Ledger) {
    let task = ledger.batches[batch].tasks[index]
    let profile = ledger.batches[batch].profile(of: task.lane)
    let effectiveKeyID = profile.target.effectiveKey.flatMap { ledger.keys.id(of: $0) }
    self.profile = profile
    self.waitingCount = waiting
    self.effectiveKeyID = effectiveKeyID
    isRepeatable = task.followsType ? ledger.nodes[profile.type].isRepeatable : task.isRepeatable
    isFlow = ledger.nodes[profile.type].isFlow
    let host = ledger.batches[batch].lanes[task.lane.offset].host
    preference = NodePreference(profile.type, of: batch, target: profile.target, host: host, ledger)
    hostID = profile.target.host.flatMap { $0 == profile.target.effectiveKey ? effectiveKeyID : ledger.keys.id(of: $0) }
  }

  /// Returns nil if the lane is empty.
  init?(_ ref: LaneRef, _ ledger: borrowing Ledger) {
    guard let first = ledger.batches[ref.batch].firstTask(in: ref.lane) else { return nil }
    self.init(first, in: ref.batch, waiting: Int(ledger.batches[ref.batch].lanes[ref.lane.offset].count), ledger)
  }

  /// Whether nothing ties the tasks to a particular node. Repeatable flows spend most of their time waiting, so they
  /// are spread over all nodes even if they have a host.
  var runsAnywhere: Bool {
    profile.target.key == nil && profile.limit == nil && (profile.target.host == nil || isFlow && isRepeatable)
      && !preference.hasMoved
  }

  /// The node that holds the key's lease, provided that some of the key's tasks are outstanding.
  func leaseHolder(_ ledger: borrowing Ledger) -> NodeID? {
    guard profile.limit != nil, let effectiveKeyID, ledger.keys.activity(of: effectiveKeyID).occupancy.outstanding > 0
    else {
      return nil
    }
    return ledger.nodes.contains(ledger.keys[effectiveKeyID].leaseHolder)
      ? ledger.keys[effectiveKeyID].leaseHolder : nil
  }

  /// Whether a single task may be sent directly to the node. Tasks normally go through the scheduler's run queues,
  /// which check the task type and the capacity of worker processes, so this method repeats those checks.
  func admitsOne(on node: NodeID, sendsAhead: Bool, _ ledger: borrowing Ledger) -> Bool {
    preference.permits(node, ledger) && canStart(on: node, sendsAhead: sendsAhead, ledger)
  }

  /// Whether a task may be sent to `node` as a probe, to test whether the node has recovered. A custom key keeps its
  /// tasks on one node (`home`), so such a task may probe only a node that the key would return to after recovery.
  func admitsProbe(on node: NodeID, home: NodeID, _ ledger: borrowing Ledger) -> Bool {
    guard !ledger.hasFailedStore(for: profile.type, on: node), canStart(on: node, sendsAhead: true, ledger) else {
      return false
    }
    guard profile.target.hasCustomKey, let key = profile.target.key else { return true }
    return key.score(ofNodeWithSeed: ledger.nodes[node].seed) >= key.score(ofNodeWithSeed: ledger.nodes[home].seed)
  }

  /// Whether the node runs the task type, and its worker processes and the tasks' limits allow one more task.
  private func canStart(on node: NodeID, sendsAhead: Bool, _ ledger: borrowing Ledger) -> Bool {
    ledger.nodes.node(node, runs: profile.type)
      && ledger.nodes[node].workerCredit(for: ledger.nodes[profile.type].name) > 0
      && verdict(on: node, sendsAhead: sendsAhead, ledger).credit > 0
  }

  /// Decides how many tasks may be sent to the node now. This checks the key's pause, then its limit, then the node's
  /// connections to the host.
  ///
  /// - Parameter sendsAhead: whether the task may wait on the node. Pass false if it is useful only when it starts
  ///   immediately.
  func verdict(on node: NodeID, sendsAhead: Bool = true, _ ledger: borrowing Ledger) -> Verdict {
    guard let effectiveKey = profile.target.effectiveKey else { return .send(.max) }
    // The key is paused by a `Retry-After` response.
    if profile.target.key != nil, let effectiveKeyID, case let end = ledger.keys[effectiveKeyID].pausedUntil,
      end > ledger.now
    {
      return .wait(Obstacle(key: effectiveKey, reason: .backoff, until: end))
    }
    let (byLimit, retryAt) = limitCredit(of: effectiveKey, on: node, sendsAhead: sendsAhead, ledger)
    guard byLimit > 0 else {
      return .wait(
        Obstacle(key: effectiveKey, reason: holdReason(of: effectiveKeyID, ledger) ?? .limit, until: retryAt))
    }
    guard let host = profile.target.host else { return .send(byLimit) }
    let backlog = hostID.map { ledger.keys[$0].backlog(on: node, port: profile.port) } ?? Backlog()
    // The host's tasks were moved to another node during an outage, so the host gets one task at a time until `end`.
    if let end = preference.trialEnd {
      return backlog.occupancy.outstanding == 0 ? .send(1) : .wait(Obstacle(key: host, reason: .hostDown, until: end))
    }
    guard let slots = ledger.nodes[node].report.connectionsPerHost else { return .send(byLimit) }
    let byHost = connectionCredit(backlog, slots: slots)
    guard byHost <= 0 else { return .send(min(byLimit, byHost)) }
    let hostHoldReason = holdReason(of: hostID, ledger)
    // `isLocal` lets the tasks spill (overflow) to a second node, which would make a limited key's lease alternate
    // between the nodes. So tasks with a limit may spill only if started tasks occupy at least half of this node's
    // connections to the host.
    let isBusy = profile.limit == nil || (backlog.occupancy.outstanding - backlog.occupancy.unstarted) * 2 >= slots
    return .wait(Obstacle(key: host, reason: hostHoldReason ?? .connection, isLocal: hostHoldReason == nil && isBusy))
  }

  private func holdReason(of key: KeyID?, _ ledger: borrowing Ledger) -> HoldReason? {
    key.flatMap { ledger.keys[$0].hostProblem }
  }

  /// Returns how many tasks the key's rate and concurrency limit allows now. If the rate allows none, `retryAt` is when
  /// to try again.
  private func limitCredit(
    of effectiveKey: TaskKey, on node: NodeID, sendsAhead: Bool, _ ledger: borrowing Ledger
  ) -> (Int, retryAt: Instant?) {
    guard let limit = profile.limit else { return (.max, nil) }
    var lookahead = Lookahead.none
    if sendsAhead {
      // The lookahead is how far ahead of their start time tasks may be sent. It is short for tasks that must not run
      // twice, and on a crowded node (one that is more than half full).
      lookahead = !isRepeatable ? .unrepeatable : ledger.nodes[node].isCrowded ? .crowded : .repeatable
    } else if let effectiveKeyID, ledger.keys.activity(of: effectiveKeyID).occupancy.gated > 0 {
      // Tasks that already wait at a gate are about to use up the limit.
      return (0, nil)
    }
    return ledger.keys.limiter(of: effectiveKey, effectiveKeyID).credit(
      limit, waiting: waitingCount, lookahead, at: ledger.now)
  }

  /// Returns how many more tasks the node may be sent, given that it has `slots` connections to the host. `backlog`
  /// counts the node's current tasks for that host.
  private func connectionCredit(_ backlog: Backlog, slots: Int) -> Int {
    guard isFlow else { return backlog.credit(slots: slots, initialQueue: 0, trustsReports: true) }
    guard !isRepeatable else { return .max }
    // A flow that has started holds no connection between its requests. So limit only the flows that have not started,
    // excluding those that wait at the gate.
    let queue = max(1, slots / 2)
    let credit = queue - (backlog.occupancy.unstarted - backlog.occupancy.gated)
    // Refill only once a quarter of the queue is free, to avoid tiny shards.
    return credit * 4 >= queue ? credit : 0
  }
}
