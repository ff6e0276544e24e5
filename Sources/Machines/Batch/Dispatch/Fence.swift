package import Clockwork
package import Messages

/// The state machine that decides whether a coordinator process may use the nodes (fencing). Two processes can run on
/// copies of the same data, for example after a backup is restored, and would then send the same tasks.
///
/// To prevent that, each node obeys only one of those processes, called the holder. This machine handles each node in
/// three steps. It inspects the node (reads who the holder is and what data the node has seen), claims it (becomes the
/// holder by compare-and-set), and admits it (clears it for use).
///
/// A term (`JournalTerm`) identifies this process by an increasing epoch and a random token. A twin is another live
/// process of the same coordinator. The rules are:
///
/// - If a node has seen newer data, or is still in contact with a twin, no node is claimed. The unfinished batches are
///   put in doubt, which pauses them because their tasks may have run elsewhere.
/// - A claim erases that evidence, so no claim is made before the pause and the term are durable.
/// - No task is sent until the live nodes are claimed; see `ClaimBarrier`.
/// - Once a node has obeyed this process, a refusal from that node means that there is a successor. This process is
///   then deposed, and never tries to win the node back with a higher epoch.
package struct Fence: Sendable {
  /// How far a node has progressed toward admission. `request` is the number of the request in flight.
  private enum Phase: Sendable {
    case inspecting(request: Int)
    /// The node is inspected again at this time, because a request failed or the node obeys another process.
    case backingOff(until: Instant)
    /// The node has reported its holder and the data that it has seen, and has not been claimed yet.
    case inspected(ClaimRecord)
    case claiming(request: Int)
  }

  private struct Node: Sendable {
    /// Identifies the node's process, so that a restart can be detected.
    let process: UInt64?
    /// Whether `Effect.skip` has been emitted, because the node obeys another process.
    var isSkipped = false
    var phase = Phase.inspecting(request: 0)
    /// Whether the node's latest response reported a live twin.
    var reportsTwin = false

    var isInspected: Bool { if case .inspected = phase { true } else { false } }
    var record: ClaimRecord? { if case .inspected(let record) = phase { record } else { nil } }
  }

  private enum Timer: Sendable {
    case inspect(String)
    /// Retry saving the term.
    case store
    /// Only wakes the machine, so that it checks its deadlines again.
    case review
  }

  /// An operator's decision to take over with this copy of the data.
  private struct TakeoverChoice: Sendable {
    /// Whether the items of pools (shared lists of values that tasks draw from) may be used, although another process
    /// may have used them.
    let reusesItems: Bool
  }

  /// How long to wait for the remaining nodes after the first one is seen. Longer than a node's liveness probe of a
  /// twin.
  private static let checkWait = ClaimRequest.probeTimeout + .seconds(1)
  private static let inspectionRetryDelay = Duration.milliseconds(500)
  private static let storeRetryDelay = Duration.seconds(1)
  /// Bounds the memory of `obedientNodes`, which is cleared when it reaches this size.
  private static let maxObedientNodes = 100_000

  /// Whether this process may use the nodes. It starts as `checking` (the initial check, which inspects the nodes
  /// before any is claimed). It becomes `active` unless the check finds a `twin`, or finds this copy of the data
  /// `stale`.
  package private(set) var standing = Standing.checking
  /// Whether webhooks may be sent. False while the batches may belong to another coordinator, which sends their
  /// webhooks itself.
  package private(set) var sendsWebhooks = false
  /// The cluster's members, which the initial check and `barrier` wait for. Nil if none is known. The caller keeps this
  /// up to date while `watchesNodes` is true.
  package var expectedNodes: [String]?
  /// The term as it is durably saved.
  private var term: JournalTerm
  /// The term including changes that still have to be saved.
  private var nextTerm: JournalTerm
  /// The term that is being saved, if any.
  private var storing: JournalTerm?
  /// The length of each unfinished batch's result log when the process started. A node that has seen a longer log has
  /// seen newer data.
  private let durableBytes: [UUIDv7: Int]
  /// The webhooks and pools that existed when the process started. They are put in doubt along with the batches,
  /// because another process may have sent or used them.
  private let inherited: DataDoubt
  /// Holds back all tasks until the live nodes are claimed. It is closed while tasks are held back.
  private var barrier: ClaimBarrier
  /// When `barrier` is next checked.
  private var nextReview: Instant?
  /// The nodes that are not admitted yet.
  private var nodes: [String: Node] = [:]
  /// The nodes that have obeyed this process, each with the ID of the node's process if known. A later refusal from one
  /// of these nodes proves that there is a successor. Entries outlive cluster membership, because a coordinator that
  /// was frozen considers its nodes dead.
  private var obedientNodes: [String: UInt64?] = [:]
  /// The progress of `Effect.doubt`, which pauses the unfinished batches.
  private var doubt: (isRequested: Bool, isDurable: Bool) = (false, false)
  /// An operator's request to take over, kept while the nodes are inspected again. It lets this process become active
  /// despite newer data.
  private var choice: TakeoverChoice?
  /// Whether a rival (a twin, or a process with newer data) was found. Becoming active then overrules the rival's term.
  private var hasRival = false
  /// Whether the database that the coordinators share has lost commits. Newer data on a node then refers to those
  /// commits, and does not indicate another coordinator.
  private let hasLostCommits: Bool
  /// When the initial check stops waiting for more nodes to respond.
  private var checkDeadline: Instant?
  /// The end of the startup period in which webhooks are held back, so that the nodes have time to report a rival.
  private let holdsWebhooksUntil: Instant
  /// The number of the most recent inspection or claim request.
  private var lastRequest = 0
  private var timers = Timers<Timer>()

  /// The first input must be `Input.wake`.
  package init(term: JournalTerm, durableBytes: [UUIDv7: Int], inherited: DataDoubt = DataDoubt(), at now: Instant) {
    self.term = term
    nextTerm = term
    self.durableBytes = durableBytes
    holdsWebhooksUntil = now + Self.checkWait
    self.inherited = inherited
    // A shared database rules out a twin, so a restored term there means that the database has lost commits.
    hasLostCommits = term.isRestored && !term.mayHaveTwin
    barrier = ClaimBarrier(isNeeded: term.mayHaveTwin && !durableBytes.isEmpty)
    nextTerm.isUnsaved = false
    // A transient term has no history to compare with the nodes' records, so the initial check is skipped.
    if term.isTransient { standing = .active } else { timers.add(holdsWebhooksUntil, .review) }
  }

  /// How this process identifies itself in its requests to nodes.
  package var sender: ShardSender { ShardSender(name: term.identity, epoch: term.epoch, token: term.token) }
  /// The webhooks and pools that another process may have sent or used.
  package var dataDoubt: DataDoubt { nextTerm.doubt }
  /// Whether the machine is waiting for nodes, and so needs `expectedNodes` to be up to date.
  package var watchesNodes: Bool { standing == .checking || barrier.isClosed }

  package mutating func handle(_ input: Input, at now: Instant, into effects: inout [Effect]) {
    guard !standing.isDeposed else { return }
    let before = (standing, sendsWebhooks, dataDoubt)
    fireTimers(at: now, into: &effects)
    if term.isRestored { requestDoubt(.restored, into: &effects) }
    apply(input, at: now, into: &effects)
    switch standing {
    case .checking: check(at: now, into: &effects)
    // A twin that has stopped may only be restarting, so this process does not take over by itself.
    case .twin(let node): if nodeReportingTwin == nil { standing = .stale(node: node) }
    case .stale: if let node = nodeReportingTwin { standing = .twin(node: node) }
    case .active, .deposed: break
    }
    if standing == .active {
      if barrier.close(at: now) { effects.append(.holdTasks) }
      claimNodes(at: now, into: &effects)
    }
    if standing == .active, barrier.isClosed { reviewBarrier(at: now, into: &effects) }
    if nextTerm != term, storing == nil, !standing.isDeposed {
      storing = nextTerm
      effects.append(.store(nextTerm))
    }
    // During the initial check, webhooks are sent unless this copy of the data may be outdated.
    sendsWebhooks = standing == .active || standing == .checking && !doubtsData(at: now)
    if before != (standing, sendsWebhooks, dataDoubt) { effects.append(.changed) }
    if let due = timers.takeWakeupRequest() { effects.append(.wake(at: due)) }
  }

  private mutating func apply(_ input: Input, at now: Instant, into effects: inout [Effect]) {
    switch input {
    case .nodeSeen(let name, let process):
      guard nodes[name] == nil || nodes[name]?.process != process else { return }
      nodes[name] = Node(process: process)
      inspect(name, into: &effects)
    case .nodeGone(let name): nodes[name] = nil
    case .inspected(let name, let request, let record):
      guard case .inspecting(request)? = nodes[name]?.phase else { return }
      handleInspection(record, of: name, at: now)
    case .claimed(let name, let request, let isGranted):
      guard case .claiming(request)? = nodes[name]?.phase else { return }
      if isGranted { admit(name, into: &effects) } else { backOff(name, at: now) }
    case .nodeRestarted(let name, let process):
      if obedientNodes[name] != nil { recordObedience(of: name, process: process) }
    case .refused(let name, let holder):
      if holder.token != term.token, holder.epoch >= term.epoch { standing = .deposed(node: name) }
    case .successorSeen(let name): standing = .deposed(node: name)
    case .stored(let isDurable):
      guard isDurable else { return timers.add(now + Self.storeRetryDelay, .store) }
      term = storing.take() ?? term
    case .doubtRecorded:
      doubt.isDurable = true
      nextTerm.isRestored = false
    case .takeOver(let reusesItems): takeOver(reusesItems: reusesItems, into: &effects)
    case .wake: break
    }
  }

  private mutating func fireTimers(at now: Instant, into effects: inout [Effect]) {
    while let timer = timers.popExpired(at: now) {
      switch timer {
      case .inspect(let name):
        if case .backingOff(let due)? = nodes[name]?.phase, due <= now { inspect(name, into: &effects) }
      case .store: storing = nil
      case .review: break
      }
    }
  }

  // MARK: Inspecting

  private mutating func inspect(_ name: String, into effects: inout [Effect]) {
    lastRequest += 1
    nodes[name]?.phase = .inspecting(request: lastRequest)
    // Until this process is active, ask the node to test whether the current holder is alive, if a twin is possible.
    let probes = standing != .active && (term.mayHaveTwin || term.mayBeCopy)
    effects.append(.inspect(name, request: lastRequest, probes: probes))
  }

  private mutating func handleInspection(_ record: ClaimRecord?, of name: String, at now: Instant) {
    guard let record else { return backOff(name, at: now) }
    let reportsTwin = record.isHolderAlive && record.holder?.token != term.token && standing != .active
    nodes[name]?.phase = .inspected(record)
    nodes[name]?.reportsTwin = reportsTwin
    if reportsTwin { backOff(name, at: now) }
  }

  private mutating func backOff(_ name: String, at now: Instant) {
    nodes[name]?.phase = .backingOff(until: now + Self.inspectionRetryDelay)
    timers.add(now + Self.inspectionRetryDelay, .inspect(name))
  }

  /// Whether the record shows data that this process does not have. That is so if the holder's term is not one of this
  /// journal's previous terms, or if the node has seen a longer result log for some batch. Holders with an epoch below
  /// `horizon` are ignored, because their terms were forgotten or overruled.
  private func isNewer(_ record: ClaimRecord) -> Bool {
    guard !term.isTransient, let holder = record.holder, holder.token != term.token,
      holder.epoch >= nextTerm.horizon
    else { return false }
    // `durableBytes` has only this process's unfinished batches. For any other batch, `.max` makes the comparison
    // false.
    return !term.descends(from: holder.token) || record.durableBytes.contains { $1 > durableBytes[$0] ?? .max }
  }

  // MARK: Before the first claim

  private var nodeReportingTwin: String? { nodes.lazy.filter(\.value.reportsTwin).map(\.key).min() }

  /// Whether this copy of the data may be outdated, as far as is known during the initial check. That is so if a rival
  /// was found, if the batches were put in doubt, or if there are nodes and they have not had time to respond.
  private func doubtsData(at now: Instant) -> Bool {
    hasRival || doubt.isRequested || now < holdsWebhooksUntil && (expectedNodes?.isEmpty == false || !nodes.isEmpty)
  }

  /// Decides, once enough nodes have responded, whether this process becomes active or has found a twin or newer data.
  private mutating func check(at now: Instant, into effects: inout [Effect]) {
    if let node = nodeReportingTwin { return hold(.twin(node: node), .twin, into: &effects) }
    guard !nodes.isEmpty else { return }
    if checkDeadline == nil {
      checkDeadline = now + Self.checkWait
      timers.add(now + Self.checkWait, .review)
    }
    // A journal that has never been used has nothing to compare.
    let isNew = term.previousTerms.isEmpty && durableBytes.isEmpty
    let isComplete = nodes.values.allSatisfy(\.isInspected) && expectedNodes?.allSatisfy { nodes[$0] != nil } ?? true
    // Decide once all nodes are inspected, there is nothing to compare, or the deadline has passed. In each case, at
    // least one node must have responded.
    guard isComplete || isNew || now >= checkDeadline ?? now, case let records = nodes.compactMapValues(\.record),
      !records.isEmpty
    else { return }
    if let node = records.filter({ isNewer($0.value) }).keys.min() {
      // Continue despite the newer data only if an operator chose to, or if lost commits explain it.
      guard choice != nil || hasLostCommits else { return hold(.stale(node: node), .stale, into: &effects) }
      requestDoubt(.stale, into: &effects)
      hasRival = true
    }
    let highest = records.values.compactMap(\.holder?.epoch).max() ?? 0
    if hasRival { nextTerm.overrule(epoch: highest) } else { nextTerm.raise(above: highest) }
    standing = .active
    nextTerm.isImported = false
    nextTerm.mayBeCopy = false
    if let choice = choice.take() { endDoubt(choice) }
  }

  /// Enters a state in which no node is claimed, and puts the data in doubt.
  private mutating func hold(_ standing: Standing, _ cause: BatchDoubt.Cause, into effects: inout [Effect]) {
    self.standing = standing
    choice = nil
    hasRival = true
    nextTerm.doubt.widen(to: inherited)
    requestDoubt(cause, into: &effects)
  }

  /// Handles an operator's request to take over. The nodes are inspected again, because the twin may have come back.
  private mutating func takeOver(reusesItems: Bool, into effects: inout [Effect]) {
    if case .twin = standing { return }
    let choice = TakeoverChoice(reusesItems: reusesItems || self.choice?.reusesItems == true)
    endDoubt(choice)
    if standing != .active { self.choice = choice }
    guard case .stale = standing else { return }
    standing = .checking
    checkDeadline = nil
    for name in nodes.keys.sorted() { inspect(name, into: &effects) }
  }

  /// Lets the held-back webhooks be sent. If the operator chose to reuse items, no data remains in doubt.
  private mutating func endDoubt(_ choice: TakeoverChoice) {
    nextTerm.doubt.lastBatch = nil
    if choice.reusesItems { nextTerm.doubt = DataDoubt() }
  }

  /// Puts the data in doubt and asks for the unfinished batches to be paused, at most once per process.
  private mutating func requestDoubt(_ cause: BatchDoubt.Cause, into effects: inout [Effect]) {
    guard !doubt.isRequested else { return }
    doubt.isRequested = true
    nextTerm.doubt.widen(to: inherited)
    effects.append(.doubt(cause))
  }

  // MARK: Claiming

  /// Claims the inspected nodes. A node that shows newer data under an equal or higher epoch either deposes this
  /// process or is skipped.
  private mutating func claimNodes(at now: Instant, into effects: inout [Effect]) {
    let records = nodes.compactMapValues(\.record).sorted { $0.key < $1.key }
    for (name, record) in records {
      guard let holder = record.holder, holder.token != term.token else { continue }
      if isNewer(record) {
        guard holder.epoch < nextTerm.epoch else {
          // The holder has newer data and an epoch at least as high. It is a successor if this process is still making
          // its first claims, or if the node obeyed this process before.
          if barrier.isClosed || hasObeyed(name) { return standing = .deposed(node: name) }
          skip(name, at: now, into: &effects)
          continue
        }
        requestDoubt(.stale, into: &effects)
      }
      nextTerm.raise(above: holder.epoch)
    }
    // Claim only after the term, and the pause if one was requested, are durable.
    guard nextTerm == term, doubt.isDurable == doubt.isRequested else { return }
    for (name, record) in records where nodes[name]?.record != nil {
      lastRequest += 1
      nodes[name]?.phase = .claiming(request: lastRequest)
      effects.append(.claim(name, request: lastRequest, ClaimRequest(sender: sender, revision: record.revision)))
    }
  }

  /// Whether the node's current process has obeyed this coordinator process. An unknown process ID counts as a match.
  private func hasObeyed(_ name: String) -> Bool {
    guard let process = obedientNodes[name] else { return false }
    return process == nil || process == nodes[name]?.process
  }

  /// Leaves unused a node that obeys another process. That process may have been only a trial run on a copy of the
  /// data. A real successor would claim the other nodes too, and their refusals would depose this process. The node is
  /// inspected again later, because restarting the node clears its claim.
  private mutating func skip(_ name: String, at now: Instant, into effects: inout [Effect]) {
    if nodes[name]?.isSkipped == false { effects.append(.skip(name)) }
    nodes[name]?.isSkipped = true
    backOff(name, at: now)
  }

  /// Lets tasks be sent if `barrier` can open, or else schedules its next check.
  private mutating func reviewBarrier(at now: Instant, into effects: inout [Effect]) {
    if let unclaimed = barrier.open(alive: expectedNodes ?? [], waiting: nodes.keys, at: now) {
      return effects.append(.releaseTasks(unclaimed: unclaimed))
    }
    guard nextReview ?? now <= now else { return }
    nextReview = now + ClaimBarrier.reviewInterval
    timers.add(now + ClaimBarrier.reviewInterval, .review)
  }

  /// Clears the node for use.
  private mutating func admit(_ name: String, into effects: inout [Effect]) {
    let process = nodes.removeValue(forKey: name)?.process
    recordObedience(of: name, process: process)
    barrier.recordClaim(of: name)
    effects.append(.admit(name))
  }

  private mutating func recordObedience(of name: String, process: UInt64?) {
    if obedientNodes.count >= Self.maxObedientNodes, obedientNodes[name] == nil { obedientNodes = [:] }
    obedientNodes.updateValue(process, forKey: name)
  }
}
