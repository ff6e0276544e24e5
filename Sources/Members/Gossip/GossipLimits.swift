/// The limits and timeouts of gossip I/O and key management. Those of the SWIM state machine are in `Swim.Limits`.
/// Gossip is the memberlist protocol by which cluster members track each other, over UDP packets and streams (TCP
/// connections that carry one request and its response).
enum GossipLimits {
  /// The maximum number of bytes buffered across all incoming TCP streams, including unsent responses. The limit is
  /// enough for one large stream, but not for many at once. When it is exceeded, `StreamEviction` chooses streams to
  /// close.
  static let maxIncomingBytes = 64 << 20
  /// The maximum number of streams that have sent their response and wait for the peer to close. A stream that finishes
  /// while the limit is reached is closed without waiting.
  static let maxLingeringStreams = 128
  /// How many ephemeral ports to try when binding port 0. Gossip needs the same port for TCP and UDP, and the port that
  /// the kernel chooses for TCP may be in use for UDP.
  static let maxPortAttempts = 32
  /// How long startup waits for the first response from a seed (a member through which this one joins). That response
  /// shows whether another member already has this member's name, which is a name conflict.
  static let firstJoinResponseTimeout: Duration = .seconds(1)
  /// A process exits if it loses a name conflict within this time of its start. If it loses one later, it only logs the
  /// conflict.
  static let nameConflictExitWindow: Duration = .seconds(10)
  /// The minimum interval between name conflict notices. A notice is a push/pull (an exchange of full member lists)
  /// that this member starts with another member of the same name, so that the other member learns that it has lost the
  /// conflict.
  static let nameConflictNoticeInterval: Duration = .seconds(1)
  /// The delay before retrying a `--join` host name that has never resolved.
  static let resolveRetryInterval: Duration = .seconds(2)
  /// The interval at which a `--join` host name that has resolved is resolved again.
  static let resolveRefreshInterval: Duration = .seconds(60)
  /// The minimum interval between repetitions of a warning.
  static let warningInterval: Duration = .seconds(60)
  /// How long a restarted member waits for its previous process to be declared dead, which frees its name.
  static let predecessorTimeout: Duration = .seconds(45)
  /// How often a restarted member retries the join while its previous process still holds its name.
  static let predecessorPollInterval: Duration = .seconds(1)
  /// The minimum interval between log lines about dropped packets. Each line summarizes the drops since the previous
  /// line.
  static let dropLogInterval: Duration = .seconds(1)
  /// The longest interval between log lines about dropped packets with the same source and reason. The interval grows
  /// exponentially up to this value.
  static let maxDropLogInterval: Duration = .seconds(600)
  /// The maximum number of (source host, reason) pairs whose log backoff is tracked.
  static let maxDropSources = 256
  /// The maximum number of membership changes logged individually per second. The rest are summarized in one line.
  static let maxMemberLinesPerSecond = 20
  /// The window of the rate limit on log lines about membership changes, and the delay before their summary.
  static let memberLogInterval: Duration = .seconds(1)
  /// The maximum number of peers whose addresses are saved, and the number of those through which a restarted member
  /// rejoins. A coordinator needs the others to find out whether a node that had tasks has exited.
  static let maxSavedPeers = 1_024
  static let maxRejoinPeers = 64
  /// The maximum number of peers kept in memory as candidates for saving.
  static let maxTrackedPeers = 2_048
  /// The maximum number of bytes that are read from the file of saved peers.
  static let maxPeersFileBytes = 512 << 10
  /// The delay between a membership change and saving the peers. Further changes during the delay share the same write.
  static let peersSaveDelay: Duration = .milliseconds(50)
  /// How long a member that leaves the cluster waits for its peers file to be written.
  static let peersFlushTimeout: Duration = .seconds(5)
  /// The maximum number of suspects that `/metrics` lists by name.
  static let maxSuspectsInMetrics = 32
  /// The maximum number of addresses in one log line.
  static let maxAddressesLogged = 8
  /// UDP to a member counts as blocked after this many consecutive probes that succeed only over TCP. Fewer such probes
  /// could be caused by ordinary packet loss.
  static let streamOnlyProbeThreshold = 3
  /// How late a timer must fire for this process to count as slow. Such a delay is reported to the SWIM state machine.
  static let lagThreshold: Duration = .milliseconds(100)

  /// The maximum number of keys in a keyring. Decryption tries each key in turn.
  static let maxKeys = 16
  /// The maximum size of a key file.
  static let maxKeyFileBytes = 65_536
  /// The maximum size of a key request (a request to list or change a member's gossip keys), or of its response.
  static let maxKeyRequestBytes = 65_536
  /// How long a challenge (the single-use token that protects a key request from replay) stays valid.
  static let challengeLifetime: Duration = .seconds(60)
  /// The timeout of a key request to one live member.
  static let keyRequestTimeout: Duration = .seconds(5)
  /// The maximum number of members to which one cluster-wide key operation sends requests concurrently.
  static let maxConcurrentKeyRequests = 32
  /// The timeout of a key request to a dead member. Dead members get requests because they may only be partitioned.
  static let deadMemberKeyRequestTimeout: Duration = .seconds(2)
  /// The maximum number of dead members that get a key request, most recently dead first. The number is limited because
  /// a request to a member that is really gone can take the whole timeout.
  static let maxDeadMemberKeyRequests = 64
  /// The maximum number of entries in `PeerKeyCache`, the cache of peers that need a key other than the primary key
  /// (the one that normally encrypts).
  static let maxPeerKeys = 1024
  /// How long an entry in `PeerKeyCache` stays valid.
  static let peerKeyLifetime: Duration = .seconds(60)
  /// The maximum number of concurrent requests to `/keys` on one member.
  static let maxConcurrentKeyReports = 4
}
