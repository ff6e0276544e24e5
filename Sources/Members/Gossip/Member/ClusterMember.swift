package import Clockwork
import HTTP
package import Loop
package import Swim

/// A snapshot of one cluster member as this process sees it, with its decoded metadata. The states are those of the
/// SWIM gossip protocol: a member that fails a probe becomes suspect, and is declared dead unless it refutes the
/// suspicion in time.
package struct ClusterMember: Sendable {
  package let name: String
  /// The member's gossip address.
  package let gossip: SocketAddress
  package let state: MemberState
  /// SWIM's version number for the member's state. The member raises it to refute a suspicion.
  package let incarnation: UInt32
  /// When `state` began, by this machine's wall clock.
  package let since: Timestamp
  /// The data that the member gossips about itself, such as its role and HTTP address.
  package var meta: MemberMeta
  /// The names of the members that suspect this member. Set while this member is suspect, and kept if it is declared
  /// dead because the suspicion timed out.
  package let suspectedBy: [String]
  /// The time until this process declares the member dead, unless the member refutes the suspicion first. Nil if the
  /// member is not suspect.
  package let diesIn: Duration?
  /// The smoothed round-trip time of this process's probes of the member. Nil if the member is this process, has not
  /// acknowledged a probe yet, is dead or has left.
  package let roundTrip: Duration?
  /// A description of the member's problem and its remedy, for operators; nil if it has none.
  package let problem: String?
  /// Whether this process's recent probes reached the member only over TCP, which suggests that UDP is blocked.
  package let lacksUDP: Bool
  /// Whether the member is this process.
  package let isSelf: Bool

  package init(
    name: String, gossip: SocketAddress, state: MemberState, incarnation: UInt32, since: Timestamp, meta: MemberMeta,
    suspectedBy: [String] = [], diesIn: Duration? = nil, roundTrip: Duration? = nil, problem: String? = nil,
    lacksUDP: Bool = false, isSelf: Bool = false
  ) {
    self.name = name
    self.gossip = gossip
    self.state = state
    self.incarnation = incarnation
    self.since = since
    self.meta = meta
    self.suspectedBy = suspectedBy
    self.diesIn = diesIn
    self.roundTrip = roundTrip
    self.problem = problem
    self.lacksUDP = lacksUDP
    self.isSelf = isSelf
  }

  /// The addresses that the member is presumed to listen on: its gossip address, its HTTP port at the gossip IP
  /// address, and its advertised HTTP address if that is an IP literal. Host names are not resolved.
  package var listenAddresses: [SocketAddress] {
    guard let http = meta.http else { return [gossip] }
    return [gossip, gossip.with(port: http.port)] + [SocketAddress(ip: http.host, port: http.port)].compactMap(\.self)
  }

  package var isAlive: Bool { state == .alive }
  package var isSuspect: Bool { state == .suspect }
  package var isDead: Bool { state == .dead }
  /// Whether the member is alive or suspect, and so may still respond.
  package var isAliveOrSuspect: Bool { state == .alive || state == .suspect }
}

/// A change in a member's state, as reported to observers.
package enum MemberChange: String, Sendable {
  /// The member is new, or is alive again after it died or left.
  case joined
  /// The member's metadata or address changed.
  case updated
  case suspected
  /// The member refuted a suspicion.
  case refuted
  case died
  /// The member left gracefully.
  case left
  /// The member was removed from the member list. This happens an hour after it died or left, or earlier if the list is
  /// full.
  case forgotten
}

extension MemberEvent {
  /// The change to report to observers; nil if the event changes no member.
  var change: (MemberChange, Member)? {
    switch self {
    case .joined(let member): (.joined, member)
    case .updated(let member): (.updated, member)
    case .suspected(let member): (.suspected, member)
    case .refuted(let member): (.refuted, member)
    case .died(let member, _): (.died, member)
    case .left(let member): (.left, member)
    case .reaped(let member): (.forgotten, member)
    case .nameConflict, .unreachableByDatagram, .versionMismatch, .joinFailing, .joinSucceeded: nil
    }
  }
}
