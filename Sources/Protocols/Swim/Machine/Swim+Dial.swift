import Clockwork

/// The state of joining a cluster: the seed addresses and the progress of the attempts to reach them.
struct Dialling: Sendable {
  var addresses: [Swim.Address] = []
  /// The seed addresses that turned out to lead to the local member.
  var ownAliases: Set<Swim.Address> = []
  var inFlight: Set<Swim.Address> = []
  /// The generation of the current join timer. Timers of earlier generations are ignored.
  var round: UInt64 = 0
  /// The number of join rounds since the local member last had a peer. `emptyAnswers` counts the responses in that time
  /// that added no live member.
  var roundsAlone = 0
  var emptyAnswers = 0
  var firstTry: Instant?
  var lastReason = ""
  var complaint = Complaint.none

  /// Whether `joinFailing` is being reported periodically. `period` identifies the timer of the current series of
  /// reports.
  enum Complaint: Sendable, Equatable {
    case none
    case made(period: UInt64)
  }

  var periods: UInt64 = 0
  /// The number of join rounds made with live peers since the seed addresses were set.
  var roundsInCompany = 0
  /// The last time that a ping made the local member, while alone, start a push/pull with the sender.
  var lastKnock: Instant?
}

extension Swim {
  /// The maximum retry delay while the local member is alone. The delay starts at 1 s and doubles.
  private static let longestWaitAlone = Duration.seconds(30)
  /// The maximum retry delay while the local member has peers. Seed addresses that match no live member are still
  /// retried, because one may lead to another partition. The delay starts short, because members that are started
  /// together come up one after another.
  private static let waitInCompany = Duration.seconds(60)
  private static let dialledAtOnce = 16
  /// The delay before a push/pull is repeated to collect a peer's refutation. `secondLooks` is the maximum number of
  /// repeats.
  private static let secondLook = Duration.seconds(1)
  private static let secondLooks = 5

  /// Replaces the seed addresses and, if the protocol is running, dials the new ones.
  mutating func join(_ addresses: [Address]) {
    guard phase == .idle || phase == .running else { return ignore(.leaving) }
    var kept: [Address] = []
    for address in addresses.prefix(Limits.joinAddresses) where address != me.address && !kept.contains(address) {
      kept.append(address)
    }
    let new = kept.filter { !dialling.addresses.contains($0) }
    if kept != dialling.addresses { dialling.ownAliases = dialling.ownAliases.filter { kept.contains($0) } }
    dialling.addresses = kept
    dialling.roundsInCompany = 0
    guard !new.isEmpty else { return ignore(.nothingToDo) }
    guard phase == .running else { return }
    for address in unknown(new).prefix(Self.dialledAtOnce) { dial(address) }
    planJoin()
  }

  /// Resets the backoff and schedules a join round. Called at startup and whenever the last peer dies or leaves.
  mutating func startJoining() {
    guard phase == .running else { return }
    dialling.roundsAlone = 0
    dialling.emptyAnswers = 0
    dialling.firstTry = nil
    dialling.round += 1
    set(.join(round: dialling.round), after: table.count == 0 ? .zero : generator.jitter(upTo: .seconds(1)))
  }

  mutating func stopDialling() {
    abandonExchanges()
    dialling = Dialling()
  }

  mutating func abandonExchanges() {
    for exchange in exchanges.keys.sorted(by: { $0.number < $1.number }) { emit(.abandon(exchange)) }
    exchanges.removeAll()
  }

  /// Runs one join round: dials several seed addresses if the local member is alone, and otherwise one.
  mutating func joinTick(_ round: UInt64) {
    guard phase == .running, round == dialling.round else { return }
    let candidates = unknown(dialling.addresses).shuffled(using: &generator)
    if reachableCount == 0 {
      for address in candidates.prefix(Self.dialledAtOnce) { dial(address) }
      dialling.roundsAlone += 1
    } else {
      if let address = candidates.first { dial(address) }
      dialling.roundsInCompany += 1
    }
    planJoin()
  }

  /// Schedules the next join round, with exponential backoff and jitter.
  private mutating func planJoin() {
    dialling.round += 1
    guard !dialling.addresses.isEmpty else { return }
    let isAlone = reachableCount == 0
    let rounds = isAlone ? dialling.roundsAlone - 1 : dialling.roundsInCompany
    let wait = min(.seconds(1) * (1 << min(max(rounds, 0), 6)), isAlone ? Self.longestWaitAlone : Self.waitInCompany)
    set(.join(round: dialling.round), after: wait / 2 + generator.jitter(upTo: wait / 2))
  }

  private mutating func dial(_ address: Address) {
    guard dialling.inFlight.insert(address).inserted else { return }
    if dialling.firstTry == nil { dialling.firstTry = now }
    openPushPull(.join(address), to: address, isJoin: true)
  }

  /// Returns the addresses that belong neither to an alive or suspect member nor to an alias of the local member.
  private func unknown(_ addresses: [Address]) -> [Address] {
    let reachable = table.entries.lazy.map(\.member).filter { $0.state == .alive || $0.state == .suspect }
    let taken = Set(reachable.map(\.address)).union(dialling.ownAliases)
    return addresses.filter { !taken.contains($0) }
  }
}

// MARK: - Join responses

extension Swim {
  mutating func joinAnswered(_ address: Address, _ state: PushPull) {
    dialling.inFlight.remove(address)
    if !state.states.isEmpty, state.states.allSatisfy({ $0.name == me.name && $0.address == me.address }) {
      dialling.ownAliases.insert(address)
      return ignore(.nothingToDo)
    }
    let wasAlone = dialling.roundsAlone > 0
    guard merge(state, with: address) else { return joinFailed(address, "its protocol versions are incompatible") }
    guard reachableCount > 0 else { return joinBroughtNobody(address) }
    dialling.roundsAlone = 0
    dialling.emptyAnswers = 0
    dialling.firstTry = nil
    dialling.complaint = .none
    if wasAlone { emit(.event(.joinSucceeded(through: address))) }
    planJoin()
  }

  /// Handles a join response that added no live member. The peer may be dead in the local view and have responded
  /// before it learned that. Its refutation then comes with the next response, so the first few retries skip the
  /// backoff.
  private mutating func joinBroughtNobody(_ address: Address) {
    dialling.emptyAnswers += 1
    if dialling.emptyAnswers <= Self.secondLooks {
      dialling.roundsAlone = 1
      planJoin()
    }
    joinFailed(address, "it responded, but listed no usable live member")
  }

  mutating func joinFailed(_ address: Address, _ reason: String) {
    dialling.inFlight.remove(address)
    dialling.lastReason = "\(address): \(reason)"
    guard reachableCount == 0, dialling.inFlight.isEmpty, dialling.complaint == .none else {
      return ignore(.nothingToDo)
    }
    dialling.periods += 1
    dialling.complaint = .made(period: dialling.periods)
    complain()
  }

  /// Repeats the `joinFailing` event for as long as the local member is alone.
  mutating func complainTick(_ period: UInt64) {
    guard dialling.complaint == .made(period: period) else { return }
    guard phase == .running, reachableCount == 0, !dialling.addresses.isEmpty else {
      dialling.complaint = .none
      return
    }
    complain()
  }

  private mutating func complain() {
    set(.complain(period: dialling.periods), after: Limits.complaintInterval)
    let waited = dialling.firstTry.map { now - $0 } ?? .zero
    emit(
      .event(
        .joinFailing(
          addresses: dialling.addresses, reason: dialling.lastReason, seconds: Int(waited.inSeconds.rounded()))))
  }
}

// MARK: - Reconnecting to dead members

extension Swim {
  /// Dials random dead members, which may only be partitioned away.
  ///
  /// On average, one member of the cluster dials each dead member per interval. A large cluster therefore does not
  /// flood a dead member, while a member that is alone dials in every interval. If most members are dead, each live
  /// member dials several.
  mutating func redialTick() {
    guard phase == .running else { return }
    let interval = configuration.redialInterval
    set(.redial, after: interval / 2 + generator.jitter(upTo: interval))
    let dead = table.count(.dead) + departed.deadCount
    guard dead > 0, Int.random(in: 0..<max(reachableCount, 1), using: &generator) < dead else { return }
    var dialled: Set<Address> = []
    for _ in 0..<min(max(dead / max(reachableCount, 1), 1), Limits.redialsAtOnce) {
      guard let member = randomDead(), unknown([member.address]) == [member.address] else { continue }
      if dialled.insert(member.address).inserted { redial(member.name, member.address, Self.secondLooks) }
    }
  }

  /// Picks a dead member to redial. Half of the picks among tombstones favor the most recent deaths: those include the
  /// members behind a partition, whereas a long-running cluster accumulates thousands that never return.
  private mutating func randomDead() -> Member? {
    let here = table.count(.dead)
    let isHere = Int.random(in: 0..<here + departed.deadCount, using: &generator) < here
    if isHere { return table.pick(1, using: &generator, where: { $0.state == .dead }).first }
    return Bool.random(using: &generator)
      ? departed.recentDead(using: &generator) : departed.randomDead(using: &generator)
  }

  /// Starts a push/pull with the sender of a ping if the local member is alone.
  ///
  /// The sender knows the local member from before a restart, and knows the rest of the cluster too. The push/pull
  /// restores the membership at once, whereas the sender's own next push/pull can take 30 seconds.
  mutating func knock(at source: Source?) {
    guard phase == .running, reachableCount == 0, let source, let address = source.address, source.name != me.name,
      address != me.address, dialling.lastKnock.map({ now - $0 >= Self.secondLook }) ?? true
    else { return }
    dialling.lastKnock = now
    redial(source.name, address, 0)
  }

  private mutating func redial(_ name: String, _ address: Address, _ tries: Int) {
    openPushPull(.redial(name: name, address: address, triesLeft: tries), to: address, isJoin: true)
  }

  /// Schedules another push/pull if the redialed member is still dead in the local view. It built its response before
  /// it learned that it was declared dead, so its refutation comes with the next response.
  mutating func redialAnswered(_ name: String, _ address: Address, _ tries: Int) {
    guard tries > 0, let place = table.place(of: name), table[place].member.state == .dead else { return }
    set(.redialAgain(name: name, address: address, triesLeft: tries - 1), after: Self.secondLook)
  }

  mutating func redialAgain(_ name: String, _ address: Address, _ tries: Int) {
    guard phase == .running, let place = table.place(of: name), table[place].member.state == .dead else { return }
    redial(name, address, tries)
  }
}
