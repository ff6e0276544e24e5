extension Swim {
  /// The tunable parameters of the membership protocol. The presets use memberlist's defaults, so that timeouts agree
  /// in a cluster that mixes this implementation with memberlist.
  package struct Configuration: Sendable, Equatable {
    /// The protocol period: one member is probed per interval. A shorter interval detects failures sooner and sends
    /// more packets.
    package var probeInterval: Duration
    /// The time to wait for the ack of a direct ping before probing indirectly, that is, asking other members to ping
    /// the target. It should be a few round-trip times. Unlike `probeInterval`, it is not scaled by the local health
    /// multiplier, a member's estimate of its own slowness (see `LocalHealthMultiplier`).
    package var probeTimeout: Duration
    /// The number of members that relay an indirect probe.
    package var indirectChecks: Int
    /// Scales the retransmit limit: a broadcast (a gossiped message about one member) is sent `retransmitMultiplier ×
    /// ceil(log10(n + 1))` times in a cluster of n members. `Swim.transmitLimit` adds a lower bound.
    package var retransmitMultiplier: Int
    /// Scales the suspicion timeout, the time that a suspect has to refute (announce that it is alive). If the value is
    /// too small, slow members are declared dead. If it is too large, real failures are detected late.
    package var suspicionMultiplier: Int
    /// The factor by which the suspicion timeout exceeds its minimum while no other member has confirmed the suspicion.
    package var suspicionMaxTimeoutMultiplier: Int
    /// The maximum factor by which the local health multiplier, which memberlist calls awareness, lengthens the probe
    /// interval.
    package var awarenessMaxMultiplier: Int
    package var gossipInterval: Duration
    /// The number of random members that receive broadcasts in each gossip round.
    package var gossipNodes: Int
    /// How long a dead member still receives gossip, so that it can refute if it is in fact alive. After this time, a
    /// dead or left member is removed from the member table when probing next completes a pass over the table.
    package var gossipToTheDeadTime: Duration
    /// The base interval between push/pulls, in which two members exchange their member lists over TCP.
    package var pushPullInterval: Duration
    /// The timeout for a whole TCP exchange (one request and its response), including the connect.
    package var streamTimeout: Duration
    /// How long a member must have been dead before a process at another address may take its name. Zero means that the
    /// name stays reserved for as long as the dead member is in the member table.
    package var deadNodeReclaimTime: Duration
    /// The average interval between attempts to reconnect to a dead member. The attempts continue indefinitely, so that
    /// the two sides of a network partition merge again however long the partition lasted. The WAN preset keeps the LAN
    /// value, because recovery is just as urgent on a WAN.
    package var reconnectInterval: Duration

    /// The maximum size of an outgoing datagram, including all overhead.
    package var packetBytes: Int
    /// The number of bytes that the I/O layer adds to each datagram: the size of the `LabelHeader`, which identifies
    /// the cluster, plus `EncryptionFrame.overheadBytes` if encryption is on.
    package var overheadBytes: Int
    /// The enabled extensions that keep a slow member from falsely suspecting healthy ones.
    package var lifeguard = Lifeguard.all

    /// The preset for a local network, like memberlist's `DefaultLANConfig`.
    package static let lan = Configuration(
      probeInterval: .seconds(1), probeTimeout: .milliseconds(500), indirectChecks: 3, retransmitMultiplier: 4,
      suspicionMultiplier: 4, suspicionMaxTimeoutMultiplier: 6, awarenessMaxMultiplier: 8,
      gossipInterval: .milliseconds(200), gossipNodes: 3, gossipToTheDeadTime: .seconds(30),
      pushPullInterval: .seconds(30),
      streamTimeout: .seconds(10), deadNodeReclaimTime: .zero, reconnectInterval: .seconds(30), packetBytes: 1400,
      overheadBytes: 0)

    /// The preset for a wide-area network, which has longer round trips and more packet loss than a LAN.
    package static let wan: Configuration = {
      var configuration = lan
      configuration.probeInterval = .seconds(5)
      configuration.probeTimeout = .seconds(3)
      configuration.suspicionMultiplier = 6
      configuration.gossipInterval = .milliseconds(500)
      configuration.gossipNodes = 4
      configuration.gossipToTheDeadTime = .seconds(60)
      configuration.pushPullInterval = .seconds(60)
      configuration.streamTimeout = .seconds(30)
      return configuration
    }()

    /// The preset for members on one host, with negligible latency and packet loss.
    package static let local: Configuration = {
      var configuration = lan
      configuration.probeTimeout = .milliseconds(200)
      configuration.indirectChecks = 1
      configuration.retransmitMultiplier = 2
      configuration.suspicionMultiplier = 3
      configuration.gossipInterval = .milliseconds(100)
      configuration.gossipToTheDeadTime = .seconds(15)
      configuration.pushPullInterval = .seconds(15)
      configuration.streamTimeout = .seconds(1)
      configuration.reconnectInterval = .seconds(10)
      return configuration
    }()

    /// A copy of this configuration with a `deadNodeReclaimTime` of 5 seconds instead of memberlist's zero. Ignareo
    /// members use it, because a process that was killed and restarted at another address must get its name back
    /// without operator action.
    package var withNameReclaim: Configuration {
      var configuration = self
      configuration.deadNodeReclaimTime = .seconds(5)
      return configuration
    }

    /// Whether the configuration is usable: intervals are at least 1 ms, counts and multipliers are in range, and
    /// `payloadBytes` is at least 1024. That size is enough for an alive message with the longest name and metadata.
    package var isValid: Bool {
      let intervals = [probeInterval, probeTimeout, gossipInterval, pushPullInterval, streamTimeout, reconnectInterval]
      return intervals.allSatisfy { $0 >= .milliseconds(1) } && payloadBytes >= 1024 && suspicionMultiplier > 0
        && suspicionMaxTimeoutMultiplier > 0 && retransmitMultiplier > 0 && awarenessMaxMultiplier > 0
        && gossipNodes > 0 && indirectChecks >= 0
    }

    /// The number of bytes in a packet that are available for protocol messages.
    package var payloadBytes: Int { packetBytes - overheadBytes }
  }
}
