import Clockwork

/// The reason why the local member started an exchange, which is one request and its response on a TCP stream. The
/// reason determines how the response is handled. Most exchanges are push/pulls, in which two members send each other
/// their member lists and merge them.
enum ExchangePurpose: Sendable, Equatable {
  /// The TCP fallback ping of the probe with this sequence number.
  case streamPing(UInt32)
  /// An ordinary push/pull, such as the periodic one, whose response is merged without further action.
  case stateSync
  /// A push/pull that joins the cluster through this seed address, one of those given in `Input.join`.
  case join(Swim.Address)
  /// A push/pull with a member that the local member lists as dead or does not know. If that member responds but is
  /// still listed as dead afterward, the push/pull is repeated, at most `triesLeft` more times.
  case reconnect(name: String, address: Swim.Address, triesLeft: Int)
  /// A push/pull that asks a suspect or dead member to refute, that is, to announce that it is alive. `isRepeat` is
  /// true for the second of two attempts.
  case challenge(name: String, isRepeat: Bool)
}

extension Swim {
  /// The interval between periodic push/pulls: the configured interval for up to 32 members, twice that for up to 64,
  /// three times that for up to 128, and so on. It grows because each push/pull gets larger with the cluster, and
  /// gossip spreads most changes anyway.
  package var pushPullInterval: Duration {
    clusterSize <= 32
      ? configuration.pushPullInterval
      : configuration.pushPullInterval * (Logarithm.ceilLog2(clusterSize) - 4)
  }

  mutating func pushPullTick() {
    guard phase == .running else { return }
    schedule(.pushPull, after: pushPullInterval)
    guard let member = table.randomMembers(1, using: &generator, where: { $0.state == .alive }).first else { return }
    openPushPull(.stateSync, to: member.address, isJoin: false)
  }

  mutating func openPushPull(_ purpose: ExchangePurpose, to address: Address, isJoin: Bool) {
    open(purpose, to: address, sending: localState(isJoin: isJoin))
  }

  /// Starts a challenge: a push/pull that asks the suspect or dead `member` to refute. Does nothing if `member` is
  /// already being challenged, or if `Limits.maxConcurrentChallenges` are pending.
  ///
  /// The request holds only the states of the local member and `member`. With the whole table, each challenge would
  /// cost as much as a join.
  mutating func openChallenge(to member: Member, isRepeat: Bool) {
    let challenged = exchanges.values.compactMap { if case .challenge(let name, _) = $0 { name } else { nil } }
    guard challenged.count < Limits.maxConcurrentChallenges, !challenged.contains(member.name) else { return }
    let state = PushPull(isJoin: false, states: [PushPull.State(me), PushPull.State(member)])
    open(.challenge(name: member.name, isRepeat: isRepeat), to: member.address, sending: state)
  }

  private mutating func open(_ purpose: ExchangePurpose, to address: Address, sending state: PushPull) {
    let exchange = registerExchange(purpose)
    schedule(.exchangeTimeout(exchange), after: configuration.streamTimeout)
    emit(.openPushPull(exchange, to: address, state))
  }

  /// Registers a pending exchange and returns its new ID.
  mutating func registerExchange(_ purpose: ExchangePurpose) -> OutgoingExchange {
    lastExchangeNumber += 1
    let exchange = OutgoingExchange(number: lastExchangeNumber)
    exchanges[exchange] = purpose
    return exchange
  }

  /// Returns the state of the local member and of every member in the table, including dead and left ones.
  private func localState(isJoin: Bool) -> PushPull {
    PushPull(isJoin: isJoin, states: [PushPull.State(me)] + table.entries.map { PushPull.State($0.member) })
  }

  /// Handles a push/pull that a peer started. Responds before merging, so that the peer's own state is not echoed back.
  mutating func pushPullReceived(_ state: PushPull, _ exchange: IncomingExchange) {
    emit(.reply(exchange, .pushPull(localState(isJoin: false))))
    _ = merge(state, peerAddress: nil)
  }

  /// Handles the response to a push/pull that the local member started.
  mutating func handlePushPullResponse(_ exchange: OutgoingExchange, _ state: PushPull) {
    guard let purpose = exchanges.removeValue(forKey: exchange) else { return ignore(.unknownExchange) }
    switch purpose {
    case .streamPing: ignore(.nothingToDo)
    case .stateSync: _ = merge(state, peerAddress: nil)
    case .join(let address): handleJoinResponse(address, state)
    case .reconnect(let name, let address, let triesLeft):
      if merge(state, peerAddress: address) { handleReconnectResponse(name, address, triesLeft) }
    case .challenge(let name, let isRepeat): handleChallengeResponse(name, state, isRepeat: isRepeat)
    }
  }

  /// Handles the response to a challenge of the member `name`.
  ///
  /// The challenged member builds its response before it merges the request, so the first response cannot contain its
  /// refutation. The challenge is therefore repeated once.
  ///
  /// Only the challenged member's own entry in the response is merged. That member may be cut off from the other
  /// members and suspect them all. Merging its entries for them would make the local member suspect them too, and the
  /// application would then challenge each of them (`Input.challenge`).
  private mutating func handleChallengeResponse(_ name: String, _ state: PushPull, isRepeat: Bool) {
    let targetState = PushPull(isJoin: false, states: state.states.filter { $0.name == name })
    guard merge(targetState, peerAddress: nil), !isRepeat, let member = suspectOrDeadMember(name) else { return }
    openChallenge(to: member, isRepeat: true)
  }

  mutating func exchangeFailed(_ exchange: OutgoingExchange, _ reason: String) {
    switch exchanges.removeValue(forKey: exchange) {
    case nil: ignore(.unknownExchange)
    case .join(let address): joinFailed(address, reason)
    case .streamPing, .stateSync, .reconnect, .challenge: ignore(.nothingToDo)
    }
  }

  mutating func exchangeTimedOut(_ exchange: OutgoingExchange) {
    guard let purpose = exchanges.removeValue(forKey: exchange) else { return }
    emit(.cancel(exchange))
    if case .join(let address) = purpose { joinFailed(address, "timed out") }
  }

  /// Merges a peer's state. Returns false and merges nothing if the protocol versions are incompatible or the local
  /// member has left.
  ///
  /// - Parameter address: the peer's address, if known. It is used only in the `versionMismatch` event.
  mutating func merge(_ remote: PushPull, peerAddress address: Address?) -> Bool {
    guard phase != .left else {
      ignore(.leaving)
      return false
    }
    if let reason = versionMismatch(with: remote) {
      ignore(.unusableVersions)
      if isReportDue(versionMismatchReportedAt) {
        versionMismatchReportedAt = now
        emit(.event(.versionMismatch(with: address, reason: reason)))
      }
      return false
    }
    for state in remote.states { merge(state) }
    return true
  }

  /// Merges one entry of a peer's member list. A member that the peer lists as dead is only suspected here, which
  /// gives the accused member a chance to refute.
  private mutating func merge(_ state: PushPull.State) {
    if state.name == me.name, state.address != me.address { scheduleNameReclaim(remoteState: state.state) }
    switch state.state {
    case .alive:
      apply(
        alive: Alive(
          incarnation: state.incarnation, node: state.name, address: state.address, meta: state.meta,
          versions: state.versions))
    case .left: apply(dead: SuspectOrDead(incarnation: state.incarnation, node: state.name, from: state.name))
    case .suspect, .dead:
      apply(suspect: SuspectOrDead(incarnation: state.incarnation, node: state.name, from: me.name))
    }
  }

  /// Checks the protocol versions of all members in the local and remote lists. Each member, whatever its state, must
  /// use versions that every alive member supports. Returns a description of the mismatch, or nil if there is none.
  ///
  /// A single incompatible member fails the whole push/pull. That is memberlist's rule, and all members of a cluster
  /// must apply the same rule.
  private func versionMismatch(with remote: PushPull) -> String? {
    // Start with the widest version ranges, and narrow them to those that every alive member supports.
    var common = Versions(0, 255, 0, 0, 255, 0)
    for state in remote.states where state.state == .alive {
      if let versions = state.versions { common.intersect(with: versions) }
    }
    if me.state == .alive { common.intersect(with: me.versions) }
    for entry in table.entries where entry.member.state == .alive { common.intersect(with: entry.member.versions) }
    let remoteMembers = remote.states.map { (name: $0.name, address: $0.address, versions: $0.versions ?? .none) }
    let localMembers = ([me] + table.entries.map(\.member)).map {
      (name: $0.name, address: $0.address, versions: $0.versions)
    }
    let incompatible = (remoteMembers + localMembers).filter { !common.contains($0.versions) }
    // One member with an unusual range can narrow `common` so much that every member fails the check. To name the real
    // cause, prefer a member that is incompatible with the local member.
    guard let culprit = incompatible.first(where: { !$0.versions.isCompatible(me.versions) }) ?? incompatible.first
    else { return nil }
    return
      "\(culprit.name) at \(culprit.address) speaks \(culprit.versions.summary), this member \(me.versions.summary)"
  }
}

extension PushPull.State {
  fileprivate init(_ member: Member) {
    self.init(
      name: member.name, address: member.address, meta: member.meta, incarnation: member.incarnation,
      state: member.state, versions: member.versions)
  }
}

extension Versions {
  /// Intersects the supported version ranges with those of `other`.
  fileprivate mutating func intersect(with other: Versions) {
    protocolMin = max(protocolMin, other.protocolMin)
    protocolMax = min(protocolMax, other.protocolMax)
    applicationMin = max(applicationMin, other.applicationMin)
    applicationMax = min(applicationMax, other.applicationMax)
  }

  /// Returns whether the versions that `other` currently uses are within the ranges that `self` supports.
  fileprivate func contains(_ other: Versions) -> Bool {
    protocolMin <= other.protocolCurrent && other.protocolCurrent <= protocolMax
      && applicationMin <= other.applicationCurrent && other.applicationCurrent <= applicationMax
  }

  /// Returns whether `self` and `other` each support the versions that the other one currently uses.
  fileprivate func isCompatible(_ other: Versions) -> Bool {
    protocolMin <= other.protocolCurrent && other.protocolCurrent <= protocolMax
      && other.protocolMin <= protocolCurrent && protocolCurrent <= other.protocolMax
      && applicationMin <= other.applicationCurrent && other.applicationCurrent <= applicationMax
      && other.applicationMin <= applicationCurrent && applicationCurrent <= other.applicationMax
  }

  /// The current versions as text for an error message. The text says "delegate protocol", which is memberlist's term
  /// for the application protocol. All three application versions are zero in a program that has no such protocol.
  fileprivate var summary: String {
    let delegate =
      (applicationMin, applicationMax, applicationCurrent) == (0, 0, 0) ? "no" : "version \(applicationCurrent) of a"
    return "protocol \(protocolCurrent) with \(delegate) delegate protocol"
  }
}
