import Clockwork

extension Swim {
  /// The minimum duration of a graceful leave, which gives every member time to probe the leaving member once. The
  /// leave lasts longer while its message is still being sent, up to `Limits.leave`.
  private static let leaveAtLeast = Duration.seconds(1)
  private static let leaveStep = Duration.milliseconds(100)
  /// The maximum number of members that are sent the leave message directly. memberlist relies on gossip alone.
  private static let toldDirectly = 64
  /// The maximum number of members that are notified over TCP because UDP does not reach them. They gossip the leave to
  /// the others.
  private static let toldOnStreams = 4
  /// How long a member counts as unreachable over UDP after it was last reported so.
  private static let lossLasts = Limits.complaintInterval * 5

  /// Starts a graceful leave: stops probing and joining, and broadcasts a dead message about the local member.
  mutating func leave() {
    switch phase {
    case .leaving, .left: return ignore(.leaving)
    case .idle: return finishLeaving()
    case .running: break
    }
    phase = .leaving(time)
    me.state = .left
    me.since = now
    finishProbe(trust: 0)
    stopDialling()
    guard reachableCount > 0 else { return finishLeaving() }
    let goodBye = Message.dead(Accusation(incarnation: me.incarnation, node: me.name, from: me.name))
    spread(goodBye, about: me.name)
    for member in table.pick(
      Self.toldDirectly, using: &generator, where: { $0.state == .alive || $0.state == .suspect })
    {
      emit(.send([goodBye], to: member.address))
    }
    sayGoodByeOnStreams()
    set(.leave, after: Self.leaveAtLeast)
  }

  /// Finishes the leave once the leave message has been sent, no peer remains, or `Limits.leave` has passed.
  mutating func leaveTick() {
    guard case .leaving(let since) = phase else { return }
    let isUnderWay = queue.contains(me.name) || !exchanges.isEmpty
    guard isUnderWay, reachableCount > 0, time - since < Limits.leave else { return finishLeaving() }
    set(.leave, after: Self.leaveStep)
  }

  /// Starts a push/pull with a few members that UDP does not reach. The state that it sends lists the local member as
  /// left.
  private mutating func sayGoodByeOnStreams() {
    let unreached = Set(
      table.entries.lazy.filter { [now] in $0.datagramLossTold.map { now - $0 < Self.lossLasts } ?? false }
        .map(\.member.name))
    guard !unreached.isEmpty else { return }
    for member in table.pick(
      Self.toldOnStreams, using: &generator,
      where: { unreached.contains($0.name) && ($0.state == .alive || $0.state == .suspect) })
    {
      openPushPull(.exchange, to: member.address, isJoin: false)
    }
  }

  private mutating func finishLeaving() {
    phase = .left
    me.state = .left
    timers.removeAll()
    relays.removeAll()
    abandonExchanges()
    emit(.left)
  }
}
