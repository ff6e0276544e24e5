extension Swim {
  /// The fixed limits of the membership protocol and its wire format. A message that exceeds a limit is rejected with a
  /// reason instead of being truncated.
  ///
  /// A stream is a TCP connection that carries one exchange: a request and its response. Most exchanges are push/pulls,
  /// in which two members send each other their member lists.
  package enum Limits {
    /// The maximum length of a member's name, in UTF-8 bytes. Longer names would take up too much of a packet.
    package static let maxNameBytes = 255
    /// The maximum size of the local member's metadata. Other members' metadata is accepted if it fits in a packet.
    package static let maxMetaBytes = 512
    /// The maximum number of members in the member table, excluding the local member.
    package static let maxMembers = 100_000
    /// The maximum number of tombstones; the oldest is evicted first. A tombstone is the record of a dead or left
    /// member that was removed from the member table. It is kept so that the member can still be listed and, if it is
    /// dead, be tried for reconnection.
    package static let maxTombstones = 16_384
    /// How long a dead or left member stays in the list that `Swim.members(at:)` returns.
    package static let tombstoneListingTime = Duration.seconds(3600)
    /// The maximum duration of a graceful leave, from `Input.leave` to `Effect.left`. Time during which the process was
    /// stalled does not count (see `StallClock`).
    package static let leaveTimeout = Duration.seconds(5)
    /// The maximum number of concurrent pings relayed for other members' indirect probes. In an indirect probe, a
    /// member that got no ack asks others to ping the target for it.
    package static let maxRelays = 1024
    /// The number of pending relayed pings at which indirect probes from non-members are refused. It is lower than
    /// `maxRelays`, so that capacity remains for known members.
    package static let maxRelaysForNonMembers = 256
    /// The maximum number of seed addresses used from one `Input.join`. Further addresses are ignored.
    package static let maxJoinAddresses = 256
    /// The maximum number of incoming streams served concurrently, as in memberlist. The caller of `Swim.handle`, which
    /// owns the sockets, enforces this limit.
    package static let maxIncomingExchanges = 127
    /// The maximum number of dead members that the local member tries to reconnect to per
    /// `Configuration.reconnectInterval`.
    package static let maxReconnectsPerInterval = 8
    /// The maximum number of concurrent push/pulls that ask a suspect or dead member to prove that it is alive
    /// (`Input.challenge`). They are limited because each response carries that member's whole member table.
    package static let maxConcurrentChallenges = 32
    /// The minimum interval between two reports of the same problem.
    package static let reportInterval = Duration.seconds(60)

    /// The maximum number of messages in a compound message, which bundles several into one datagram. memberlist 0.2.2
    /// misparses one with 128 or more.
    package static let maxCompoundParts = 127
    /// The maximum size of an incoming datagram.
    package static let maxIncomingPacketBytes = 65_535
    /// The maximum total decompressed size of all compressed parts of one datagram. It is about the size of the largest
    /// uncompressed datagram.
    package static let maxDecompressedPacketBytes = 1 << 16
    /// The minimum number of bytes that each compressed part counts toward `maxDecompressedPacketBytes`, because even
    /// the smallest part makes the decoder allocate its tables.
    package static let minDecompressedPartCost = 4096
    /// The maximum ratio of decompressed to compressed size, a defense against decompression bombs. Real member states
    /// compress about 10:1; much higher ratios come from repeated bytes meant to exhaust the receiver.
    package static let maxDecompressionRatio = 64
    /// The decompressed size up to which `maxDecompressionRatio` is not enforced.
    package static let decompressionAllowance = 1 << 16
    /// The maximum nesting depth of compound and compressed messages.
    package static let maxNestingDepth = 8
    /// The maximum size of one encrypted stream message, which is memberlist's own limit.
    package static let maxEncryptedStreamBytes = 20 << 20
    /// The maximum size of one unencrypted stream message.
    package static let maxStreamBytes = 40 << 20
    /// The maximum decompressed size of a stream message, enough for about 60,000 member states. It is lower than
    /// `maxStreamBytes` because decompression runs in one step and blocks the event loop.
    package static let maxDecompressedStreamBytes = 8 << 20
    /// The maximum number of states in a push/pull: a full member table plus the sender.
    package static let maxPushPullStates = maxMembers + 1
    /// The maximum size of an application-defined payload on a stream: a user message, or a push/pull's user state.
    package static let maxUserBytes = 20 << 20
    /// The maximum number of fields in the msgpack map of one message or member state.
    package static let maxFields = 64
    /// The maximum number of msgpack values that the decoder skips in the unknown fields of one message or member
    /// state.
    package static let maxSkippedValues = 4096
    /// The maximum nesting depth of a skipped msgpack value.
    package static let maxSkippedNestingDepth = 32
  }
}
