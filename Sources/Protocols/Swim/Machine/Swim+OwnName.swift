import Clockwork

// Handles alive, suspect and dead messages about the local member. They come from other members, or are left over from
// before the local member restarted.

extension Swim {
  mutating func weigh(ownAlive claim: Alive) {
    guard phase == .running else { return ignore(.leaving) }
    guard claim.address == me.address else { return ownNameConflict(claim.address) }
    guard claim.incarnation >= me.incarnation else { return ignore(.oldIncarnation) }
    if claim.incarnation == me.incarnation, claim.meta == me.meta, claim.versions == me.versions {
      return ignore(.alreadyKnown)
    }
    refute(claim.incarnation)
  }

  mutating func weigh(ownSuspect claim: Accusation, from source: Address?) {
    guard phase == .running else { return ignore(.leaving) }
    guard claim.incarnation >= me.incarnation else { return enlighten(claim.from, at: source) }
    refute(claim.incarnation)
  }

  /// Sends the current alive message to an accuser whose suspect or dead message was already refuted.
  ///
  /// The accuser missed the refutation, and its broadcast may have ended. A memberlist node sends nothing here, so the
  /// accuser declares it dead when the suspicion times out.
  private mutating func enlighten(_ accuser: String, at source: Address?) {
    ignore(.oldIncarnation)
    guard let source, isMember(accuser, at: source) else { return }
    emit(.send([.alive(ownClaim)], to: source))
  }

  mutating func weigh(ownDead claim: Accusation, from source: Address?) {
    guard phase == .running else { return ignore(.leaving) }
    guard claim.incarnation >= me.incarnation else { return enlighten(claim.from, at: source) }
    refute(claim.incarnation)
  }

  /// Refutes a message by broadcasting an alive message with a higher incarnation than `claimed`. Having to refute
  /// raises the local health multiplier (Lifeguard, section IV.A).
  private mutating func refute(_ claimed: UInt32) {
    guard raiseIncarnation(above: claimed) else { return ignore(.incarnationExhausted) }
    selfTrust.change(by: 1)
    spread(.alive(ownClaim), about: me.name)
  }

  private mutating func raiseIncarnation(above claimed: UInt32) -> Bool {
    let (next, overflow) = max(claimed, me.incarnation).addingReportingOverflow(1)
    if !overflow { me.incarnation = next }
    return !overflow
  }

  private mutating func ownNameConflict(_ claimed: Address) {
    ignore(.nameConflict)
    guard isTimeToTell(ownConflictTold) else { return }
    ownConflictTold = now
    emit(.event(.nameConflict(name: me.name, held: me.address, claimed: claimed)))
  }

  /// Schedules an attempt to reclaim the local member's name, which a peer lists as suspect or dead at the address that
  /// it had before a restart.
  ///
  /// Peers reject alive messages from the new address until the old one has been dead for `deadNodeReclaim`. They do
  /// not know the new address either, so they cannot report when that time has passed.
  mutating func noteOwnName(held state: MemberState) {
    guard state == .dead || state == .suspect, phase == .running, !nameClaimIsPlanned,
      configuration.deadNodeReclaim > .zero
    else { return }
    nameClaimIsPlanned = true
    // Add a margin, because members learn of the death at different times.
    set(.claimName, after: configuration.deadNodeReclaim + configuration.probeInterval)
  }

  /// Broadcasts the local alive message again and starts a push/pull with a random member, whose response shows whether
  /// the name has been reclaimed.
  mutating func claimName() {
    nameClaimIsPlanned = false
    guard phase == .running else { return }
    spread(.alive(ownClaim), about: me.name)
    guard let member = table.pick(1, using: &generator, where: { $0.state == .alive || $0.state == .suspect }).first
    else { return }
    openPushPull(.exchange, to: member.address, isJoin: false)
  }

  /// Updates the local member's metadata and, if the protocol is running, broadcasts it with a new incarnation.
  mutating func setMeta(_ meta: [UInt8]) {
    guard meta.count <= Limits.metaBytes else { return ignore(.tooLarge) }
    guard meta != me.meta else { return ignore(.alreadyKnown) }
    switch phase {
    case .idle: me.meta = meta
    case .leaving, .left: ignore(.leaving)
    case .running:
      guard raiseIncarnation(above: 0) else { return ignore(.incarnationExhausted) }
      me.meta = meta
      spread(.alive(ownClaim), about: me.name)
    }
  }

  var ownClaim: Alive {
    Alive(
      incarnation: me.incarnation, node: me.name, address: me.address, meta: me.meta, versions: me.versions)
  }
}
