package import Clockwork

/// The state of a member in the local view of the cluster. The raw values are those that memberlist uses in a push/pull
/// (an exchange of member lists over TCP).
package enum MemberState: UInt8, Sendable, Hashable, CaseIterable, CustomStringConvertible {
  case alive = 0
  /// The member failed a probe (a liveness ping), and is declared dead unless it announces in time that it is alive.
  case suspect = 1
  case dead = 2
  /// The member announced its own departure.
  case left = 3

  package var description: String {
    switch self {
    case .alive: "alive"
    case .suspect: "suspect"
    case .dead: "dead"
    case .left: "left"
    }
  }
}

/// A member's six version bytes (memberlist's `Vsn`): the minimum, maximum and current version of the memberlist
/// protocol (`protocol…`) and of the application protocol on top of it (`application…`).
package struct Versions: Hashable, Sendable {
  package var protocolMin: UInt8
  package var protocolMax: UInt8
  package var protocolCurrent: UInt8
  package var applicationMin: UInt8
  package var applicationMax: UInt8
  package var applicationCurrent: UInt8

  /// The versions of a memberlist node with default settings: it supports protocol versions 1 to 5, uses version 2, and
  /// has no application protocol.
  package static let memberlistDefault = Versions(1, 5, 2, 0, 0, 0)
  /// The versions assumed for a member that sent none.
  package static let none = Versions(0, 0, 0, 0, 0, 0)

  package init(_ pmin: UInt8, _ pmax: UInt8, _ pcur: UInt8, _ amin: UInt8, _ amax: UInt8, _ acur: UInt8) {
    protocolMin = pmin
    protocolMax = pmax
    protocolCurrent = pcur
    applicationMin = amin
    applicationMax = amax
    applicationCurrent = acur
  }

  static let byteCount = 6

  /// Decodes the first six bytes. Returns nil if there are fewer.
  package init?(bytes: some Collection<UInt8>) {
    guard bytes.count >= Self.byteCount else { return nil }
    let first = Array(bytes.prefix(Self.byteCount))
    self.init(first[0], first[1], first[2], first[3], first[4], first[5])
  }

  package var bytes: [UInt8] {
    [protocolMin, protocolMax, protocolCurrent, applicationMin, applicationMax, applicationCurrent]
  }

  /// Whether the member acks pings over TCP. Protocol version 3 introduced such pings.
  package var supportsStreamPings: Bool { protocolMax >= 3 }
  /// Whether the member, when it pings a target on another member's behalf (an indirect probe), sends a nack if the
  /// target does not respond. Protocol version 4 introduced nacks.
  package var sendsNacks: Bool { protocolMax >= 4 }
}

/// A cluster member (one process), as the local member, this process, sees it.
package struct Member: Sendable, Equatable {
  package var name: String
  package var address: Swim.Address
  /// The member's application metadata. Well-behaved members send at most 512 bytes.
  package var meta: [UInt8]
  package var versions: Versions
  /// The incarnation number, which only the member itself increments. Of two messages about the member, the one with
  /// the higher incarnation takes precedence.
  package var incarnation: UInt32
  package var state: MemberState
  /// The time at which the member entered `state`, on the clock passed to `Swim.handle`.
  package var since: Instant
  /// The names of the members that suspect this one, starting with the one that raised the suspicion.
  package var suspectedBy: [String]
  /// The smoothed round-trip time of direct probes; nil before the first ack and for the local member.
  package var roundTrip: Duration?
  /// The number of consecutive probes that the member acked over TCP but not over UDP.
  package internal(set) var streamOnlyProbes = 0

  package init(
    name: String, address: Swim.Address, meta: [UInt8] = [], versions: Versions = .memberlistDefault,
    incarnation: UInt32,
    state: MemberState, since: Instant, suspectedBy: [String] = [], roundTrip: Duration? = nil
  ) {
    self.name = name
    self.address = address
    self.meta = meta
    self.versions = versions
    self.incarnation = incarnation
    self.state = state
    self.since = since
    self.suspectedBy = suspectedBy
    self.roundTrip = roundTrip
  }

  /// Adds a sample to the smoothed round-trip time. Uses TCP's gain of 1/8 (RFC 6298, section 2), because one late ack
  /// says little about the path.
  mutating func recordRoundTrip(_ sample: Duration) {
    roundTrip = roundTrip.map { ($0 * 7 + sample) / 8 } ?? sample
  }
}
