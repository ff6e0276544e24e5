import Clockwork
import HTTP
package import Loop
import Swim

/// This process's membership in the cluster: it runs the `Swim` state machine on an event loop's sockets and timers.
/// `Swim` implements memberlist's SWIM gossip protocol without doing I/O. A seed is a known member to join through, an
/// exchange is one request and its response on a TCP stream, and a push/pull is an exchange of full member lists.
///
/// `feed` passes packets and timer events to the state machine, and `perform` carries out the effects that the state
/// machine returns. `Membership.start` binds the port, then waits briefly for a seed member's response, to detect
/// whether another member already uses this member's name. Joining continues in the background for as long as
/// necessary.
///
/// Guarded by: the loop's thread; most entry points assert this.
package final class Membership: @unchecked Sendable {
  package let loop: EventLoop
  package let name: String
  /// The address that gossip is bound to, with the actual port if port 0 was requested.
  package let boundAddress: SocketAddress
  /// The gossip address that is advertised to other members.
  package let address: SocketAddress
  /// The data that this member gossips about itself, such as its role and HTTP address.
  package private(set) var meta: MemberMeta
  /// Called once, when `hasLostName` becomes true.
  package var onNameLost: (() -> Void)?
  let log: Log
  let transport: GossipTransport
  let keyringService: KeyringService

  private var machine: Swim
  /// Inputs that arrived while `feed` was performing effects.
  private var inputs: [Swim.Input] = []
  private var isFeeding = false
  private var timer: LoopTimer?
  /// The callback that lets `leave` return; set once leaving has begun.
  private var afterLeaving: OnceCallback?
  /// Counts of gossip messages that the state machine ignored because they changed nothing, by reason. Most are
  /// duplicates.
  private(set) var ignoredCounts: [IgnoreReason: Int] = [:]

  private let arrivals: ArrivalRelay
  private let join: ClusterJoin
  private var conflict: NameConflict
  private let events: MembershipLog
  /// Saves the other members' addresses for rejoining after a restart; nil without a data directory.
  private(set) var peers: PeerTracker?
  private var observers: [(MemberChange, ClusterMember) -> Void] = []
  private(set) var restarts = RestartDetector()
  private var wallClock = WallClockConverter()
  private var metaCache = MetaCache()

  /// Creates a member on a bound transport. It sends nothing before `begin`.
  init(
    _ options: MembershipOptions, name: String, boundAddress: SocketAddress, address: SocketAddress, meta: MemberMeta,
    configuration: Swim.Configuration, transport: GossipTransport, arrivals: ArrivalRelay, on loop: EventLoop, log: Log
  ) {
    self.loop = loop
    self.name = name
    self.boundAddress = boundAddress
    self.address = address
    self.meta = meta
    self.log = log
    self.transport = transport
    self.arrivals = arrivals
    keyringService = KeyringService(transport, options, on: loop, log: log)
    join = ClusterJoin(ownAddress: address, hasExplicitSeeds: !options.join.isEmpty, on: loop, log: log)
    conflict = NameConflict(
      name: name, address: Swim.Address(address), startMicroseconds: meta.started ?? 0, now: loop.now)
    events = MembershipLog(address: address, on: loop, log: log)
    var generator = SystemRandomNumberGenerator()
    machine = Swim(
      name: name, address: Swim.Address(address), meta: meta.bytes, configuration: configuration,
      seed: generator.next())
    arrivals.membership = self
    if let http = meta.http { events.warnIfUnreachable(http: http) }
  }

  /// Starts gossiping, and joins through both `seeds` and the peers saved in `directory` by an earlier run. Waits
  /// briefly for the first response, and returns whether it revealed a name conflict.
  func begin(joining seeds: [Authority], savingPeersIn directory: String?) async -> ClusterJoin.Outcome {
    peers = directory.map { PeerTracker(directory: $0, on: loop, log: log) }
    transport.onSecondaryKeyAccepted = { [weak self] in self?.handleKeyFallback(in: $0, with: $1, to: $2) }
    let saved = peers?.addresses.map { Authority(host: $0.ip, port: $0.port) } ?? []
    feed(.start)
    return await join.start(seeds: seeds + saved) { [weak self] in self?.feed(.join($0)) }
  }

  // MARK: Interface

  /// All members that the state machine knows, in any state and including this process, sorted by name.
  package var members: [ClusterMember] {
    loop.assertCurrent()
    // Sort the indices rather than the members, because each member is hundreds of bytes and expensive to move.
    let members = machine.members(at: loop.now)
    let names = members.map(\.name)
    return names.indices.sorted { names[$0] < names[$1] }.map { snapshot(members[$0]) }
  }

  package func member(named name: String) -> ClusterMember? {
    loop.assertCurrent()
    return machine.member(named: name).map(snapshot)
  }

  /// Calls `observer` on the loop for each later change of another member. It does not replay the current members.
  package func observe(_ observer: @escaping (MemberChange, ClusterMember) -> Void) {
    loop.assertCurrent()
    observers.append(observer)
  }

  /// An explanation for operators of why the cluster does not list this process; nil unless another live member holds
  /// this process's name.
  package var nameConflict: String? {
    loop.assertCurrent()
    return conflict.problem
  }

  /// Whether this process lost its name to another member within `GossipLimits.nameConflictExitWindow` of starting. The
  /// caller should then exit with the error message `nameLostText`.
  package var hasLostName: Bool { conflict.mustExit }

  /// The error message to exit with when `hasLostName` is true.
  package var nameLostText: String {
    "\(conflict.problem ?? "the name '\(name)' is taken"); choose another --name, or stop that one first"
  }

  /// Counts of invalid packets and streams that were dropped, by reason.
  package var dropCounts: [String: Int] {
    loop.assertCurrent()
    return transport.drops.counts
  }

  /// Lifeguard's local health multiplier: 0 is healthy, and higher values lengthen probe timeouts.
  package var localHealthMultiplier: Int {
    loop.assertCurrent()
    return machine.localHealthMultiplier
  }

  /// The number of datagrams that the kernel dropped because the receive buffer was full.
  var overflowDrops: Int {
    loop.assertCurrent()
    return transport.overflowDrops
  }

  var traffic: GossipTraffic {
    loop.assertCurrent()
    return transport.traffic
  }

  /// Changes this member's metadata and gossips it. The change is silently discarded if the encoded metadata would
  /// exceed `MemberMeta.maxBytes`.
  package func updateMeta(_ change: (inout MemberMeta) -> Void) {
    loop.assertCurrent()
    var changed = meta
    change(&changed)
    let bytes = changed.bytes
    guard changed != meta, bytes.count <= MemberMeta.maxBytes else { return }
    meta = changed
    feed(.setMeta(bytes))
  }

  package var probeInterval: Duration { machine.configuration.probeInterval }
  package var gossipInterval: Duration { machine.configuration.gossipInterval }
  var pushPullInterval: Duration { machine.pushPullInterval }

  /// Asks the named suspect or dead member to prove that it is alive. It is sent a suspect message and a ping, so that
  /// its refutation comes back directly with the ack instead of through gossip.
  ///
  /// - Parameter overStream: whether to also start a push/pull over TCP, in case UDP does not reach the member.
  package func challenge(_ name: String, overStream: Bool) { feed(.challenge(name, overStream: overStream)) }

  /// Leaves the cluster gracefully, and returns once the leave message has been gossiped and the saved peers have been
  /// flushed. Gossiping usually takes about a second, and at most `Swim.Limits.leaveTimeout`. A second call does not
  /// wait for the leave message.
  package func leave() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        guard afterLeaving == nil else { return continuation.resume() }
        join.stop()
        afterLeaving = OnceCallback { continuation.resume() }
        feed(.leave)
      }
    }
    await peers?.flush()
  }

  /// Closes the sockets at once. Other members see a crash, unless `leave` was called first.
  package func close() {
    loop.assertCurrent()
    join.stop()
    timer?.cancel()
    timer = nil
    transport.close()
    arrivals.membership = nil
    observers = []
    peers?.close()
    // With the timer canceled, the state machine would never finish a leave in progress, so let `leave` return now.
    afterLeaving?.call()
  }

  // MARK: Driving the state machine

  /// Passes an input to the state machine and performs the resulting effects. If performing an effect calls `feed`
  /// again, the new input is queued until the current effects are done, so the state machine is never re-entered.
  func feed(_ input: Swim.Input) {
    loop.assertCurrent()
    inputs.append(input)
    guard !isFeeding else { return }
    isFeeding = true
    defer { isFeeding = false }
    var effects: [Swim.Effect] = []
    while !inputs.isEmpty {
      machine.handle(inputs.removeFirst(), at: loop.now, into: &effects)
      for effect in effects { perform(effect) }
      effects.removeAll(keepingCapacity: true)
    }
  }

  private func perform(_ effect: Swim.Effect) {
    switch effect {
    case .send(let messages, let address):
      if !transport.send(messages, to: address) { feed(.datagramSendFailed(to: address)) }
    case .openPushPull(let exchange, let address, let pushPull):
      if pushPull.isJoin { join.recordAttempt(exchange) }
      transport.open(exchange, to: address, .pushPull(pushPull))
    case .openStreamPing(let exchange, let address, let ping): transport.open(exchange, to: address, .ping(ping))
    case .cancel(let exchange):
      join.recordEnd(of: exchange, StreamFailure(.timedOut, "timed out"))
      transport.abandon(exchange)
    case .reply(let exchange, .pushPull(let pushPull)): transport.reply(.pushPull(pushPull), to: exchange)
    case .reply(let exchange, .ack(let ack)): transport.reply(.ack(ack), to: exchange)
    case .close(let exchange): transport.close(exchange)
    case .wake(let deadline): wake(at: deadline)
    case .event(let event): publish(event)
    case .ignored(let reason): ignoredCounts[reason, default: 0] += 1
    case .left: afterLeaving?.call()
    }
  }

  /// Sets the state machine's timer. If the timer fires at least `GossipLimits.lagThreshold` late, the state machine
  /// also receives the lag, as a sign that this process is slow.
  private func wake(at deadline: Instant) {
    timer?.cancel()
    timer = loop.schedule(at: deadline) { [weak self] in
      guard let self else { return }
      let lag = loop.now - deadline
      if lag >= GossipLimits.lagThreshold { feed(.lagged(lag)) }
      feed(.wake)
    }
  }

  func receive(_ arrival: GossipTransport.Arrival) {
    switch arrival {
    case .datagram(let messages, let source): feed(.datagram(messages, from: source))
    case .request(.pushPull(let pushPull), let exchange):
      feed(.pushPullReceived(pushPull, exchange: exchange))
      perform(conflict.handleRequest(pushPull.states, at: loop.now))
    case .request(.ping(let ping), let exchange): feed(.streamPingReceived(ping, exchange: exchange))
    case .request(.user(let message), let exchange): keyringService.handle(message, of: exchange)
    case .request(_, let exchange): transport.close(exchange)
    case .response(.pushPull(let pushPull), let exchange): handleResponse(pushPull, in: exchange)
    case .response(.ack(let ack), let exchange): feed(.streamAckReceived(exchange, ack))
    case .response(_, let exchange):
      fail(exchange, StreamFailure(.invalidResponse, "responded with an unexpected message"))
    case .failure(let exchange, let failure): fail(exchange, failure)
    }
  }

  /// Handles the response to a push/pull that this member started.
  private func handleResponse(_ pushPull: PushPull, in exchange: Swim.OutgoingExchange) {
    if join.isAttempt(exchange) {
      // Record a provisional failure, because the state machine may still reject the response. The failure is logged
      // only if the state machine later reports that the join is failing.
      join.recordEnd(of: exchange, StreamFailure(.joinFailed, ""))
      if join.isStartupWaiting, let holder = conflict.holderPreventingStart(in: pushPull.states) {
        return join.finishStartup(.nameTaken(by: holder))
      }
      join.finishStartup(.proceed)
    }
    perform(conflict.handleResponse(pushPull.states, at: loop.now))
    feed(.pushPullResponseReceived(exchange, pushPull))
  }

  private func fail(_ exchange: Swim.OutgoingExchange, _ failure: StreamFailure) {
    join.recordEnd(of: exchange, failure)
    feed(.exchangeFailed(exchange, reason: failure.text))
  }

  private func perform(_ effects: [NameConflict.Effect]) {
    for effect in effects {
      switch effect {
      case .logTaken(let holder):
        log.error(
          "name_taken",
          ["name": name, "held_by": "\(holder)", "way_out": "stop one of the two and start it with another --name"])
      case .logResolved: log.info("name_free", ["name": name])
      case .notifyLoser(let address): feed(.pushPullWith(address))
      case .exit: onNameLost?()
      }
    }
  }

  /// Handles a peer that responded only when the request was encrypted with `key` instead of the primary key (the
  /// gossip key that this member normally encrypts with).
  ///
  /// If the request was an attempt to join and this member knows no other live member, this member assumes that the
  /// cluster uses `key`, and makes `key` its primary key. In any other case, it assumes that the peer is missing the
  /// cluster's primary key, and logs a warning.
  private func handleKeyFallback(in exchange: Swim.OutgoingExchange, with peer: Swim.Address, to key: GossipKey) {
    if machine.livePeerCount == 0, join.isAttempt(exchange) {
      keyringService.adopt(key)
    } else {
      events.warnOfMissingKey(at: peer, accepting: key)
    }
  }

  // MARK: Reporting members

  /// Logs an event and, if it changes a member, updates the saved peers and notifies the observers.
  private func publish(_ event: MemberEvent) {
    events.record(event, join: join)
    if case .joinFailing = event { join.finishStartup(.proceed) }
    guard let (change, member) = event.change else { return }
    let started = metaCache.meta(member.meta, of: member.name).started
    if restarts.record(change, member.name, started: started, at: loop.now) { events.recordRestart(of: member) }
    let memberSnapshot = snapshot(member)
    if change == .forgotten { metaCache.remove(member.name) }
    peers?.record(change, memberSnapshot)
    for observer in observers { observer(change, memberSnapshot) }
  }

  /// Converts the state machine's record of a member to the snapshot that callers get.
  private func snapshot(_ member: Member) -> ClusterMember {
    let isAliveOrSuspect = member.state == .alive || member.state == .suspect
    let began = max(member.since, restarts.restartTime(of: member.name) ?? .zero)
    return ClusterMember(
      name: member.name,
      gossip: SocketAddress(ipBytes: member.address.ipBytes, port: member.address.port) ?? address,
      state: member.state, incarnation: member.incarnation, since: wallClock.time(of: began, now: loop.now),
      meta: metaCache.meta(member.meta, of: member.name), suspectedBy: member.suspectedBy,
      diesIn: member.state == .suspect ? machine.suspicionDeadline(of: member.name).map { $0 - loop.now } : nil,
      roundTrip: isAliveOrSuspect ? member.roundTrip : nil, problem: problem(of: member),
      lacksUDP: isAliveOrSuspect && member.streamOnlyProbes >= GossipLimits.streamOnlyProbeThreshold,
      isSelf: member.name == name)
  }

  private func problem(of member: Member) -> String? {
    if member.name == name { return conflict.problem }
    guard transport.peerKeys.key(of: member.address, transport.envelope.keyring, at: loop.now) != nil else {
      return nil
    }
    return "lacks the gossip key that this member encrypts with: `ignareo keys install` it once more"
  }
}

/// Forwards the transport's arrivals to the `Membership`. The transport cannot call it directly, because the transport
/// is created first.
///
/// `membership` is a strong reference from `Membership.init` until `Membership.close`, so the `Membership` is not
/// deallocated while its sockets and timers are active. Guarded by: the loop's thread.
final class ArrivalRelay: @unchecked Sendable {
  fileprivate(set) var membership: Membership?
}
