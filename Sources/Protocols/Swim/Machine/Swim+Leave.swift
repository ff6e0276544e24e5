import Clockwork

extension Swim {
  /// The minimum duration of a graceful leave, in which the local member announces its departure so that the cluster
  /// does not treat it as a failure. It does not apply if there is no live peer (another alive or suspect member) to
  /// notify.
  ///
  /// The local member still acks pings during this time, so that probes of it that are already under way do not fail.
  /// If the leave message (see `leave()`) is still being sent afterward, the leave continues, up to
  /// `Limits.leaveTimeout` in total.
  private static let minLeaveDuration = Duration.seconds(1)
  private static let leavePollInterval = Duration.milliseconds(100)
  /// The maximum number of members that are sent the leave message directly. memberlist relies on gossip alone.
  private static let maxNotifiedDirectly = 64
  /// The maximum number of members that are notified over TCP because UDP does not reach them. The notified members
  /// then gossip the leave to the rest of the cluster.
  private static let maxNotifiedOverStreams = 4
  /// How long a member counts as unreachable over UDP after the last `MemberEvent.unreachableByDatagram` about it.
  private static let datagramLossExpiry = Limits.reportInterval * 5

  /// Starts a graceful leave: stops probing and joining, and broadcasts the leave message, which is a dead message from
  /// the local member about itself.
  mutating func leave() {
    switch phase {
    case .leaving, .left: return ignore(.leaving)
    case .idle: return finishLeaving()
    case .running: break
    }
    phase = .leaving(activeTime)
    me.state = .left
    me.since = now
    finishProbe(healthDelta: 0)
    stopJoining()
    guard livePeerCount > 0 else { return finishLeaving() }
    let leaveMessage = Message.dead(SuspectOrDead(incarnation: me.incarnation, node: me.name, from: me.name))
    broadcast(leaveMessage, about: me.name)
    for member in table.randomMembers(
      Self.maxNotifiedDirectly, using: &generator, where: { $0.state == .alive || $0.state == .suspect })
    {
      emit(.send([leaveMessage], to: member.address))
    }
    announceLeaveOverStreams()
    schedule(.leave, after: Self.minLeaveDuration)
  }

  /// Finishes the leave if the leave message is no longer being gossiped and no push/pull or TCP ping is pending.
  /// Also finishes it if no live peer remains or `Limits.leaveTimeout` has passed in `activeTime`, which excludes
  /// the time that the process was stalled. Until then, polls every `leavePollInterval`.
  mutating func leaveTick() {
    guard case .leaving(let since) = phase else { return }
    let isSending = broadcastQueue.contains(me.name) || !exchanges.isEmpty
    guard isSending, livePeerCount > 0, activeTime - since < Limits.leaveTimeout else { return finishLeaving() }
    schedule(.leave, after: Self.leavePollInterval)
  }

  /// Announces the leave over TCP to a few members that UDP does not reach. The announcement is a push/pull (an
  /// exchange of member lists) in which the local member is listed as left.
  private mutating func announceLeaveOverStreams() {
    let unreachableByDatagram = Set(
      table.entries.lazy.filter { [now] in $0.datagramLossReportedAt.map { now - $0 < Self.datagramLossExpiry } ?? false
      }
      .map(\.member.name))
    guard !unreachableByDatagram.isEmpty else { return }
    for member in table.randomMembers(
      Self.maxNotifiedOverStreams, using: &generator,
      where: { unreachableByDatagram.contains($0.name) && ($0.state == .alive || $0.state == .suspect) })
    {
      openPushPull(.stateSync, to: member.address, isJoin: false)
    }
  }

  private mutating func finishLeaving() {
    phase = .left
    me.state = .left
    timers.removeAll()
    // Drop the pings that were sent for other members' indirect probes.
    relays.removeAll()
    cancelExchanges()
    emit(.left)
  }
}
