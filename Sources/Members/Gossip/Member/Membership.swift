import Clockwork
import Flags
import HTTP
package import Loop
import Swim

/// This process as a member of the cluster: the `Swim` machine, run on a loop's sockets and timers.
///
/// `start` returns once the port is bound and the cluster, if there is one to join, was asked whether the name is free;
/// joining itself goes on for ever. Guarded by: the loop's thread; each entry asserts it.
package final class Membership: @unchecked Sendable {
  package let loop: EventLoop
  package let name: String
  /// Where gossip is bound, with the port that was picked where 0 was asked for.
  package let boundAddress: SocketAddress
  /// What others dial.
  package let address: SocketAddress
  package private(set) var meta: MemberMeta
  let log: Log
  let transport: GossipTransport
  let keyDesk: KeyDesk
  private let arrivals: ArrivalRelay
  private var machine: Swim
  private var inputs: [Swim.Input] = []
  private var isFeeding = false
  private var timer: LoopTimer?
  private var joinAddresses: JoinAddresses?
  private(set) var peers: PeersMemory?
  /// Whether `--join` named anybody; else it looks for those that it remembers.
  private(set) var wasToldToJoin = false
  private var joinExchanges: Set<Swim.OutgoingExchange> = []
  /// What became of the last attempt to join that failed.
  private(set) var joinFailure: StreamFailure?
  private var firstWord: ((FirstWord) -> Void)?
  private var afterLeaving: FirstCall?
  private var observers: [(MemberChange, ClusterMember) -> Void] = []
  /// Messages that changed nothing, by the machine's reason; most are gossip that was known already.
  private(set) var ignoredCounts: [Ignored: Int] = [:]
  var memberLines = MemberLineBudget()
  let startedAt: Instant
  var rivalry: NameRivalry
  var rivalMet: Instant?
  /// Found in its first seconds: the process is to end, and `nameLostText` says why.
  package internal(set) var hasLostName = false
  package var onNameLost: (() -> Void)?
  private(set) var restarts = RestartWatch()
  private var calendar = SteadyCalendar()
  private var metas = MetaCache()
  private var keyHinted: Instant?
  /// Why the cluster does not list this process, in words for people: another live member has its name. Nil when all
  /// is well.
  package var nameConflict: String? {
    loop.assertCurrent()
    return rivalry.conflict
  }

  /// What a start waits for: the first answer through a join address.
  enum FirstWord {
    case welcome
    /// A live member elsewhere has this name already.
    case nameTaken(by: Swim.Address)
  }

  private init(
    _ options: MembershipOptions, _ name: String, _ bound: SocketAddress, _ address: SocketAddress, _ meta: MemberMeta,
    _ transport: GossipTransport, _ arrivals: ArrivalRelay, _ figures: Swim.Configuration, _ loop: EventLoop, _ log: Log
  ) {
    (self.name, boundAddress, self.address, self.meta) = (name, bound, address, meta)
    (self.transport, self.arrivals, self.loop, self.log) = (transport, arrivals, loop, log)
    keyDesk = KeyDesk(transport, options, on: loop, log: log)
    startedAt = loop.now
    rivalry = NameRivalry(name: name, address: Swim.Address(address), started: meta.started ?? 0)
    var generator = SystemRandomNumberGenerator()
    machine = Swim(
      name: name, address: Swim.Address(address), meta: meta.bytes,
      configuration: figures,
      seed: generator.next())
  }

  /// One that listens, and has said nothing yet.
  static func bind(
    _ options: MembershipOptions, role: MemberRole, http: SocketAddress, tags: [String: String], on loop: EventLoop,
    log: Log
  ) async throws(StartError) -> Membership {
    let keyring: Keyring?
    do throws(UsageError) {
      keyring = try options.gossipKeyFile.map { path throws(UsageError) in
        let found = try Keyring.reading(file: path)
        return options.keepsKeyHistory ? try KeyHistory.reconcile(found, in: path, log: log) : found
      }
    } catch {
      throw StartError(error)
    }
    if let path = options.gossipKeyFile { SecretFile.check(path, log: log) }
    let label = Array(options.gossipLabel.utf8)
    let figures = options.profile.figures(
      wrappingBytes: Envelope.overheadBytes(isEncrypted: keyring != nil, label: label))
    let envelope = Envelope(
      keyring: keyring, label: label, compresses: options.compressesGossip, payloadBytes: figures.payloadBytes)
    let address = try await ListeningAddress.resolve(
      options.gossip, flag: "--gossip", isSecured: options.isSecured, on: loop, log: log)
    let host = try await AdvertisedHost(options, listening: address, on: loop, log: log)
    let arrivals = ArrivalRelay()
    let transport = GossipTransport(
      loop: loop, envelope: envelope, timeout: figures.streamTimeout, log: log
    ) { arrivals.membership?.take($0) }
    let bound = try await ListeningAddress.bind(
      options.gossip, flag: "--gossip", datagrams: true, on: loop, log: log
    ) {
      () throws(LoopError) in try transport.bind(address)
    }
    do throws(StartError) {
      // From here to the membership's beginning nothing may be awaited: what arrives has nowhere to go.
      let advertised = try host.gossip(bound: bound)
      let dialled = host.http(bound: http, gossip: advertised)
      let meta = try Self.meta(role, dialled, tags)
      let name = options.name ?? defaultName(options.namePattern, port: advertised.port)
      let membership = Membership(
        options, name, bound, advertised, meta, transport, arrivals, figures, loop, log)
      arrivals.membership = membership
      membership.warnOfAddresses()
      return membership
    } catch {
      transport.close()
      throw error
    }
  }

  private static func meta(
    _ role: MemberRole, _ http: Authority, _ tags: [String: String]
  ) throws(StartError) -> MemberMeta {
    let meta = MemberMeta(role: role, http: http, started: WallClock.microseconds, tags: tags)
    do throws(UsageError) {
      try meta.checkFits()
    } catch {
      throw StartError(error)
    }
    return meta
  }

  private static func defaultName(_ pattern: String, port: UInt16) -> String {
    let parts = pattern.split(separator: "*", maxSplits: 1, omittingEmptySubsequences: false)
    return parts.joined(separator: "\(HostName.own ?? "member")-\(port)")
  }

  func begin(joining given: [Authority], remembering folder: String?) async -> FirstWord {
    wasToldToJoin = !given.isEmpty
    peers = folder.map { PeersMemory(folder: $0, on: loop, log: log) }
    transport.understood = { [weak self] in self?.understood($0, $1, $2) }
    let authorities = given + (peers?.addresses.map { Authority(host: $0.ip, port: $0.port) } ?? [])
    feed(.start)
    guard !authorities.isEmpty else { return .welcome }
    return await withUnsafeContinuation { (continuation: UnsafeContinuation<FirstWord, Never>) in
      let timer = loop.schedule(after: GossipLimits.firstWord) { [weak self] in self?.firstWord?(.welcome) }
      firstWord = { [weak self] word in
        timer.cancel()
        self?.firstWord = nil
        continuation.resume(returning: word)
      }
      let addresses = JoinAddresses(authorities, on: loop, log: log) { [weak self] in self?.join($0) }
      joinAddresses = addresses
      join(addresses.all)
    }
  }

  private func join(_ addresses: [SocketAddress]) {
    guard !addresses.isEmpty else { return }
    feed(.join(addresses.map { Swim.Address($0) }))
    if addresses == [address] { firstWord?(.welcome) }
  }

  // MARK: What others ask

  /// Every member that is listed, this process included, by name.
  package var members: [ClusterMember] {
    loop.assertCurrent()
    // Sorting the descriptions would move hundreds of bytes at each step.
    let members = machine.members(at: loop.now)
    let names = members.map(\.name)
    return names.indices.sorted { names[$0] < names[$1] }.map { describe(members[$0]) }
  }

  package func member(named name: String) -> ClusterMember? {
    loop.assertCurrent()
    return machine.member(named: name).map(describe)
  }

  /// Calls `observer` on the loop at each change; not for the members that are there already, nor for this process.
  package func observe(_ observer: @escaping (MemberChange, ClusterMember) -> Void) {
    loop.assertCurrent()
    observers.append(observer)
  }

  /// What came in and was no use, by reason.
  package var garbageCounts: [String: Int] {
    loop.assertCurrent()
    return transport.garbage.counts
  }

  /// How far this process trusts its own judgement (Lifeguard): 0 is healthy.
  package var awareness: Int {
    loop.assertCurrent()
    return machine.awareness
  }

  /// Datagrams that came faster than this process could read them.
  var datagramOverflow: Int {
    loop.assertCurrent()
    return transport.overflow
  }

  var traffic: GossipTraffic {
    loop.assertCurrent()
    return transport.traffic
  }

  /// Tells the cluster what this process now says of itself.
  package func updateMeta(_ change: (inout MemberMeta) -> Void) {
    loop.assertCurrent()
    var changed = meta
    change(&changed)
    let bytes = changed.bytes
    guard changed != meta, bytes.count <= MemberMeta.limitBytes else { return }
    meta = changed
    feed(.setMeta(bytes))
  }

  package var probeInterval: Duration { machine.configuration.probeInterval }
  package var gossipInterval: Duration { machine.configuration.gossipInterval }
  var pushPullInterval: Duration { machine.pushPullInterval }

  /// Asks a suspect or dead member to refute; see `Swim.Input.challenge`.
  package func challenge(_ name: String, overStream: Bool) { feed(.challenge(name, overStream: overStream)) }

  /// Says good-bye and returns once the cluster had time to hear it: about a second, `Swim.Limits.leave` at most.
  package func leave() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        guard afterLeaving == nil else { return continuation.resume() }
        joinAddresses?.stop()
        afterLeaving = FirstCall { continuation.resume() }
        feed(.leave)
      }
    }
    await peers?.settle()
  }

  /// Frees the port at once, without a good-bye: to others a crash, unless `leave` came first.
  package func close() {
    loop.assertCurrent()
    joinAddresses?.stop()
    timer?.cancel()
    timer = nil
    transport.close()
    arrivals.membership = nil
    observers = []
    peers?.close()
    // Nothing is heard any more, the end of a leave neither.
    afterLeaving?.call()
  }

  // MARK: The machine

  /// Hands an input to the machine and does what it asks for. An effect may bring the next input: that waits its turn.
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
      if !transport.send(messages, to: address) { feed(.datagramUnsent(to: address)) }
    case .openPushPull(let exchange, let address, let pushPull):
      if pushPull.isJoin { joinExchanges.insert(exchange) }
      transport.open(exchange, to: address, .pushPull(pushPull))
    case .openStreamPing(let exchange, let address, let ping): transport.open(exchange, to: address, .ping(ping))
    case .abandon(let exchange):
      if joinExchanges.remove(exchange) != nil { joinFailure = StreamFailure(.silent, "timed out") }
      transport.abandon(exchange)
    case .reply(let exchange, .pushPull(let pushPull)): transport.reply(.pushPull(pushPull), to: exchange)
    case .reply(let exchange, .ack(let ack)): transport.reply(.ack(ack), to: exchange)
    case .close(let exchange): transport.close(exchange)
    case .wake(let moment): wake(at: moment)
    case .event(let event): take(event)
    case .ignored(let reason): ignoredCounts[reason, default: 0] += 1
    case .left: afterLeaving?.call()
    }
  }

  private func wake(at moment: Instant) {
    timer?.cancel()
    timer = loop.schedule(at: moment) { [weak self] in
      guard let self else { return }
      let lag = loop.now - moment
      if lag >= GossipLimits.notableLag { feed(.lagged(lag)) }
      feed(.wake)
    }
  }

  fileprivate func take(_ arrival: GossipTransport.Arrival) {
    switch arrival {
    case .datagram(let messages, let source): feed(.datagram(messages, from: source))
    case .request(.pushPull(let pushPull), let exchange):
      feed(.pushPullReceived(pushPull, exchange: exchange))
      noteAsked(pushPull)
    case .request(.ping(let ping), let exchange): feed(.streamPingReceived(ping, exchange: exchange))
    case .request(.user(let message), let exchange): keyDesk.take(message, of: exchange)
    case .request(_, let exchange): transport.close(exchange)
    case .answer(.pushPull(let pushPull), let exchange): answered(exchange, pushPull)
    case .answer(.ack(let ack), let exchange): feed(.streamPingAnswered(exchange, ack))
    case .answer(_, let exchange):
      failed(exchange, StreamFailure(.noGossip, "responded with an unexpected message"))
    case .failure(let exchange, let failure): failed(exchange, failure)
    }
  }

  private func answered(_ exchange: Swim.OutgoingExchange, _ pushPull: PushPull) {
    if joinExchanges.remove(exchange) != nil {
      joinFailure = StreamFailure(.answered, "")
      if let firstWord {
        let rival = rivalry.rival(in: pushPull.states)
        if let rival, rivalry.refusesStart(rival) { return firstWord(.nameTaken(by: rival.address)) }
        firstWord(.welcome)
      }
    }
    noteAnswered(pushPull)
    feed(.pushPullAnswered(exchange, pushPull))
  }

  private func failed(_ exchange: Swim.OutgoingExchange, _ failure: StreamFailure) {
    if joinExchanges.remove(exchange) != nil { joinFailure = failure }
    feed(.exchangeFailed(exchange, reason: failure.text))
  }

  /// A member understood another of the keys than the first. Whoever is alone speaks as the others do; in company it is
  /// the other one that has to be mended.
  private func understood(_ exchange: Swim.OutgoingExchange, _ address: Swim.Address, _ key: GossipKey) {
    if machine.reachableCount == 0, joinExchanges.contains(exchange) { return keyDesk.adopt(key) }
    if let keyHinted, loop.now - keyHinted < GossipLimits.complaintInterval { return }
    keyHinted = loop.now
    log.warning(
      "gossip_key_missing",
      [
        "address": "\(address)", "understands": key.fingerprint.text,
        "way_out": "`ignareo keys install` the key that the others encrypt with once more: this member lacks it",
      ])
  }

  private func take(_ event: MemberEvent) {
    log(event)
    if case .joinFailing = event { firstWord?(.welcome) }
    guard let (change, member) = event.change else { return }
    let started = metas.meta(member.meta, of: member.name).started
    if restarts.note(change, member.name, started: started, at: loop.now) { logRestart(member) }
    let described = describe(member)
    if change == .forgotten { metas.remove(member.name) }
    peers?.note(change, described)
    for observer in observers { observer(change, described) }
  }

  private func describe(_ member: Member) -> ClusterMember {
    let isListening = member.state == .alive || member.state == .suspect
    let began = max(member.since, restarts.moment(of: member.name) ?? .zero)
    return ClusterMember(
      name: member.name,
      gossip: SocketAddress(ipBytes: member.address.ipBytes, port: member.address.port) ?? address,
      state: member.state, incarnation: member.incarnation, since: calendar.time(of: began, now: loop.now),
      meta: metas.meta(member.meta, of: member.name), suspectedBy: member.suspectedBy,
      diesIn: member.state == .suspect ? machine.deathDue(of: member.name).map { $0 - loop.now } : nil,
      roundTrip: isListening ? member.roundTrip : nil, problem: problem(of: member),
      lacksUDP: isListening && member.streamOnlyProbes >= GossipLimits.notableStreamOnlyProbes,
      isSelf: member.name == name)
  }

  private func problem(of member: Member) -> String? {
    if member.name == name { return rivalry.conflict }
    guard transport.peerKeys.key(of: member.address, transport.envelope.keyring, at: loop.now) != nil else {
      return nil
    }
    return "lacks the gossip key that this member encrypts with: `ignareo keys install` it once more"
  }
}

/// Where the transport's arrivals go: nowhere before there is a membership and after its `close`. In between it keeps
/// the membership alive, since sockets and timers call it.
private final class ArrivalRelay: @unchecked Sendable {
  // Guarded by: the loop's thread.
  var membership: Membership?
}
