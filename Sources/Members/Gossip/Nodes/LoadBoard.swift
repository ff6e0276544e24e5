package import Clockwork
package import HTTP
import Loop
package import Messages
import Swim

/// What the cluster's nodes say of their load, asked for over HTTP (`GET /status`).
///
/// Guarded by: the loop's thread; each entry asserts it.
package final class LoadBoard: @unchecked Sendable {
  package enum Mode: Sendable {
    /// Every living node each second, and at once when it appears: a coordinator's. In a large fleet, the idle nodes
    /// take turns.
    case follow
    /// Only when somebody wants to see it: a node's.
    case onDemand
  }

  /// What came of asking one node.
  package enum Answer: Sendable {
    case load(MemberLoad)
    /// It did not answer in time, or not as a node does; the reason is for people.
    case none(reason: String)
  }

  /// Asks a member by its name for the status at an address, within a time. It calls back on the loop, after it has
  /// returned. A task for each poll would cost a quarter of an idle coordinator's CPU time.
  package typealias Ask = (String, Authority, Duration, _ then: @escaping (Answer) -> Void) -> Void

  /// A class, so that a poll updates it without further lookups and copies.
  private final class Entry {
    let http: Authority
    /// Identifies the process that `history` is about.
    var started: Int64?
    var history: PollHistory
    var load: MemberLoad?
    var clock = ClockFilter()
    /// The number of the poll that is queued or in progress.
    var poll: Int?
    var lastPoll = 0
    var accusedAt: Instant?

    init(http: Authority, history: PollHistory) { (self.http, self.history) = (http, history) }

    /// Whether its next poll is unlikely to bring news. A node that gossip has accused is likely to be accused again,
    /// and only a recent response defends it.
    func isIdle(at now: Instant) -> Bool {
      guard let load, poll == nil, history.failures == 0 else { return false }
      return load.running + load.queued == 0 && !load.isSlow && !load.isDraining
        && accusedAt.map { now - $0 > accusationMemory } ?? true
    }
  }

  private static let period: Duration = .seconds(1)
  /// A follower waits longer for a node under load than someone who looks at a page.
  private static let followTimeout: Duration = .seconds(5)
  private static let demandTimeout: Duration = .milliseconds(500)
  private static let concurrency = 256
  /// A poll costs about 100 µs of CPU time, so an idle fleet of any size costs a few percent of a core.
  static let idlePollsPerRound = 256
  private static let accusationMemory: Duration = .seconds(120)
  package static let notableSilences = PollHistory.notableFailures

  private let membership: Membership
  private let ask: Ask
  private let mode: Mode
  private let loop: EventLoop
  private var entries: [String: Entry] = [:]
  private var timer: LoopTimer?
  /// When everybody who answers in time had answered.
  private var freshSince: Instant?
  private var waiting: [() -> Void] = []
  private var queue = FIFO<(name: String, poll: Int)>()
  private var lastPoll = 0
  /// The number of nodes that the last round asked.
  private var roundSize = 0
  private var asking = 0
  private var isClosed = false
  /// When any node last responded.
  package private(set) var lastResponse: Instant?
  /// A node answered; its own words, not yet old.
  package var onLoad: ((ClusterMember, MemberLoad) -> Void)?
  /// A node did not respond, so many times in a row.
  package var onSilence: ((ClusterMember, _ times: Int, _ reason: String) -> Void)?
  /// Whether to keep polling a node that gossip has declared dead.
  package var doubtsDeath: (_ name: String) -> Bool = { _ in false }
  /// Whether this process has sent the node tasks that its last load may not show.
  package var hasTasks: (_ name: String) -> Bool = { _ in false }

  package init(membership: Membership, mode: Mode, ask: @escaping Ask) {
    membership.loop.assertCurrent()
    (self.membership, self.ask, self.mode, loop) = (membership, ask, mode, membership.loop)
    membership.observe { [weak self] change, member in self?.note(change, member) }
    if mode == .follow { tick() }
  }

  package func close() {
    loop.assertCurrent()
    isClosed = true
    timer?.cancel()
    finishWaiting()
  }

  /// The last known loads, by name.
  package var loads: [String: MemberLoad] {
    loop.assertCurrent()
    var loads: [String: MemberLoad] = Dictionary(minimumCapacity: entries.count)
    for (name, entry) in entries { loads[name] = entry.load }
    return loads
  }

  package func silence(of member: ClusterMember) -> NodeSilence? {
    loop.assertCurrent()
    return entries[member.name]?.history.silence(
      in: member.state, pushPullInterval: membership.pushPullInterval, at: loop.now)
  }

  /// The nodes that run but do not respond, by name.
  package var unreachableNodes: [(name: String, cause: String)] {
    loop.assertCurrent()
    return entries.filter { $0.value.history.failures > 0 }.keys.sorted().compactMap { name in
      guard let silence = membership.member(named: name).flatMap(silence), silence.isRunning else { return nil }
      return (name, silence.reason)
    }
  }

  /// Only a coordinator measures it.
  package func clockOffset(of name: String) -> ClockOffset? {
    loop.assertCurrent()
    return entries[name]?.clock.best
  }

  /// How long ago they answered, by name; without those that never did.
  func answers(of names: [String]) -> [String: Duration] {
    loop.assertCurrent()
    let times = names.compactMap { name in entries[name]?.history.respondedAt.map { (name, loop.now - $0) } }
    return Dictionary(uniqueKeysWithValues: times)
  }

  /// Calls `done` once the loads are fresh, or half a second has passed. A table that shows what was running a second
  /// ago tells a user who has just seen the batch end that it has not; one that asks a large cluster anew for every
  /// viewer would be its own load, so that freshness is a tenth of a second or a millisecond a node, whichever is more.
  /// A follower of more nodes than it polls at once does not wait: it polls busy nodes each second anyway.
  package func refresh(then done: @escaping () -> Void) {
    loop.assertCurrent()
    guard !isClosed, mode == .onDemand || roundSize <= Self.concurrency else { return done() }
    if waiting.isEmpty {
      if let freshSince, loop.now - freshSince < freshness { return done() }
      beginRound()
      guard asking > 0 else { return done() }
      loop.schedule(after: Self.demandTimeout) { [weak self] in self?.finishWaiting() }
    }
    waiting.append(done)
  }

  // MARK: Asking

  private func tick() {
    guard !isClosed else { return }
    beginRound()
    timer = loop.schedule(after: Self.period) { [weak self] in self?.tick() }
  }

  private func note(_ change: MemberChange, _ member: ClusterMember) {
    switch change {
    case .joined, .updated, .refuted:
      entries[member.name]?.history.recordGossip()
      // A poll from before the node's death may hang until its timeout.
      if change == .joined { entries[member.name]?.poll = nil }
      guard mode == .follow, !isClosed else { return }
      enqueue(member, hasJustJoined: true)
      askNext()
    case .died where mode == .onDemand, .left, .forgotten: entries[member.name] = nil
    case .suspected, .died:
      guard mode == .follow, !isClosed, let entry = entries[member.name] else { return }
      let mayBeStale = roundSize > Self.idlePollsPerRound && entry.isIdle(at: loop.now)
      entry.accusedAt = loop.now
      guard mayBeStale else { return }
      enqueue(member, hasJustJoined: false)
      askNext()
    }
  }

  private var freshness: Duration { max(.milliseconds(100), .milliseconds(roundSize)) }

  func beginRound() {
    roundSize = 0
    var idle: [(member: ClusterMember, lastPoll: Int)] = []
    for member in membership.members where !member.isSelf && member.meta.role == .node {
      guard member.isListening || doubtsDeath(member.name) else {
        entries[member.name]?.load = nil
        continue
      }
      roundSize += 1
      if mode == .follow, member.isAlive, let entry = entries[member.name], entry.isIdle(at: loop.now),
        !hasTasks(member.name)
      {
        idle.append((member, entry.lastPoll))
      } else {
        enqueue(member, hasJustJoined: false)
      }
    }
    for offset in idle.indices.sorted(by: { idle[$0].lastPoll < idle[$1].lastPoll }).prefix(Self.idlePollsPerRound) {
      enqueue(idle[offset].member, hasJustJoined: false)
    }
    askNext()
  }

  private func enqueue(_ member: ClusterMember, hasJustJoined: Bool) {
    guard member.meta.role == .node, let http = member.meta.http else { return }
    let (started, history) = (member.meta.started, PollHistory(hasJustJoined: hasJustJoined))
    let entry = entries[member.name].flatMap { $0.http == http ? $0 : nil } ?? addEntry(member.name, http, history)
    if entry.started != started { (entry.started, entry.history) = (started, history) }
    guard entry.poll == nil else { return }
    lastPoll += 1
    (entry.poll, entry.lastPoll) = (lastPoll, lastPoll)
    queue.append((member.name, lastPoll))
  }

  private func addEntry(_ name: String, _ http: Authority, _ history: PollHistory) -> Entry {
    let entry = Entry(http: http, history: history)
    entries[name] = entry
    return entry
  }

  private func askNext() {
    while asking < Self.concurrency, let (name, poll) = queue.popFirst() {
      guard let entry = entries[name], entry.poll == poll else { continue }
      asking += 1
      let start = MonotonicClock.now
      ask(name, entry.http, mode == .follow ? Self.followTimeout : Self.demandTimeout) { [self] answer in
        asking -= 1
        // The node may have left or returned meanwhile.
        if entries[name] === entry, entry.poll == poll {
          record(answer, from: name, in: entry, roundTrip: MonotonicClock.now - start)
        }
        askNext()
        if asking == 0 { finishWaiting() }
      }
    }
  }

  private func record(_ answer: Answer, from name: String, in entry: Entry, roundTrip: Duration) {
    entry.poll = nil
    guard !isClosed, let member = membership.member(named: name) else { return }
    switch answer {
    case .load(let load):
      entry.load = load
      entry.history.recordResponse(at: loop.now)
      if mode == .follow { measureClock(entry, load, roundTrip: roundTrip) }
      lastResponse = loop.now
      onLoad?(member, load)
    case .none(let reason):
      entry.history.recordFailure(reason, took: roundTrip, at: loop.now)
      onSilence?(member, entry.history.failures, reason)
    }
  }

  private func measureClock(_ entry: Entry, _ load: MemberLoad, roundTrip: Duration) {
    guard let time = load.clockMicroseconds else {
      entry.clock = ClockFilter()
      return
    }
    let sample = ClockOffset(nodeMicroseconds: time, ownMicroseconds: WallClock.microseconds, roundTrip: roundTrip)
    entry.clock.add(sample)
  }

  private func finishWaiting() {
    freshSince = loop.now
    let done = waiting
    waiting = []
    for call in done { call() }
  }
}
