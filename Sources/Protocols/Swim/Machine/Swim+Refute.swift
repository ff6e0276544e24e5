import Clockwork

// Handles alive, suspect and dead messages about the local member (`me`). Such a message is either another member's
// accusation (a suspect or dead message), or an earlier message of the local member that is still being gossiped,
// possibly from before a restart.
//
// The local member refutes a wrong message by gossiping an alive message with a higher incarnation number. Of two
// messages about a member, the one with the higher number wins.

extension Swim {
  /// Handles an alive message about the local member. A message with a different address is reported as a name
  /// conflict. One with the local address is refuted if its incarnation is higher than the local one, or is equal but
  /// comes with different metadata or versions.
  mutating func apply(localAlive message: Alive) {
    guard phase == .running else { return ignore(.leaving) }
    guard message.address == me.address else { return reportLocalNameConflict(message.address) }
    guard message.incarnation >= me.incarnation else { return ignore(.oldIncarnation) }
    if message.incarnation == me.incarnation, message.meta == me.meta, message.versions == me.versions {
      return ignore(.alreadyKnown)
    }
    refute(message.incarnation)
  }

  mutating func apply(localSuspect message: SuspectOrDead, from source: Address?) {
    guard phase == .running else { return ignore(.leaving) }
    guard message.incarnation >= me.incarnation else { return resendRefutation(message.from, at: source) }
    refute(message.incarnation)
  }

  /// Sends the local member's current alive message to an accuser whose suspect or dead message was already refuted.
  /// Sends nothing unless `source` is the accuser's address in the member table.
  ///
  /// The accuser evidently missed the refutation, and gossip of the refutation may have ended. Without this reply, the
  /// accuser would declare the local member dead when the suspicion timed out. memberlist sends no such reply.
  private mutating func resendRefutation(_ accuser: String, at source: Address?) {
    ignore(.oldIncarnation)
    guard let source, isMember(accuser, at: source) else { return }
    emit(.send([.alive(localAliveMessage)], to: source))
  }

  mutating func apply(localDead message: SuspectOrDead, from source: Address?) {
    guard phase == .running else { return ignore(.leaving) }
    guard message.incarnation >= me.incarnation else { return resendRefutation(message.from, at: source) }
    refute(message.incarnation)
  }

  /// Refutes a message by broadcasting an alive message with a higher incarnation than `accusedIncarnation`. Also
  /// raises the local health multiplier, which slows the local member's probing, because being accused suggests that it
  /// is slow (Lifeguard, section IV.A).
  private mutating func refute(_ accusedIncarnation: UInt32) {
    guard incrementIncarnation(above: accusedIncarnation) else { return ignore(.incarnationExhausted) }
    localHealth.adjust(by: 1)
    broadcast(.alive(localAliveMessage), about: me.name)
  }

  /// Raises the local incarnation number above both its current value and `incarnation`. Returns false on overflow.
  private mutating func incrementIncarnation(above incarnation: UInt32) -> Bool {
    let (next, overflow) = max(incarnation, me.incarnation).addingReportingOverflow(1)
    if !overflow { me.incarnation = next }
    return !overflow
  }

  private mutating func reportLocalNameConflict(_ conflicting: Address) {
    ignore(.nameConflict)
    guard isReportDue(localConflictReportedAt) else { return }
    localConflictReportedAt = now
    emit(.event(.nameConflict(name: me.name, existing: me.address, conflicting: conflicting)))
  }

  /// Schedules an attempt to reclaim the local member's name. Called when a peer lists that name at another address,
  /// typically because the local member has restarted at a new one.
  ///
  /// Peers reject alive messages from the new address until the member at the old address has been dead for
  /// `Configuration.deadNodeReclaimTime`. They do not store the new address either, so they cannot notify the local
  /// member when that time has passed. The local member therefore has to retry on a timer.
  ///
  /// - Parameter state: the state in which the peer lists the name. An attempt is scheduled only for suspect or dead.
  mutating func scheduleNameReclaim(remoteState state: MemberState) {
    guard state == .dead || state == .suspect, phase == .running, !isNameReclaimScheduled,
      configuration.deadNodeReclaimTime > .zero
    else { return }
    isNameReclaimScheduled = true
    // Add one probe interval as a margin, because peers mark the member at the old address dead at different times.
    schedule(.reclaimName, after: configuration.deadNodeReclaimTime + configuration.probeInterval)
  }

  /// Broadcasts the local alive message again and starts a push/pull (an exchange of member lists over TCP) with a
  /// random member. If the response still lists the name as suspect or dead at the old address, merging it schedules
  /// another attempt.
  mutating func reclaimName() {
    isNameReclaimScheduled = false
    guard phase == .running else { return }
    broadcast(.alive(localAliveMessage), about: me.name)
    guard
      let member = table.randomMembers(1, using: &generator, where: { $0.state == .alive || $0.state == .suspect })
        .first
    else { return }
    openPushPull(.stateSync, to: member.address, isJoin: false)
  }

  /// Sets the local member's metadata. If the protocol is running, also broadcasts the change with a new incarnation.
  /// The call is ignored once a leave has begun.
  mutating func setMeta(_ meta: [UInt8]) {
    guard meta.count <= Limits.maxMetaBytes else { return ignore(.tooLarge) }
    guard meta != me.meta else { return ignore(.alreadyKnown) }
    switch phase {
    case .idle: me.meta = meta
    case .leaving, .left: ignore(.leaving)
    case .running:
      guard incrementIncarnation(above: 0) else { return ignore(.incarnationExhausted) }
      me.meta = meta
      broadcast(.alive(localAliveMessage), about: me.name)
    }
  }

  var localAliveMessage: Alive {
    Alive(
      incarnation: me.incarnation, node: me.name, address: me.address, meta: me.meta, versions: me.versions)
  }
}
