package import Clockwork
package import HTTP
import Loop
package import Messages
import Swim

/// Polls the cluster's nodes for their load over HTTP (`GET /status`) and caches the results. A node is a member that
/// runs tasks, and its load is its capacity, task counts and similar status. Coordinators (the members that distribute
/// tasks) use the loads for scheduling, and both roles show them at `/nodes`.
///
/// Guarded by: the loop's thread; each entry point asserts this.
package final class LoadPoller: @unchecked Sendable {
  package enum Mode: Sendable {
    /// Polls every live node once a second, and immediately when it joins. If more than `maxIdlePollsPerRound` nodes
    /// are idle, only that many of them are polled each second, in rotation. Coordinators use this mode.
    case continuous
    /// Polls only when `refresh` is called for a client's request. Nodes use this mode.
    case onDemand
  }

  /// The result of polling one node.
  package enum PollResult: Sendable {
    case load(MemberLoad)
    /// The poll failed, timed out or got an invalid response. `reason` is human-readable.
    case failure(reason: String)
  }

  /// A function that fetches a node's status, given the node's name and address and a timeout. It must call `then` on
  /// the loop, and never synchronously. It is not async because a Swift task per poll would cost a quarter of an idle
  /// coordinator's CPU time.
  package typealias FetchStatus = (String, Authority, Duration, _ then: @escaping (PollResult) -> Void) -> Void

  /// The polling state of one node. It is a class so that a poll can update it without further lookups or copies.
  private final class Entry {
    let http: Authority
    /// The start time of the node's process. A different start time means that the node has restarted, which resets
    /// `history`.
    var started: Int64?
    var history: PollHistory
    var load: MemberLoad?
    // Recent samples of the offset between the node's wall clock and this process's.
    var clock = ClockFilter()
    /// The sequence number of the poll that is queued or in flight; nil if there is none.
    var poll: Int?
    /// The sequence number of the node's most recent poll. The idle nodes with the lowest numbers are polled next.
    var lastPoll = 0
    /// When gossip last marked the node suspect or dead.
    var suspectedAt: Instant?

    init(http: Authority, history: PollHistory) {
      self.http = http
      self.history = history
    }

    /// Returns whether the node is idle and healthy, so that it can be polled less often.
    ///
    /// A node that gossip recently marked suspect or dead does not count as idle. Gossip is likely to suspect it again,
    /// and this process then needs a recent poll response as evidence that the node is still running.
    func isIdle(at now: Instant) -> Bool {
      guard let load, poll == nil, history.failures == 0 else { return false }
      return load.running + load.queued == 0 && !load.isSlow && !load.isDraining
        && suspectedAt.map { now - $0 > suspicionRetention } ?? true
    }
  }

  private static let period: Duration = .seconds(1)
  /// The poll timeout in `continuous` mode, long enough for a node under load. `onDemandTimeout` is shorter because a
  /// client is waiting for those polls.
  private static let continuousTimeout: Duration = .seconds(5)
  private static let onDemandTimeout: Duration = .milliseconds(500)
  private static let maxConcurrentPolls = 256
  /// The maximum number of idle nodes polled per round in `continuous` mode. A poll costs about 100 µs of CPU time, so
  /// this limit keeps the cost of any number of idle nodes to a few percent of a core.
  static let maxIdlePollsPerRound = 256
  /// How long a node does not count as idle after gossip marked it suspect or dead.
  private static let suspicionRetention: Duration = .seconds(120)
  /// The number of consecutive failed polls after which a node counts as unresponsive.
  package static let failureThreshold = PollHistory.failureThreshold

  private let membership: Membership
  private let fetchStatus: FetchStatus
  private let mode: Mode
  private let loop: EventLoop
  private var entries: [String: Entry] = [:]
  private var timer: LoopTimer?
  /// The time from which the cached loads count as fresh: when all polls last completed, or when `refresh` stopped
  /// waiting for them.
  private var freshSince: Instant?
  /// The callbacks of the `refresh` calls that are waiting for polls to complete.
  private var waiters: [() -> Void] = []
  private var queue = FIFO<(name: String, poll: Int)>()
  /// The sequence number of the most recently queued poll, across all nodes.
  private var lastPoll = 0
  /// The number of nodes in the last round of polls (see `beginRound`), including the idle nodes that were skipped.
  private var roundSize = 0
  private var pollsInFlight = 0
  private var isClosed = false
  /// The time of the most recent response from any node.
  package private(set) var lastResponse: Instant?
  /// Called with the load that a node has just reported.
  package var onLoad: ((ClusterMember, MemberLoad) -> Void)?
  /// Called when a poll fails, with the number of consecutive failures.
  package var onPollFailure: ((ClusterMember, _ times: Int, _ reason: String) -> Void)?
  /// Returns whether to keep polling a node that gossip has declared dead.
  package var shouldPollDeadNode: (_ name: String) -> Bool = { _ in false }
  /// Returns whether this process has sent the node tasks that its last reported load may not include.
  package var hasTasks: (_ name: String) -> Bool = { _ in false }

  package init(membership: Membership, mode: Mode, fetchStatus: @escaping FetchStatus) {
    membership.loop.assertCurrent()
    self.membership = membership
    self.fetchStatus = fetchStatus
    self.mode = mode
    loop = membership.loop
    membership.observe { [weak self] change, member in self?.handle(change, member) }
    if mode == .continuous { tick() }
  }

  package func close() {
    loop.assertCurrent()
    isClosed = true
    timer?.cancel()
    notifyWaiters()
  }

  /// The last reported load of each node, by name.
  package var loads: [String: MemberLoad] {
    loop.assertCurrent()
    var loads: [String: MemberLoad] = Dictionary(minimumCapacity: entries.count)
    for (name, entry) in entries { loads[name] = entry.load }
    return loads
  }

  /// Returns why the node does not respond to polls, or nil if it does not count as unresponsive.
  package func unresponsiveness(of member: ClusterMember) -> NodeUnresponsiveness? {
    loop.assertCurrent()
    return entries[member.name]?.history.unresponsiveness(
      in: member.state, pushPullInterval: membership.pushPullInterval, at: loop.now)
  }

  /// The nodes that are running but do not respond to polls, sorted by name.
  package var unreachableNodes: [(name: String, cause: String)] {
    loop.assertCurrent()
    return entries.filter { $0.value.history.failures > 0 }.keys.sorted().compactMap { name in
      guard let unresponsiveness = membership.member(named: name).flatMap(unresponsiveness), unresponsiveness.isRunning
      else { return nil }
      return (name, unresponsiveness.reason)
    }
  }

  /// The first by name of the live nodes that have another protocol number, with the cause and the fix.
  package var incompatibleNode: (name: String, cause: String)? {
    loop.assertCurrent()
    guard let name = entries.lazy.filter({ $0.value.load?.isCompatible == false }).map(\.key).min(),
      let load = entries[name]?.load
    else { return nil }
    return (name, load.mismatch(release: membership.member(named: name)?.meta.version, as: membership.meta.roleName))
  }

  /// Returns the offset of the node's clock from this process's. It is measured only in `continuous` mode.
  package func clockOffset(of name: String) -> ClockOffset? {
    loop.assertCurrent()
    return entries[name]?.clock.best
  }

  /// Returns the time since each named node last responded. Nodes that have never responded are omitted.
  func responseAges(of names: [String]) -> [String: Duration] {
    loop.assertCurrent()
    let ages = names.compactMap { name in entries[name]?.history.respondedAt.map { (name, loop.now - $0) } }
    return Dictionary(uniqueKeysWithValues: ages)
  }

  /// Polls the nodes unless the cached loads are fresh. Calls `done` at once if they are fresh, and otherwise when the
  /// polls complete, but after `onDemandTimeout` at the latest.
  ///
  /// Cached loads stay fresh for 100 ms, or for 1 ms per node if that is longer. This is a compromise: loads that are a
  /// second old could show a batch as running after the user has seen it end, but polling a large cluster for every
  /// client request would be expensive.
  ///
  /// In `continuous` mode with more than `maxConcurrentPolls` nodes, this only calls `done`, since busy nodes are
  /// polled every second anyway.
  package func refresh(then done: @escaping () -> Void) {
    loop.assertCurrent()
    guard !isClosed, mode == .onDemand || roundSize <= Self.maxConcurrentPolls else { return done() }
    if waiters.isEmpty {
      if let freshSince, loop.now - freshSince < freshness { return done() }
      beginRound()
      guard pollsInFlight > 0 else { return done() }
      loop.schedule(after: Self.onDemandTimeout) { [weak self] in self?.notifyWaiters() }
    }
    waiters.append(done)
  }

  // MARK: Polling

  private func tick() {
    guard !isClosed else { return }
    beginRound()
    timer = loop.schedule(after: Self.period) { [weak self] in self?.tick() }
  }

  private func handle(_ change: MemberChange, _ member: ClusterMember) {
    switch change {
    case .joined, .updated, .refuted:
      entries[member.name]?.history.recordAliveMessage()
      // When a node rejoins, abandon any poll from before it died. That poll may hang until its timeout, and the node
      // would not be polled again until then.
      if change == .joined { entries[member.name]?.poll = nil }
      guard mode == .continuous, !isClosed else { return }
      enqueue(member, hasJustJoined: true)
      startQueuedPolls()
    case .died where mode == .onDemand, .left, .forgotten: entries[member.name] = nil
    case .suspected, .died:
      guard mode == .continuous, !isClosed, let entry = entries[member.name] else { return }
      // When idle nodes are polled in rotation, this node's last response may be old. Poll it now to see whether it is
      // still running.
      let mayBeStale = roundSize > Self.maxIdlePollsPerRound && entry.isIdle(at: loop.now)
      entry.suspectedAt = loop.now
      guard mayBeStale else { return }
      enqueue(member, hasJustJoined: false)
      startQueuedPolls()
    }
  }

  /// How long cached loads count as fresh: 100 ms, or 1 ms per node if that is longer.
  private var freshness: Duration { max(.milliseconds(100), .milliseconds(roundSize)) }

  /// Starts a round of polls: one for each other node that is alive or suspect, or that `shouldPollDeadNode` selects.
  /// In `continuous` mode, at most `maxIdlePollsPerRound` idle nodes are included, least recently polled first.
  func beginRound() {
    roundSize = 0
    var idle: [(member: ClusterMember, lastPoll: Int)] = []
    for member in membership.members where !member.isSelf && member.meta.role == .node {
      guard member.isAliveOrSuspect || shouldPollDeadNode(member.name) else {
        entries[member.name]?.load = nil
        continue
      }
      roundSize += 1
      if mode == .continuous, member.isAlive, let entry = entries[member.name], entry.isIdle(at: loop.now),
        !hasTasks(member.name)
      {
        idle.append((member, entry.lastPoll))
      } else {
        enqueue(member, hasJustJoined: false)
      }
    }
    for offset in idle.indices.sorted(by: { idle[$0].lastPoll < idle[$1].lastPoll }).prefix(Self.maxIdlePollsPerRound) {
      enqueue(idle[offset].member, hasJustJoined: false)
    }
    startQueuedPolls()
  }

  private func enqueue(_ member: ClusterMember, hasJustJoined: Bool) {
    guard member.meta.role == .node, let http = member.meta.http else { return }
    let started = member.meta.started
    let history = PollHistory(hasJustJoined: hasJustJoined)
    let entry = entries[member.name].flatMap { $0.http == http ? $0 : nil } ?? addEntry(member.name, http, history)
    if entry.started != started {
      entry.started = started
      entry.history = history
    }
    guard entry.poll == nil else { return }
    lastPoll += 1
    entry.poll = lastPoll
    entry.lastPoll = lastPoll
    queue.append((member.name, lastPoll))
  }

  private func addEntry(_ name: String, _ http: Authority, _ history: PollHistory) -> Entry {
    let entry = Entry(http: http, history: history)
    entries[name] = entry
    return entry
  }

  private func startQueuedPolls() {
    while pollsInFlight < Self.maxConcurrentPolls, let (name, poll) = queue.popFirst() {
      guard let entry = entries[name], entry.poll == poll else { continue }
      pollsInFlight += 1
      let start = MonotonicClock.now
      fetchStatus(name, entry.http, mode == .continuous ? Self.continuousTimeout : Self.onDemandTimeout) {
        [self] result in
        pollsInFlight -= 1
        // Discard the result if the poll is obsolete, for example because the node has left, rejoined or changed its
        // address.
        if entries[name] === entry, entry.poll == poll {
          record(result, from: name, in: entry, roundTrip: MonotonicClock.now - start)
        }
        startQueuedPolls()
        if pollsInFlight == 0 { notifyWaiters() }
      }
    }
  }

  private func record(_ result: PollResult, from name: String, in entry: Entry, roundTrip: Duration) {
    entry.poll = nil
    guard !isClosed, let member = membership.member(named: name) else { return }
    switch result {
    case .load(let load):
      entry.load = load
      entry.history.recordResponse(at: loop.now)
      if mode == .continuous { measureClock(entry, load, roundTrip: roundTrip) }
      lastResponse = loop.now
      onLoad?(member, load)
    case .failure(let reason):
      entry.history.recordFailure(reason, duration: roundTrip, at: loop.now)
      onPollFailure?(member, entry.history.failures, reason)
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

  private func notifyWaiters() {
    freshSince = loop.now
    let done = waiters
    waiters = []
    for call in done { call() }
  }
}
