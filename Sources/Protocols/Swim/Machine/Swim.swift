package import Clockwork

/// The cluster membership state machine: SWIM with the Lifeguard extensions, wire-compatible with hashicorp/memberlist.
///
/// It performs no I/O. Its caller, the I/O shell, owns the clock, the sockets, encoding and encryption. The shell
/// passes in `Input` values and performs the resulting `Effect` values. `Overview.swift` explains the protocol.
///
/// **The contract with the shell**
/// - The shell calls `handle` once per input, with the current time. That time must never go backward.
/// - The shell performs the effects in order, and does not call `handle` again until all are done.
/// - The shell keeps a single timer, which `Effect.wake(at:)` reschedules. When it fires, the shell sends `Input.wake`.
/// - The shell decodes each datagram (`Packet.decode`) and passes all its messages in one input, with the source
///   address.
/// - The messages of one `Effect.send` fit in one datagram when encoded with `Packet.encode(_:within:)`. The shell then
///   adds encryption and the label header, if configured. `Configuration.overheadBytes` is the size of those additions.
/// - For `.openPushPull` and `.openStreamPing`, the shell opens a TCP stream, sends one message
///   (`StreamMessage.encoded`) and reads one response (`StreamDecoder`). It reports the result with the same
///   `OutgoingExchange`, at most once and never after `.cancel`. The state machine enforces the timeouts of these
///   streams.
/// - An incoming stream carries one request. The shell assigns it an `IncomingExchange` and reports `pushPullReceived`
///   or `streamPingReceived`. The effects of that call contain exactly one `.reply` or `.close` for the stream. The
///   shell enforces the timeouts of incoming streams and limits their number (`Limits.maxIncomingExchanges`).
/// - After `Input.leave`, the shell must keep running until `Effect.left`. If it runs longer, the state machine still
///   responds to pings and incoming streams.
/// - Nothing is dropped silently: a message or command that is rejected or redundant produces `.ignored(reason)`.
///
/// **Stall compensation.** A process that was suspended or starved of CPU finds all its deadlines expired at once,
/// while the acks wait unread in its sockets. memberlist would suspect healthy members in this situation. Here, when a
/// timer is more than half a probe timeout late, the state machine's own clock (`StallClock`) does not count the stall.
/// That postpones the timers, so that the shell can read the sockets first.
package struct Swim: Sendable {
  /// The local member's life cycle. It is `idle` until `Input.start`, and `left` once a graceful leave is complete.
  enum Phase: Sendable, Equatable {
    case idle
    case running
    /// A graceful leave is in progress. The associated value is its start time on the `StallClock`.
    case leaving(Instant)
    case left
  }

  package let configuration: Configuration
  /// The local member.
  package internal(set) var me: Member

  var phase = Phase.idle
  var table = MemberTable()
  /// The dead and left members that were removed from `table`, kept for listing them and reconnecting to dead ones.
  var tombstones = Tombstones()
  /// The alive, suspect and dead messages that are waiting to be gossiped.
  var broadcastQueue = BroadcastQueue()
  var timers = TimerQueue()
  var clock: StallClock
  /// The local member's estimate of its own slowness, which lengthens its probes.
  var localHealth: LocalHealthMultiplier
  var generator: SplitMix64

  /// The probe in progress, if any. A probe pings one member, first directly and then through others (indirectly).
  var probe: Probe?
  /// Whether the next probe became due while the current one was still running.
  var probeIsOverdue = false
  /// The pings relayed for other members' indirect probes, by the sequence number of the relayed ping.
  var relays: [UInt32: RelayedPing] = [:]
  /// The sequence number of the latest ping.
  var lastSequence: UInt32 = 0
  var lastSuspicionID: UInt64 = 0
  /// The pending requests on TCP streams that the local member opened, each with the reason for it.
  var exchanges: [OutgoingExchange: ExchangePurpose] = [:]
  var lastExchangeNumber: UInt64 = 0
  var joinState = JoinState()
  var gossipIsScheduled = false
  var lastGossip = Instant.zero
  /// The last time that another process was reported to be using the local member's name.
  var localConflictReportedAt: Instant?
  /// The last time that the local member notified the sender of a ping that the sender is listed as dead or left. Used
  /// to rate-limit those notices.
  var deadNoticeSentAt: Instant?
  /// Whether a retry is scheduled to take over the local member's name, which peers still list at an old address.
  var isNameReclaimScheduled = false
  var versionMismatchReportedAt: Instant?
  /// The last time that a stall or event loop lag raised the local health multiplier.
  var lagCountedAt: Instant?

  /// The time of the current input on the shell's clock.
  var now = Instant.zero
  /// The time of the current input on the `StallClock`, which excludes stalls. Timers use this time.
  var activeTime: Instant { clock.time }
  /// The effects produced by the current input. `handle` swaps the caller's array in here, and swaps it back on return.
  private var effects: [Effect] = []
  /// The deadline that the shell's timer is set to, or nil if that timer is not running.
  private var scheduledWake: Instant?

  /// Creates an idle state machine, which the `.start` input starts.
  ///
  /// - Parameters:
  ///   - name: the local member's name, unique in the cluster, 1 to `Limits.maxNameBytes` bytes.
  ///   - address: the address advertised to other members.
  ///   - meta: the application metadata, at most `Limits.maxMetaBytes` bytes.
  ///   - seed: the seed of the random number generator, which is the only source of randomness.
  package init(name: String, address: Address, meta: [UInt8] = [], configuration: Configuration, seed: UInt64) {
    precondition(
      1...Limits.maxNameBytes ~= name.utf8.count, "a member's name has 1 to 255 bytes, not \(name.utf8.count)")
    precondition(configuration.isValid, "an interval is zero, or a packet cannot hold a member: \(configuration)")
    precondition(meta.count <= Limits.maxMetaBytes, "a member's meta has at most 512 bytes, not \(meta.count)")
    self.configuration = configuration
    me = Member(name: name, address: address, meta: meta, incarnation: 1, state: .alive, since: .zero)
    let lifeguard = configuration.lifeguard
    clock = StallClock(
      tolerance: lifeguard.contains(.stallCompensation) ? configuration.probeTimeout / 2 : .nanoseconds(Int64.max))
    localHealth = LocalHealthMultiplier(
      maxMultiplier: lifeguard.contains(.awareness) ? configuration.awarenessMaxMultiplier : 1)
    generator = SplitMix64(seed: seed)
  }

  /// Processes one input and all timers that are due, and appends the resulting effects to `effects`. See `Swim` for
  /// the contract.
  package mutating func handle(_ input: Input, at now: Instant, into effects: inout [Effect]) {
    precondition(now >= self.now, "time went back from \(self.now.nanoseconds) to \(now.nanoseconds) ns")
    swap(&effects, &self.effects)
    defer { swap(&effects, &self.effects) }
    self.now = now
    if clock.advance(to: now, nextTimer: timers.nextDeadline) { recordLag() }
    if case .wake = input { scheduledWake = nil }
    dispatch(input)
    while let timer = timers.pop(until: activeTime) { fire(timer) }
    if timers.needsCompaction { dropStaleTimers() }
    updateWakeTimer()
  }

  mutating func emit(_ effect: Effect) { effects.append(effect) }
  mutating func ignore(_ reason: IgnoreReason) { effects.append(.ignored(reason)) }

  mutating func schedule(_ timer: Timer, after delay: Duration) { timers.schedule(timer, at: activeTime + delay) }

  /// Emits `.wake(at:)` if the earliest deadline differs from the one that the shell's timer is set to.
  private mutating func updateWakeTimer() {
    guard let next = timers.nextDeadline.map({ clock.shellTime(of: $0) }), next != scheduledWake else { return }
    scheduledWake = next
    emit(.wake(at: next))
  }
}

// MARK: - Input handling

extension Swim {
  private mutating func dispatch(_ input: Input) {
    switch (input, phase) {
    case (.start, .idle): start()
    case (.start, _): ignore(.alreadyStarted)
    case (.wake, _): break
    case (.join(let addresses), _): join(addresses)
    case (.setMeta(let meta), _): setMeta(meta)
    case (.leave, _): leave()
    case (.pushPullReceived(_, let exchange), .idle), (.streamPingReceived(_, let exchange), .idle):
      ignore(.notStarted)
      emit(.close(exchange))
    case (_, .idle): ignore(.notStarted)
    case (.datagram(let messages, let source), _):
      for message in messages { receive(message, from: source) }
    case (.datagramSendFailed(let address), _): datagramSendFailed(to: address)
    case (.pushPullWith(let address), .running): openPushPull(.stateSync, to: address, isJoin: false)
    case (.challenge(let name, let overStream), .running): challenge(name, overStream: overStream)
    case (.pushPullWith, _), (.challenge, _): ignore(.leaving)
    case (.pushPullReceived(let state, let exchange), _): pushPullReceived(state, exchange)
    case (.streamPingReceived(let ping, let exchange), _): streamPingReceived(ping, exchange)
    case (.pushPullResponseReceived(let exchange, let state), _): handlePushPullResponse(exchange, state)
    case (.streamAckReceived(let exchange, let ack), _): handleStreamAck(exchange, ack)
    case (.exchangeFailed(let exchange, let reason), _): exchangeFailed(exchange, reason)
    case (.lagged(let lag), _): handleLag(lag)
    }
  }

  private mutating func receive(_ message: Message, from source: Address) {
    switch message {
    case .alive where phase == .left, .suspect where phase == .left, .dead where phase == .left: ignore(.leaving)
    case .ping(let ping): handlePing(ping, from: source)
    case .indirectPing(let request): handleIndirectPing(request, from: source)
    case .ack(let ack): handleAck(ack, from: source)
    case .nack(let nack): handleNack(nack)
    case .alive(let body): apply(alive: body)
    case .suspect(let body): apply(suspect: body, from: source)
    case .dead(let body): apply(dead: body, from: source)
    case .user: ignore(.userMessage)
    }
  }

  private mutating func fire(_ timer: Timer) {
    switch timer {
    case .probe: probeTick()
    case .probeTimeout(let sequence): probeIndirectly(sequence)
    case .probeDeadline(let sequence): probeDeadlineReached(sequence)
    case .relayTimeout(let sequence): relayTimerFired(sequence)
    case .gossip: gossipTick()
    case .pushPull: pushPullTick()
    case .exchangeTimeout(let exchange): exchangeTimedOut(exchange)
    case .suspicion(let name, let suspicionID): suspicionTimerFired(name, suspicionID)
    case .join(let generation): joinTick(generation)
    case .reconnect: reconnectTick()
    case .retryReconnect(let name, let address, let triesLeft): retryReconnect(name, address, triesLeft)
    case .reportJoinFailure(let series): joinFailureReportTick(series)
    case .reclaimName: reclaimName()
    case .leave: leaveTick()
    case .housekeeping: reapTombstones()
    }
  }

  /// Starts the protocol. The periodic protocol timers begin after a random delay of up to one interval, so that
  /// members that are started together do not stay synchronized.
  private mutating func start() {
    phase = .running
    me.since = now
    schedule(.probe, after: generator.jitter(upTo: configuration.probeInterval))
    schedule(.pushPull, after: generator.jitter(upTo: pushPullInterval))
    schedule(.reconnect, after: generator.jitter(upTo: configuration.reconnectInterval))
    schedule(.housekeeping, after: Limits.reportInterval)
    broadcast(.alive(localAliveMessage), about: me.name)
    startJoining()
  }

  private mutating func handleLag(_ lag: Duration) {
    guard lag >= clock.tolerance, recordLag() else { return ignore(.nothingToDo) }
  }

  /// Raises the local health multiplier after a stall or event loop lag, because a slow member mistakes its own delay
  /// for the failure of others.
  ///
  /// The shell's `.lagged` input and the `StallClock` can both report the same delay, so only one call per probe
  /// interval takes effect. Returns whether this call did.
  @discardableResult
  private mutating func recordLag() -> Bool {
    if let lagCountedAt, now - lagCountedAt < configuration.probeInterval { return false }
    lagCountedAt = now
    localHealth.adjust(by: 1)
    return true
  }

  private mutating func dropStaleTimers() {
    var kept = timers
    kept.compact { isPending($0) }
    timers = kept
  }

  /// Returns false if `timer` is obsolete, because the probe, relayed ping, TCP request, suspicion or join round that
  /// it belongs to has ended. Returns true for all other timers.
  private func isPending(_ timer: Timer) -> Bool {
    switch timer {
    case .probeTimeout(let sequence), .probeDeadline(let sequence): probe?.sequence == sequence
    case .relayTimeout(let sequence): relays[sequence] != nil
    case .exchangeTimeout(let exchange): exchanges[exchange] != nil
    case .suspicion(let name, let suspicionID): table.index(of: name).flatMap { table[$0].suspicion?.id } == suspicionID
    case .join(let generation): generation == joinState.generation
    case .probe, .gossip, .pushPull, .reconnect, .retryReconnect, .reportJoinFailure, .reclaimName, .leave,
      .housekeeping:
      true
    }
  }

  /// Stops listing the members that died or left more than `Limits.tombstoneListingTime` ago, emits `.reaped` for each,
  /// and schedules the next run.
  private mutating func reapTombstones() {
    schedule(.housekeeping, after: Limits.reportInterval)
    for member in tombstones.unlist(endedBefore: now + (.zero - Limits.tombstoneListingTime)) {
      emit(.event(.reaped(member)))
    }
  }
}

// MARK: - Queries

extension Swim {
  /// Returns the member list: the local member first, then the others in no particular order. Members that died or left
  /// stay listed for `Limits.tombstoneListingTime` (an hour).
  package func members(at now: Instant) -> [Member] {
    let others = table.entries.lazy.map(\.member).filter { Self.isListed($0, at: now) }
    return [me] + others + tombstones.listed.filter { Self.isListed($0, at: now) }
  }

  /// Returns the time, on the shell's clock, at which the named suspect will be declared dead, or nil if the member is
  /// not suspect. A refutation cancels the deadline, and each confirmation by another member can make it earlier.
  package func suspicionDeadline(of name: String) -> Instant? {
    table.index(of: name).flatMap { table[$0].suspicion }.map { clock.shellTime(of: $0.deadline) }
  }

  package func member(named name: String) -> Member? {
    if name == me.name { return me }
    return table.index(of: name).map { table[$0].member } ?? tombstones.listed(name)
  }

  /// The number of alive and suspect members, excluding the local member.
  package var livePeerCount: Int { table.count(.alive) + table.count(.suspect) }

  /// The Lifeguard local health multiplier, the local member's estimate of its own slowness; 0 is healthy.
  package var localHealthMultiplier: Int { localHealth.score }

  private static func isListed(_ member: Member, at now: Instant) -> Bool {
    member.state == .alive || member.state == .suspect || now - member.since <= Limits.tombstoneListingTime
  }

  /// The cluster size that timeouts and retransmit limits scale with: the local member plus every member in the table.
  var clusterSize: Int { table.count + 1 }
}
