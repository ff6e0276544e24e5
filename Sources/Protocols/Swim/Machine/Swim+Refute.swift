import Clockwork

// Handles alive, suspect and dead messages about the local member (`me`). They come from other members, or are left
// over from before the local member restarted.

extension Swim {
  /// Handles an alive message about the local member. Refutes it if it has a higher incarnation than the local one, or
  /// the same incarnation with different contents.
  mutating func apply(localAlive message: Alive) {
    guard phase == .running else { return ignore(.leaving) }
    guard message.address == me.address else { return reportLocalNameConflict(message.address) }
    guard message.incarnation >= me.incarnation else { return ignore(.oldIncarnation) }
    if message.incarnation == me.incarnation, message.meta == me.meta, message.versions == me.versions {
      return ignore(.alreadyKnown)
    }
    refute(message.incarnation)
  }

  mutating func apply(localSuspect message: Accusation, from source: Address?) {
    guard phase == .running else { return ignore(.leaving) }
    guard message.incarnation >= me.incarnation else { return resendRefutation(message.from, at: source) }
    refute(message.incarnation)
  }

  /// Sends the current alive message to an accuser whose suspect or dead message was already refuted.
  ///
  /// The accuser evidently missed the refutation, which may no longer be gossiped. Without this reply, which memberlist
  /// does not send, the accuser would declare the local member dead when its suspicion timed out.
  private mutating func resendRefutation(_ accuser: String, at source: Address?) {
    ignore(.oldIncarnation)
    guard let source, isMember(accuser, at: source) else { return }
    emit(.send([.alive(localAliveMessage)], to: source))
  }

  mutating func apply(localDead message: Accusation, from source: Address?) {
    guard phase == .running else { return ignore(.leaving) }
    guard message.incarnation >= me.incarnation else { return resendRefutation(message.from, at: source) }
    refute(message.incarnation)
  }

  /// Refutes a message by broadcasting an alive message with a higher incarnation than `accusedIncarnation`. Having to
  /// refute raises the local health multiplier (Lifeguard, section IV.A).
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

  /// Schedules an attempt to reclaim the local member's name. Called when the local member has restarted at a new
  /// address, and a peer still lists the name at the old address, in `state`.
  ///
  /// Peers reject alive messages from the new address until the old one has been dead for
  /// `Configuration.deadNodeReclaimTime`. They do not store the new address either, so they cannot notify the local
  /// member when that time has passed. It has to try again on a timer.
  mutating func scheduleNameReclaim(remoteState state: MemberState) {
    guard state == .dead || state == .suspect, phase == .running, !isNameReclaimScheduled,
      configuration.deadNodeReclaimTime > .zero
    else { return }
    isNameReclaimScheduled = true
    // Add a margin, because members learn of the death at different times.
    schedule(.reclaimName, after: configuration.deadNodeReclaimTime + configuration.probeInterval)
  }

  /// Broadcasts the local alive message again and starts a push/pull with a random member, whose response shows whether
  /// the name has been reclaimed.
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

  /// Updates the local member's metadata and, if the protocol is running, broadcasts it with a new incarnation.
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
