import Clockwork

/// The state of joining a cluster: the seed addresses (where other members are expected, from `Input.join`) and the
/// progress of the attempts to reach them.
///
/// To dial a seed is to start a push/pull (an exchange of member lists over TCP) with it. A join round dials some of
/// the seeds, and rounds repeat with backoff. In this file, a live peer is any other member that is alive or suspect,
/// and the local member is alone if it has no live peer.
struct JoinState: Sendable {
  var addresses: [Swim.Address] = []
  /// The seed addresses that turned out to be addresses of the local member itself.
  var localAliases: Set<Swim.Address> = []
  /// The seed addresses with which a push/pull is in progress.
  var inFlight: Set<Swim.Address> = []
  /// The generation of the current join timer. Timers of earlier generations are ignored.
  var generation: UInt64 = 0
  /// The number of join rounds since the local member last had a live peer.
  var roundsAlone = 0
  /// The number of join responses that left the local member alone, counted since it last had a live peer.
  var emptyResponses = 0
  var firstAttempt: Instant?
  var lastFailureReason = ""
  var failureReporting = FailureReporting.none

  /// Whether the `MemberEvent.joinFailing` event is being repeated periodically. Each time that the repetition starts,
  /// it gets a new `series` number, so that a timer left over from an earlier series is ignored.
  enum FailureReporting: Sendable, Equatable {
    case none
    case active(series: UInt64)
  }

  /// The latest `series` number given to a `FailureReporting`.
  var lastReportSeries: UInt64 = 0
  /// The number of join rounds that ran while the local member had live peers. Reset when the seed addresses are set.
  var roundsWithPeers = 0
  /// The last time that `rejoinIfAlone` started a push/pull, kept to limit how often it does so.
  var lastRejoin: Instant?
}

extension Swim {
  /// The maximum delay between join rounds while the local member is alone. The delay starts at 1 s and doubles with
  /// each round.
  private static let maxRetryDelayAlone = Duration.seconds(30)
  /// The maximum delay between join rounds while the local member has live peers. Seed addresses that match no live
  /// peer are still retried, because one may lead to the other side of a partition. The delay starts at 1 s here too,
  /// because a seed that was launched together with the local member may be about to come up.
  private static let maxRetryDelayWithPeers = Duration.seconds(60)
  private static let maxDialsPerRound = 16
  /// The delay before a follow-up. A follow-up repeats a push/pull with a member that responded although it is listed
  /// as dead, in order to receive its refutation (its announcement that it is alive). This is also the minimum interval
  /// between the push/pulls of `rejoinIfAlone`.
  private static let followUpDelay = Duration.seconds(1)
  /// The maximum number of follow-ups in a row.
  private static let maxFollowUps = 5

  /// Replaces the seed addresses and, if the protocol is running, dials the new ones.
  mutating func join(_ addresses: [Address]) {
    guard phase == .idle || phase == .running else { return ignore(.leaving) }
    var seeds: [Address] = []
    for address in addresses.prefix(Limits.maxJoinAddresses) where address != me.address && !seeds.contains(address) {
      seeds.append(address)
    }
    let newSeeds = seeds.filter { !joinState.addresses.contains($0) }
    if seeds != joinState.addresses { joinState.localAliases = joinState.localAliases.filter { seeds.contains($0) } }
    joinState.addresses = seeds
    joinState.roundsWithPeers = 0
    guard !newSeeds.isEmpty else { return ignore(.nothingToDo) }
    guard phase == .running else { return }
    for address in addressesWithoutLiveMember(newSeeds).prefix(Self.maxDialsPerRound) { dial(address) }
    scheduleJoin()
  }

  /// Resets the backoff and schedules a join round. Called at startup and whenever the last live peer dies or leaves.
  mutating func startJoining() {
    guard phase == .running else { return }
    joinState.roundsAlone = 0
    joinState.emptyResponses = 0
    joinState.firstAttempt = nil
    joinState.generation += 1
    schedule(
      .join(generation: joinState.generation), after: table.count == 0 ? .zero : generator.jitter(upTo: .seconds(1)))
  }

  mutating func stopJoining() {
    cancelExchanges()
    joinState = JoinState()
  }

  mutating func cancelExchanges() {
    for exchange in exchanges.keys.sorted(by: { $0.number < $1.number }) { emit(.cancel(exchange)) }
    exchanges.removeAll()
  }

  /// Runs one join round, which dials random seeds that are not live peers yet: up to `maxDialsPerRound` if the local
  /// member is alone, and one if it has live peers.
  mutating func joinTick(_ generation: UInt64) {
    guard phase == .running, generation == joinState.generation else { return }
    let candidates = addressesWithoutLiveMember(joinState.addresses).shuffled(using: &generator)
    if livePeerCount == 0 {
      for address in candidates.prefix(Self.maxDialsPerRound) { dial(address) }
      joinState.roundsAlone += 1
    } else {
      if let address = candidates.first { dial(address) }
      joinState.roundsWithPeers += 1
    }
    scheduleJoin()
  }

  /// Schedules the next join round, with exponential backoff and jitter.
  private mutating func scheduleJoin() {
    joinState.generation += 1
    guard !joinState.addresses.isEmpty else { return }
    let isAlone = livePeerCount == 0
    let rounds = isAlone ? joinState.roundsAlone - 1 : joinState.roundsWithPeers
    let delay = min(
      .seconds(1) * (1 << min(max(rounds, 0), 6)), isAlone ? Self.maxRetryDelayAlone : Self.maxRetryDelayWithPeers)
    schedule(.join(generation: joinState.generation), after: delay / 2 + generator.jitter(upTo: delay / 2))
  }

  private mutating func dial(_ address: Address) {
    guard joinState.inFlight.insert(address).inserted else { return }
    if joinState.firstAttempt == nil { joinState.firstAttempt = now }
    openPushPull(.join(address), to: address, isJoin: true)
  }

  /// Returns `addresses` without the addresses of live peers and without `JoinState.localAliases`.
  private func addressesWithoutLiveMember(_ addresses: [Address]) -> [Address] {
    let reachable = table.entries.lazy.map(\.member).filter { $0.state == .alive || $0.state == .suspect }
    let knownAddresses = Set(reachable.map(\.address)).union(joinState.localAliases)
    return addresses.filter { !knownAddresses.contains($0) }
  }
}

// MARK: - Join responses

extension Swim {
  mutating func handleJoinResponse(_ address: Address, _ state: PushPull) {
    joinState.inFlight.remove(address)
    // A response that lists only the local member means that this seed address leads back to it.
    if !state.states.isEmpty, state.states.allSatisfy({ $0.name == me.name && $0.address == me.address }) {
      joinState.localAliases.insert(address)
      return ignore(.nothingToDo)
    }
    let wasAlone = joinState.roundsAlone > 0
    guard merge(state, peerAddress: address) else {
      return joinFailed(address, "its protocol versions are incompatible")
    }
    guard livePeerCount > 0 else { return handleEmptyJoinResponse(address) }
    joinState.roundsAlone = 0
    joinState.emptyResponses = 0
    joinState.firstAttempt = nil
    joinState.failureReporting = .none
    if wasAlone { emit(.event(.joinSucceeded(through: address))) }
    scheduleJoin()
  }

  /// Handles a join response after which the local member is still alone.
  ///
  /// This happens if the local member lists the responding peer as dead. The peer learns of that from the request, but
  /// builds its response before it merges the request. Its refutation therefore comes only with the next response, so
  /// the first `maxFollowUps` retries use the shortest delay instead of backing off.
  private mutating func handleEmptyJoinResponse(_ address: Address) {
    joinState.emptyResponses += 1
    if joinState.emptyResponses <= Self.maxFollowUps {
      joinState.roundsAlone = 1
      scheduleJoin()
    }
    joinFailed(address, "it responded, but listed no usable live member")
  }

  mutating func joinFailed(_ address: Address, _ reason: String) {
    joinState.inFlight.remove(address)
    joinState.lastFailureReason = "\(address): \(reason)"
    guard livePeerCount == 0, joinState.inFlight.isEmpty, joinState.failureReporting == .none else {
      return ignore(.nothingToDo)
    }
    joinState.lastReportSeries += 1
    joinState.failureReporting = .active(series: joinState.lastReportSeries)
    reportJoinFailure()
  }

  /// Repeats the `joinFailing` event for as long as the local member is alone.
  mutating func joinFailureReportTick(_ series: UInt64) {
    guard joinState.failureReporting == .active(series: series) else { return }
    guard phase == .running, livePeerCount == 0, !joinState.addresses.isEmpty else {
      joinState.failureReporting = .none
      return
    }
    reportJoinFailure()
  }

  private mutating func reportJoinFailure() {
    schedule(.reportJoinFailure(series: joinState.lastReportSeries), after: Limits.reportInterval)
    let elapsed = joinState.firstAttempt.map { now - $0 } ?? .zero
    emit(
      .event(
        .joinFailing(
          addresses: joinState.addresses, reason: joinState.lastFailureReason, seconds: Int(elapsed.inSeconds.rounded())
        )))
  }
}

// MARK: - Reconnecting to dead members

extension Swim {
  /// Tries to reconnect to random dead members, because they may be alive on the other side of a network partition.
  ///
  /// In each `reconnectInterval`, the local member dials a dead member with a probability of (dead members / live
  /// peers). Across the cluster, each dead member is thus dialed about once per interval, however large the cluster is.
  /// If the ratio is 2 or more, the local member dials that many, up to `Limits.maxReconnectsPerInterval`. A member
  /// that is alone calculates as if it had one live peer, so it dials in every interval.
  mutating func reconnectTick() {
    guard phase == .running else { return }
    let interval = configuration.reconnectInterval
    schedule(.reconnect, after: interval / 2 + generator.jitter(upTo: interval))
    let deadCount = table.count(.dead) + tombstones.deadCount
    guard deadCount > 0, Int.random(in: 0..<max(livePeerCount, 1), using: &generator) < deadCount else { return }
    var dialed: Set<Address> = []
    for _ in 0..<min(max(deadCount / max(livePeerCount, 1), 1), Limits.maxReconnectsPerInterval) {
      guard let member = randomDead(), addressesWithoutLiveMember([member.address]) == [member.address] else {
        continue
      }
      if dialed.insert(member.address).inserted { reconnect(member.name, member.address, Self.maxFollowUps) }
    }
  }

  /// Picks a dead member to reconnect to, either from the member table or from the tombstones. The tombstones hold the
  /// members that were removed from the table.
  ///
  /// Half of the picks among tombstones favor the most recent deaths, which include the members cut off by a current
  /// partition. A long-running cluster accumulates thousands of permanently dead members, so a uniform pick would
  /// rarely find the ones that are cut off.
  private mutating func randomDead() -> Member? {
    let deadInTable = table.count(.dead)
    let picksFromTable = Int.random(in: 0..<deadInTable + tombstones.deadCount, using: &generator) < deadInTable
    if picksFromTable { return table.randomMembers(1, using: &generator, where: { $0.state == .dead }).first }
    return Bool.random(using: &generator)
      ? tombstones.recentDead(using: &generator) : tombstones.randomDead(using: &generator)
  }

  /// Starts a push/pull with the sender of a ping if the local member is alone.
  ///
  /// Such a ping usually means that the local member has restarted, and that the sender still lists it along with the
  /// rest of the cluster. The push/pull restores the local member list at once. Waiting for a periodic push/pull from
  /// the sender could take 30 seconds.
  mutating func rejoinIfAlone(at source: PingSource?) {
    guard phase == .running, livePeerCount == 0, let source, let address = source.address, source.name != me.name,
      address != me.address, joinState.lastRejoin.map({ now - $0 >= Self.followUpDelay }) ?? true
    else { return }
    joinState.lastRejoin = now
    reconnect(source.name, address, 0)
  }

  private mutating func reconnect(_ name: String, _ address: Address, _ triesLeft: Int) {
    openPushPull(.reconnect(name: name, address: address, triesLeft: triesLeft), to: address, isJoin: true)
  }

  /// Schedules a follow-up push/pull if a member responded to a reconnect but is still listed as dead. That member
  /// built its response before it learned that it was declared dead, so its refutation comes with the next response.
  mutating func handleReconnectResponse(_ name: String, _ address: Address, _ triesLeft: Int) {
    guard triesLeft > 0, let index = table.index(of: name), table[index].member.state == .dead else { return }
    schedule(.retryReconnect(name: name, address: address, triesLeft: triesLeft - 1), after: Self.followUpDelay)
  }

  mutating func retryReconnect(_ name: String, _ address: Address, _ triesLeft: Int) {
    guard phase == .running, let index = table.index(of: name), table[index].member.state == .dead else { return }
    reconnect(name, address, triesLeft)
  }
}
