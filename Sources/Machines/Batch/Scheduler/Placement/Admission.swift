import Clockwork
import Messages

/// Whether a lane's key and host allow its tasks to go to a node. The node's own credit is a separate question.
struct Admission {
  /// Why no task may go, and at which key the lane has to wait.
  struct Obstacle {
    let key: TaskKey
    let reason: HoldReason
    /// When time alone removes it.
    var until: Instant?
    /// The node's connections are the bottleneck, so another node may help.
    var isLocal = false
  }

  enum Verdict {
    case send(Int)
    case wait(Obstacle)

    var credit: Int { if case .send(let credit) = self { credit } else { 0 } }
  }

  let profile: LaneProfile
  let preference: NodePreference
  private let waiting: Int
  private let isRepeatable: Bool
  private let isFlow: Bool
  private let subjectID: KeyID?
  private let hostID: KeyID?

  /// - Parameter waiting: the tasks that could go together, of which `index` is the first.
  init(_ index: Int, in batch: BatchID, waiting: Int, _ ledger: borrowing Ledger) {
    let task = ledger.batches[batch].tasks[index]
    let profile = ledger.batches[batch].profile(of: task.lane)
    let subjectID = profile.target.subject.flatMap { ledger.keys.id(of: $0) }
    (self.profile, self.waiting, self.subjectID) = (profile, waiting, subjectID)
    isRepeatable = task.followsType ? ledger.nodes[profile.type].isRepeatable : task.isRepeatable
    isFlow = ledger.nodes[profile.type].isFlow
    let host = ledger.batches[batch].lanes[task.lane.offset].host
    preference = NodePreference(
      profile.type, of: batch, target: profile.target, host: host, needsGate: profile.needsGate, ledger)
    hostID = profile.target.host.flatMap { $0 == profile.target.subject ? subjectID : ledger.keys.id(of: $0) }
  }

  /// Nil for an empty lane.
  init?(_ ref: LaneRef, _ ledger: borrowing Ledger) {
    guard let first = ledger.batches[ref.batch].firstTask(in: ref.lane) else { return nil }
    self.init(first, in: ref.batch, waiting: Int(ledger.batches[ref.batch].lanes[ref.lane.offset].count), ledger)
  }

  /// Whether nothing ties the tasks to a node. Repeatable flows mostly wait, so they are spread like other tasks.
  var runsAnywhere: Bool {
    profile.target.key == nil && profile.limit == nil && (profile.target.host == nil || isFlow && isRepeatable)
      && !preference.hasMoved
  }

  /// The node that has the key's lease and some of its tasks.
  func leaseHolder(_ ledger: borrowing Ledger) -> NodeID? {
    guard profile.limit != nil, let subjectID, ledger.keys.activity(of: subjectID).occupancy.outstanding > 0 else {
      return nil
    }
    return ledger.nodes.contains(ledger.keys[subjectID].holder) ? ledger.keys[subjectID].holder : nil
  }

  func permits(_ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    supportsLimit(node, ledger) && preference.permits(node, ledger)
  }

  func supportsLimit(_ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    !profile.needsGate || ledger.nodes[node].report.enforcesLimits
  }

  /// For a task that is sent outside the run queues, which check the type and the worker themselves.
  func admitsOne(on node: NodeID, sendsAhead: Bool, _ ledger: borrowing Ledger) -> Bool {
    preference.permits(node, ledger) && canStart(on: node, sendsAhead: sendsAhead, ledger)
  }

  /// A custom key keeps its tasks on one node, so it probes only a node that it will return to.
  func admitsProbe(on node: NodeID, home: NodeID, _ ledger: borrowing Ledger) -> Bool {
    guard !ledger.hasFailedStore(for: profile.type, on: node), canStart(on: node, sendsAhead: true, ledger) else {
      return false
    }
    guard profile.target.hasCustomKey, let key = profile.target.key else { return true }
    return key.score(ofNodeWithSeed: ledger.nodes[node].seed) >= key.score(ofNodeWithSeed: ledger.nodes[home].seed)
  }

  private func canStart(on node: NodeID, sendsAhead: Bool, _ ledger: borrowing Ledger) -> Bool {
    ledger.nodes.node(node, runs: profile.type) && supportsLimit(node, ledger)
      && ledger.nodes[node].workerCredit(for: ledger.nodes[profile.type].name) > 0
      && verdict(on: node, sendsAhead: sendsAhead, ledger).credit > 0
  }

  /// - Parameter sendsAhead: false for a task that is of use only if it starts at once.
  func verdict(on node: NodeID, sendsAhead: Bool = true, _ ledger: borrowing Ledger) -> Verdict {
    guard let subject = profile.target.subject else { return .send(.max) }
    if profile.target.key != nil, let subjectID, case let end = ledger.keys[subjectID].pausedUntil, end > ledger.now {
      return .wait(Obstacle(key: subject, reason: .backoff, until: end))
    }
    let (byLimit, retryAt) = limitCredit(of: subject, on: node, sendsAhead: sendsAhead, ledger)
    guard byLimit > 0 else {
      return .wait(Obstacle(key: subject, reason: health(of: subjectID, ledger) ?? .limit, until: retryAt))
    }
    guard let host = profile.target.host else { return .send(byLimit) }
    let backlog = hostID.map { ledger.keys[$0].backlog(on: node, port: profile.port) } ?? Backlog()
    if let end = preference.trialEnd {
      return backlog.occupancy.outstanding == 0 ? .send(1) : .wait(Obstacle(key: host, reason: .hostDown, until: end))
    }
    guard let slots = ledger.nodes[node].report.connectionsPerHost else { return .send(byLimit) }
    let byHost = connectionCredit(backlog, slots: slots, hasGate: ledger.nodes[node].report.enforcesLimits)
    guard byHost <= 0 else { return .send(min(byLimit, byHost)) }
    let health = health(of: hostID, ledger)
    // A second node makes a limited key's lease rotate, so it needs proof that the connections are in use.
    let isBusy = profile.limit == nil || (backlog.occupancy.outstanding - backlog.occupancy.unstarted) * 2 >= slots
    return .wait(Obstacle(key: host, reason: health ?? .connection, isLocal: health == nil && isBusy))
  }

  private func health(of key: KeyID?, _ ledger: borrowing Ledger) -> HoldReason? {
    key.flatMap { ledger.keys[$0].health }
  }

  private func limitCredit(
    of subject: TaskKey, on node: NodeID, sendsAhead: Bool, _ ledger: borrowing Ledger
  ) -> (Int, retryAt: Instant?) {
    guard let limit = profile.limit else { return (.max, nil) }
    let isGated = ledger.nodes[node].report.enforcesLimits && subjectID.map { ledger.keys[$0].ungated == 0 } ?? true
    var lookahead = Lookahead.none
    if isGated, sendsAhead {
      lookahead = !isRepeatable ? .unrepeatable : ledger.nodes[node].isCrowded ? .crowded : .repeatable
    } else if let subjectID, ledger.keys.activity(of: subjectID).occupancy.gated > 0 {
      // A gate is about to spend the limit on tasks that it already has.
      return (0, nil)
    }
    return ledger.keys.limiter(of: subject, subjectID).credit(limit, waiting: waiting, lookahead, at: ledger.now)
  }

  private func connectionCredit(_ backlog: Backlog, slots: Int, hasGate: Bool) -> Int {
    guard isFlow else { return backlog.credit(slots: slots, initialQueue: 0, trustsReports: hasGate) }
    guard !isRepeatable else { return .max }
    // A flow that has started holds no connection between its requests.
    let queue = max(1, slots / 2)
    let credit = queue - (backlog.occupancy.unstarted - backlog.occupancy.gated)
    return credit * 4 >= queue ? credit : 0
  }
}
