/// A message of the SWIM membership protocol, which cluster members exchange over UDP to detect failures and to gossip
/// changes. `Wire/` encodes and decodes it in memberlist's wire format.
///
/// In these messages, `node` is a member's name. `incarnation` is a counter that only that member raises, in order to
/// override earlier messages about itself.
package enum Message: Hashable, Sendable {
  case ping(Ping)
  case indirectPing(IndirectPing)
  case ack(Ack)
  case nack(Nack)
  case suspect(SuspectOrDead)
  case alive(Alive)
  /// Declares a member dead. If `from` equals `node`, that member is announcing its own graceful leave.
  case dead(SuspectOrDead)
  /// An application-defined payload. `Swim` never sends one and ignores those it receives.
  case user([UInt8])
}

/// A probe that asks its receiver for an `Ack` with the same sequence number.
package struct Ping: Hashable, Sendable {
  package var sequence: UInt32
  /// The name of the intended receiver. A member with a different name does not ack. If the name is empty, any member
  /// acks.
  package var node: String
  package var source: PingSource?

  package init(sequence: UInt32, node: String, source: PingSource? = nil) {
    self.sequence = sequence
    self.node = node
    self.source = source
  }
}

/// The sender of a ping and the address for its ack.
package struct PingSource: Hashable, Sendable {
  package var name: String
  /// The reply address, or nil if the sender omitted it or gave port 0. If it is nil, the ack goes to the packet's
  /// source address.
  package var address: Swim.Address?

  package init(name: String, address: Swim.Address?) {
    self.name = name
    self.address = address
  }
}

/// A request that asks its receiver, the relay, to ping `target` on the sender's behalf and forward the ack (SWIM's
/// ping-req).
package struct IndirectPing: Hashable, Sendable {
  package var sequence: UInt32
  /// The address to ping. Port 0 stands for the relay's own listening port.
  package var target: Swim.Address
  /// The name of the member to ping.
  package var node: String
  /// Whether the relay should send a `Nack` if the target does not ack in time.
  package var wantsNack: Bool
  package var source: PingSource?

  package init(sequence: UInt32, target: Swim.Address, node: String, wantsNack: Bool, source: PingSource? = nil) {
    self.sequence = sequence
    self.target = target
    self.node = node
    self.wantsNack = wantsNack
    self.source = source
  }
}

/// The response to the `Ping` or `IndirectPing` with the same sequence number.
package struct Ack: Hashable, Sendable {
  package var sequence: UInt32
  /// Application-defined bytes that memberlist can attach to an ack. `Swim` sends none and ignores those it receives.
  package var payload: [UInt8]?

  package init(sequence: UInt32, payload: [UInt8]? = nil) {
    self.sequence = sequence
    self.payload = payload
  }
}

/// A relay's notice that the target of an `IndirectPing` has not acked yet. It shows the sender of the `IndirectPing`
/// that the relay itself is reachable.
package struct Nack: Hashable, Sendable {
  package var sequence: UInt32

  package init(sequence: UInt32) { self.sequence = sequence }
}

/// The body of a suspect or dead message: the member `from` declares `node` suspect or dead at `incarnation`.
package struct SuspectOrDead: Hashable, Sendable {
  package var incarnation: UInt32
  package var node: String
  package var from: String

  package init(incarnation: UInt32, node: String, from: String) {
    self.incarnation = incarnation
    self.node = node
    self.from = from
  }
}

/// An announcement that `node` is alive at `incarnation`, with its address, metadata and versions.
package struct Alive: Hashable, Sendable {
  package var incarnation: UInt32
  package var node: String
  /// The member's address. Port 0 stands for the listening port of the member that receives this message.
  package var address: Swim.Address
  package var meta: [UInt8]
  package var versions: Versions?

  package init(incarnation: UInt32, node: String, address: Swim.Address, meta: [UInt8], versions: Versions?) {
    self.incarnation = incarnation
    self.node = node
    self.address = address
    self.meta = meta
    self.versions = versions
  }
}

/// A member's view of the cluster, normally its whole member list. In a push/pull, two members exchange these over TCP
/// and merge them.
package struct PushPull: Hashable, Sendable {
  /// The state of one member in a push/pull.
  package struct State: Hashable, Sendable {
    package var name: String
    package var address: Swim.Address
    package var meta: [UInt8]
    package var incarnation: UInt32
    package var state: MemberState
    /// The protocol versions that the member supports and uses, or nil if the sender omitted them. The version check in
    /// `Swim.merge` treats nil as `Versions.none`, in which every version is 0.
    package var versions: Versions?

    package init(
      name: String, address: Swim.Address, meta: [UInt8], incarnation: UInt32, state: MemberState, versions: Versions?
    ) {
      self.name = name
      self.address = address
      self.meta = meta
      self.incarnation = incarnation
      self.state = state
      self.versions = versions
    }
  }

  /// Whether the sender is joining or rejoining the cluster, as opposed to routinely synchronizing with it.
  package var isJoin: Bool
  package var states: [State]
  /// Application-defined state, opaque to the protocol.
  package var userState: [UInt8]

  package init(isJoin: Bool, states: [State], userState: [UInt8] = []) {
    self.isJoin = isJoin
    self.states = states
    self.userState = userState
  }
}
