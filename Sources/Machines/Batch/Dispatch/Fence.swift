package import Clockwork
package import Messages

/// Decides whether a coordinator may use the nodes, given that copies of its data may run elsewhere. A machine.
///
/// It inspects the nodes before it claims any. If one has seen newer data, or still hears from a twin, it claims none
/// and has its batches paused. A claim erases that evidence, so none is made before the pause and the term are durable.
/// No task is sent until the live nodes are claimed: see `ClaimBarrier`.
/// Once a node has obeyed this process, a refusal from it means that there is a successor, which is never outbid.
package struct Fence: Sendable {
  private enum Phase: Sendable {
    case inspecting(request: Int)
    case backingOff(until: Instant)
    case inspected(ClaimRecord)
    case claiming(request: Int)
  }

  private struct Node: Sendable {
    let keepsClaims: Bool
    let process: UInt64?
    var isSkipped = false
    var phase = Phase.inspected(ClaimRecord())
    /// As of its latest response.
    var hearsTwin = false

    var isInspected: Bool { if case .inspected = phase { true } else { false } }
    var record: ClaimRecord? { if case .inspected(let record) = phase { record } else { nil } }
  }

  private enum Timer: Sendable {
    case inspect(String)
    case store
    /// Only makes the machine look at the time.
    case review
  }

  private struct Choice: Sendable {
    let reusesItems: Bool
  }

  /// How long the first nodes' responses wait for the others'. Longer than a probe.
  private static let checkWait = ClaimRequest.probeTimeout + .seconds(1)
  private static let inspectionPause = Duration.milliseconds(500)
  private static let storePause = Duration.seconds(1)
  private static let obedientKept = 100_000

  package private(set) var standing = Standing.checking
  /// False while the batches may be another coordinator's, which sends their webhooks itself.
  package private(set) var sendsWebhooks = false
  /// The nodes in the cluster; nil if none is known. The shell keeps it current while `watchesNodes`.
  package var expectedNodes: [String]?
  /// As it is stored, and as it has to be.
  private var term: JournalTerm
  private var nextTerm: JournalTerm
  private var storing: JournalTerm?
  /// By unfinished batch, the length of its results log when the process started.
  private let durableBytes: [UUIDv7: Int]
  /// The webhooks and pools that existed then.
  private let inherited: DataDoubt
  private var barrier: ClaimBarrier
  private var nextReview: Instant?
  /// Those that are not admitted.
  private var nodes: [String: Node] = [:]
  /// By node, the process that has obeyed, if known. It outlives membership, because a coordinator that was frozen
  /// takes its nodes for dead.
  private var obedient: [String: UInt64?] = [:]
  private var doubt: (isRequested: Bool, isDurable: Bool) = (false, false)
  /// The operator has asked to take over, and the nodes are being inspected.
  private var choice: Choice?
  /// It has found a twin or newer data, so becoming active overrules another coordinator.
  private var hasRival = false
  /// The group's own database has lost commits. They are what nodes know of, and no other coordinator has them.
  private let hasLostCommits: Bool
  private var checkEnds: Instant?
  private let quietUntil: Instant
  private var lastRequest = 0
  private var timers = Timers<Timer>()

  /// Feed it `wake` first.
  package init(term: JournalTerm, durableBytes: [UUIDv7: Int], inherited: DataDoubt = DataDoubt(), at now: Instant) {
    (self.term, nextTerm, self.durableBytes, quietUntil) = (term, term, durableBytes, now + Self.checkWait)
    (self.inherited, hasLostCommits) = (inherited, term.isRestored && !term.mayHaveTwin)
    barrier = ClaimBarrier(isNeeded: term.mayHaveTwin && !durableBytes.isEmpty)
    nextTerm.isUnsaved = false
    if term.isTransient { standing = .active } else { timers.add(quietUntil, .review) }
  }

  package var sender: ShardSender { ShardSender(name: term.identity, epoch: term.epoch, token: term.token) }
  package var dataDoubt: DataDoubt { nextTerm.doubt }
  package var watchesNodes: Bool { standing == .checking || barrier.isClosed }

  package mutating func handle(_ input: Input, at now: Instant, into effects: inout [Effect]) {
    guard !standing.isDeposed else { return }
    let before = (standing, sendsWebhooks, dataDoubt)
    fireTimers(at: now, into: &effects)
    if term.isRestored { requestDoubt(.restored, into: &effects) }
    take(input, at: now, into: &effects)
    switch standing {
    case .checking: check(at: now, into: &effects)
    // A twin that has stopped may only be restarting, so this process does not take over by itself.
    case .twin(let node): if twinWitness == nil { standing = .stale(node: node) }
    case .stale: if let node = twinWitness { standing = .twin(node: node) }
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
    sendsWebhooks = standing == .active || standing == .checking && !doubtsData(at: now)
    if before != (standing, sendsWebhooks, dataDoubt) { effects.append(.changed) }
    if let due = timers.takeWakeupRequest() { effects.append(.wake(at: due)) }
  }

  private mutating func take(_ input: Input, at now: Instant, into effects: inout [Effect]) {
    switch input {
    case .nodeSeen(let name, let keepsClaims, let process):
      guard nodes[name]?.keepsClaims != keepsClaims || nodes[name]?.process != process else { return }
      nodes[name] = Node(keepsClaims: keepsClaims, process: process)
      inspect(name, into: &effects)
    case .nodeGone(let name): nodes[name] = nil
    case .inspected(let name, let request, let record):
      guard case .inspecting(request)? = nodes[name]?.phase else { return }
      take(record, of: name, at: now)
    case .claimed(let name, let request, let isGranted):
      guard case .claiming(request)? = nodes[name]?.phase else { return }
      if isGranted { admit(name, hasObeyed: true, into: &effects) } else { backOff(name, at: now) }
    case .obeyed(let name): if obedient[name] == nil { noteObedience(of: name, process: nil) }
    case .nodeRestarted(let name, let process): if obedient[name] != nil { noteObedience(of: name, process: process) }
    case .refused(let name, let holder): takeRefusal(by: name, holder)
    case .stored(let isDurable):
      guard isDurable else { return timers.add(now + Self.storePause, .store) }
      term = storing.take() ?? term
    case .doubted: (doubt.isDurable, nextTerm.isRestored) = (true, false)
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
    guard nodes[name]?.keepsClaims == true else { return }
    lastRequest += 1
    nodes[name]?.phase = .inspecting(request: lastRequest)
    let probes = standing != .active && (term.mayHaveTwin || term.mayBeCopy)
    effects.append(.inspect(name, request: lastRequest, probes: probes))
  }

  private mutating func take(_ record: ClaimRecord?, of name: String, at now: Instant) {
    guard let record else { return backOff(name, at: now) }
    let hearsTwin = record.isHolderAlive && record.holder?.token != term.token && standing != .active
    nodes[name]?.phase = .inspected(record)
    nodes[name]?.hearsTwin = hearsTwin
    if hearsTwin { backOff(name, at: now) }
  }

  private mutating func backOff(_ name: String, at now: Instant) {
    nodes[name]?.phase = .backingOff(until: now + Self.inspectionPause)
    timers.add(now + Self.inspectionPause, .inspect(name))
  }

  /// Whether the record shows data that this process does not have.
  private func isNewer(_ record: ClaimRecord) -> Bool {
    guard !term.isTransient, let holder = record.holder, let token = holder.token, token != term.token,
      holder.epoch >= nextTerm.horizon
    else { return false }
    return !term.descends(from: token) || record.durableBytes.contains { $1 > durableBytes[$0] ?? .max }
  }

  // MARK: Before the first claim

  private var twinWitness: String? { nodes.lazy.filter(\.value.hearsTwin).map(\.key).min() }

  private func doubtsData(at now: Instant) -> Bool {
    hasRival || doubt.isRequested || now < quietUntil && (expectedNodes?.isEmpty == false || !nodes.isEmpty)
  }

  private mutating func check(at now: Instant, into effects: inout [Effect]) {
    if let node = twinWitness { return hold(.twin(node: node), .twin, into: &effects) }
    guard !nodes.isEmpty else { return }
    if checkEnds == nil {
      checkEnds = now + Self.checkWait
      timers.add(now + Self.checkWait, .review)
    }
    // A journal that has never been used has nothing to compare.
    let isNew = term.earlier.isEmpty && durableBytes.isEmpty
    let isComplete = nodes.values.allSatisfy(\.isInspected) && expectedNodes?.allSatisfy { nodes[$0] != nil } ?? true
    guard isComplete || isNew || now >= checkEnds ?? now, case let records = nodes.compactMapValues(\.record),
      !records.isEmpty
    else { return }
    if let node = records.filter({ isNewer($0.value) }).keys.min() {
      guard choice != nil || hasLostCommits else { return hold(.stale(node: node), .stale, into: &effects) }
      requestDoubt(.stale, into: &effects)
      hasRival = true
    }
    let highest = records.values.compactMap(\.holder?.epoch).max() ?? 0
    if hasRival { nextTerm.overrule(epoch: highest) } else { nextTerm.raise(above: highest) }
    (standing, nextTerm.isImported, nextTerm.mayBeCopy) = (.active, false, false)
    if let choice = choice.take() { endDoubt(choice) }
  }

  private mutating func hold(_ standing: Standing, _ cause: BatchDoubt.Cause, into effects: inout [Effect]) {
    (self.standing, choice, hasRival) = (standing, nil, true)
    nextTerm.doubt.widen(to: inherited)
    requestDoubt(cause, into: &effects)
  }

  /// The twin may have come back, so the nodes are inspected again.
  private mutating func takeOver(reusesItems: Bool, into effects: inout [Effect]) {
    if case .twin = standing { return }
    let choice = Choice(reusesItems: reusesItems || self.choice?.reusesItems == true)
    endDoubt(choice)
    if standing != .active { self.choice = choice }
    guard case .stale = standing else { return }
    (standing, checkEnds) = (.checking, nil)
    for name in nodes.keys.sorted() { inspect(name, into: &effects) }
  }

  private mutating func endDoubt(_ choice: Choice) {
    nextTerm.doubt.lastBatch = nil
    if choice.reusesItems { nextTerm.doubt = DataDoubt() }
  }

  private mutating func requestDoubt(_ cause: BatchDoubt.Cause, into effects: inout [Effect]) {
    guard !doubt.isRequested else { return }
    doubt.isRequested = true
    nextTerm.doubt.widen(to: inherited)
    effects.append(.doubt(cause))
  }

  // MARK: Claiming

  private mutating func claimNodes(at now: Instant, into effects: inout [Effect]) {
    let records = nodes.compactMapValues(\.record).sorted { $0.key < $1.key }
    for (name, record) in records {
      guard let holder = record.holder, holder.token != term.token else { continue }
      if isNewer(record) {
        guard holder.epoch < nextTerm.epoch else {
          if barrier.isClosed || hasObeyed(name) { return standing = .deposed(node: name) }
          skip(name, at: now, into: &effects)
          continue
        }
        requestDoubt(.stale, into: &effects)
      }
      nextTerm.raise(above: holder.epoch)
    }
    guard nextTerm == term, doubt.isDurable == doubt.isRequested else { return }
    for (name, record) in records where nodes[name]?.record != nil {
      guard nodes[name]?.keepsClaims == true else {
        admit(name, hasObeyed: false, into: &effects)
        continue
      }
      lastRequest += 1
      nodes[name]?.phase = .claiming(request: lastRequest)
      effects.append(.claim(name, request: lastRequest, ClaimRequest(sender: sender, revision: record.revision)))
    }
  }

  private func hasObeyed(_ name: String) -> Bool {
    guard let process = obedient[name] else { return false }
    return process == nil || process == nodes[name]?.process
  }

  /// The node may have worked for a copy that was only tried. A real successor claims the other nodes too, and their
  /// refusals depose this process. The node is inspected again, because a restart frees it.
  private mutating func skip(_ name: String, at now: Instant, into effects: inout [Effect]) {
    if nodes[name]?.isSkipped == false { effects.append(.skip(name)) }
    nodes[name]?.isSkipped = true
    backOff(name, at: now)
  }

  private mutating func reviewBarrier(at now: Instant, into effects: inout [Effect]) {
    if let unclaimed = barrier.open(alive: expectedNodes ?? [], waiting: nodes.keys, at: now) {
      return effects.append(.releaseTasks(unclaimed: unclaimed))
    }
    guard nextReview ?? now <= now else { return }
    nextReview = now + ClaimBarrier.reviewInterval
    timers.add(now + ClaimBarrier.reviewInterval, .review)
  }

  private mutating func admit(_ name: String, hasObeyed: Bool, into effects: inout [Effect]) {
    let process = nodes.removeValue(forKey: name)?.process
    if hasObeyed { noteObedience(of: name, process: process) }
    barrier.noteClaim(of: name)
    effects.append(.admit(name))
  }

  private mutating func noteObedience(of name: String, process: UInt64?) {
    if obedient.count >= Self.obedientKept, obedient[name] == nil { obedient = [:] }
    obedient.updateValue(process, forKey: name)
  }

  /// A released node cannot be inspected. If it refuses before it has ever obeyed, it remembers a process of this
  /// journal from a time when the clock was ahead and no term was stored.
  private mutating func takeRefusal(by name: String, _ holder: ClaimHolder) {
    let isRival = holder.token.map { $0 != term.token && holder.epoch >= term.epoch } ?? (holder.epoch > term.epoch)
    guard isRival else { return }
    if holder.token != nil || obedient[name] != nil {
      standing = .deposed(node: name)
    } else {
      nextTerm.raise(above: holder.epoch)
    }
  }
}
