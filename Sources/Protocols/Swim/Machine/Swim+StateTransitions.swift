import Clockwork

// Handles alive, suspect and dead messages about other members: updates the member table (`table`), queues each change
// for gossip (`broadcast`), and reports it to the application (`emit`). `node` names the member that a message is
// about.
//
// Each message carries an incarnation number, a counter that the member raises to refute earlier messages about it. A
// higher incarnation overrides a lower one. At the same incarnation, suspect overrides alive, and dead overrides both
// (SWIM, section 4.2).

extension Swim {
  mutating func apply(alive message: Alive) {
    var message = message
    message.address = withDefaultPort(message.address)
    guard Self.isValidName(message.node) else { return ignore(.unusableName) }
    if let versions = message.versions, !versions.isUsable { return ignore(.unusableVersions) }
    if message.node == me.name { return apply(localAlive: message) }
    if let index = table.index(of: message.node) {
      apply(alive: message, at: index)
    } else {
      addMember(message)
    }
  }

  /// Adds a new member to the table, and drops its tombstone (the record of its earlier death or leave), if any.
  /// Incarnation numbers start at 1, so a message with incarnation 0 is ignored as stale.
  private mutating func addMember(_ message: Alive) {
    guard message.incarnation > 0 else { return ignore(.oldIncarnation) }
    guard table.count < Limits.maxMembers else { return ignore(.tableFull) }
    guard fitsInPacket(.alive(message)) else { return ignore(.tooLarge) }
    _ = tombstones.remove(message.node)
    let member = Member(
      name: message.node, address: message.address, meta: message.meta, versions: message.versions ?? .none,
      incarnation: message.incarnation, state: .alive, since: now)
    _ = table.insert(member, using: &generator)
    broadcast(.alive(message), about: message.node)
    emit(.event(.joined(member)))
  }

  private mutating func apply(alive message: Alive, at index: Int) {
    let previous = table[index].member
    if message.address != previous.address {
      guard canReclaimName(previous) else { return reportNameConflict(message, at: index) }
    } else if message.incarnation <= previous.incarnation {
      return ignore(.oldIncarnation)
    }
    guard fitsInPacket(.alive(message)) else { return ignore(.tooLarge) }
    broadcast(.alive(message), about: message.node)
    table[index].suspicion = nil
    table[index].member.suspectedBy = []
    table[index].member.incarnation = message.incarnation
    table[index].member.address = message.address
    table[index].member.meta = message.meta
    if let versions = message.versions { table[index].member.versions = versions }
    if previous.state != .alive { table.setState(.alive, at: index, since: now) }
    emitEvents(of: table[index].member, changedFrom: previous)
  }

  /// Emits the events for a member that an alive message changed from `previous` to `member`.
  private mutating func emitEvents(of member: Member, changedFrom previous: Member) {
    switch previous.state {
    case .dead, .left: emit(.event(.joined(member)))
    case .suspect: emit(.event(.refuted(member)))
    case .alive: break
    }
    if previous.state == .alive || previous.state == .suspect,
      member.meta != previous.meta || member.address != previous.address
    {
      emit(.event(.updated(member)))
    }
  }

  /// Returns whether a process at another address may take the name of the member `existing`. The name of a member that
  /// has left is free at once. The name of a dead member is free after `deadNodeReclaimTime`, unless that setting is
  /// zero.
  private func canReclaimName(_ existing: Member) -> Bool {
    switch existing.state {
    case .left: true
    case .dead: configuration.deadNodeReclaimTime > .zero && now - existing.since > configuration.deadNodeReclaimTime
    case .alive, .suspect: false
    }
  }

  private mutating func reportNameConflict(_ message: Alive, at index: Int) {
    ignore(.nameConflict)
    guard isReportDue(table[index].conflictReportedAt) else { return }
    table[index].conflictReportedAt = now
    emit(.event(.nameConflict(name: message.node, existing: table[index].member.address, conflicting: message.address)))
  }

  /// Handles a suspect message. Starts a suspicion, a timeout after which the member is declared dead unless it
  /// refutes. If the member is already suspect, counts the message as a confirmation, which shortens that timeout.
  ///
  /// - Parameter source: the source address of the datagram that carried the message. It is nil if the message was
  ///   created locally or derived from a push/pull (an exchange of member lists over TCP).
  mutating func apply(suspect message: SuspectOrDead, from source: Address? = nil) {
    guard Self.isValidName(message.node), Self.isValidName(message.from) else { return ignore(.unusableName) }
    if message.node == me.name { return apply(localSuspect: message, from: source) }
    guard let index = table.index(of: message.node) else { return ignore(.unknownMember) }
    guard message.incarnation >= table[index].member.incarnation else { return ignore(.oldIncarnation) }
    if table[index].suspicion != nil { return confirmSuspicion(message, at: index) }
    guard table[index].member.state == .alive else { return ignore(.notAlive) }
    broadcast(.suspect(message), about: message.node)
    lastSuspicionID += 1
    let suspicion = Suspicion(
      id: lastSuspicionID, accuser: message.from, at: activeTime, clusterSize: clusterSize,
      configuration: configuration)
    table[index].suspicion = suspicion
    table[index].member.incarnation = message.incarnation
    table[index].member.suspectedBy = suspicion.accusers
    table.setState(.suspect, at: index, since: now)
    timers.schedule(.suspicion(name: message.node, id: suspicion.id), at: suspicion.deadline)
    emit(.event(.suspected(table[index].member)))
  }

  private mutating func confirmSuspicion(_ message: SuspectOrDead, at index: Int) {
    guard table[index].suspicion!.confirm(by: message.from) else { return ignore(.alreadyKnown) }
    let suspicion = table[index].suspicion!
    table[index].member.suspectedBy = suspicion.accusers
    broadcast(.suspect(message), about: message.node)
    timers.schedule(.suspicion(name: message.node, id: suspicion.id), at: suspicion.deadline)
  }

  /// Declares a suspect dead when its suspicion timeout expires. Ignores the timer of an earlier suspicion.
  mutating func suspicionTimerFired(_ name: String, _ suspicionID: UInt64) {
    guard let index = table.index(of: name), let suspicion = table[index].suspicion, suspicion.id == suspicionID,
      suspicion.deadline <= activeTime
    else { return }
    apply(dead: SuspectOrDead(incarnation: table[index].member.incarnation, node: name, from: me.name))
  }

  /// Handles a dead message. If its accuser (`from`) and its subject (`node`) are the same member, that member is
  /// leaving gracefully.
  mutating func apply(dead message: SuspectOrDead, from source: Address? = nil) {
    guard Self.isValidName(message.node), Self.isValidName(message.from) else { return ignore(.unusableName) }
    if message.node == me.name { return apply(localDead: message, from: source) }
    guard let index = table.index(of: message.node) else { return ignore(.unknownMember) }
    let existing = table[index].member
    guard message.incarnation >= existing.incarnation else { return ignore(.oldIncarnation) }
    guard existing.state == .alive || existing.state == .suspect else { return ignore(.alreadyKnown) }
    broadcast(.dead(message), about: message.node)
    let isLeave = message.from == message.node
    table[index].suspicion = nil
    table[index].member.incarnation = message.incarnation
    if isLeave { table[index].member.suspectedBy = [] }
    table.setState(isLeave ? .left : .dead, at: index, since: now)
    emit(.event(isLeave ? .left(table[index].member) : .died(table[index].member, by: message.from)))
    if livePeerCount == 0 { startJoining() }
  }

  static func isValidName(_ name: String) -> Bool { 1...Limits.maxNameBytes ~= name.utf8.count }
}

extension Versions {
  /// Whether the range `protocolMin...protocolMax` is valid: it is not empty and excludes version 0, which does not
  /// exist.
  var isUsable: Bool { protocolMin >= 1 && protocolMax >= 1 && protocolMin <= protocolMax }
}
