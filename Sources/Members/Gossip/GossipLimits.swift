/// The limits of the I/O around the `Swim` state machine, whose own limits are in `Swim.Limits`.
enum GossipLimits {
  /// The memory of all incoming streams together, including unread responses. It allows one large stream, but not many
  /// at once. Beyond it, `StreamEviction` chooses streams to close.
  static let incomingBytes = 64 << 20
  /// The number of finished streams that may wait for their peers to close. A further one is closed at once.
  static let lingeringStreams = 128
  /// How many ephemeral ports to try when the one that the kernel chose for TCP is in use for UDP.
  static let maxPortAttempts = 32
  /// How long startup waits for the first response from a seed member, which shows whether the name is taken.
  static let firstJoinResponseTimeout: Duration = .seconds(1)
  /// A process that loses a name conflict this soon after its start exits. Later it only logs the conflict.
  static let nameConflictExitWindow: Duration = .seconds(10)
  /// The minimum interval between push/pulls that tell a member with the same name that it has lost the conflict.
  static let nameConflictNoticeInterval: Duration = .seconds(1)
  /// How often a `--join` host name is resolved: while it has no address, and once it has one.
  static let resolveRetryInterval: Duration = .seconds(2)
  static let resolveRefreshInterval: Duration = .seconds(60)
  /// The minimum interval between repetitions of a warning.
  static let warningInterval: Duration = .seconds(60)
  /// How long a restarted member waits for its previous process to be declared dead, and how often it checks.
  static let predecessorTimeout: Duration = .seconds(45)
  static let predecessorPollInterval: Duration = .seconds(1)
  /// The minimum interval between log lines about dropped packets. Each line sums up the interval.
  static let dropLogInterval: Duration = .seconds(1)
  /// Logging for one source and reason backs off exponentially from a second up to this interval. The second limit is
  /// the number of sources that have their own backoff.
  static let maxDropLogInterval: Duration = .seconds(600)
  static let maxDropSources = 256
  /// The number of membership changes logged individually per second. The rest are summarized in one line.
  static let memberLinesPerSecond = 20
  static let memberLogInterval: Duration = .seconds(1)
  /// How many peers are saved for rejoining after a restart, how many are tracked in memory to choose those from, and
  /// the largest peers file that is read.
  static let maxSavedPeers = 64
  static let maxTrackedPeers = 1024
  static let peersFileBytes = 65_536
  /// The delay between a membership change and saving the peers, which coalesces further changes.
  static let peersSaveDelay: Duration = .seconds(1)
  /// How long leaving waits for the last save of the peers.
  static let peersFlushTimeout: Duration = .seconds(5)
  /// The maximum number of suspects that `/metrics` lists by name.
  static let suspectSamples = 32
  /// The maximum number of addresses in one log line.
  static let addressesLogged = 8
  /// After this many consecutive probes that succeed only over TCP, UDP counts as blocked. Packet loss explains fewer.
  static let streamOnlyProbeThreshold = 3
  /// A timer that fires this late shows that this process is slow, which is reported to the state machine.
  static let lagThreshold: Duration = .milliseconds(100)

  /// The maximum size of a keyring. Decryption tries each key in turn.
  static let maxKeys = 16
  /// The maximum sizes of a key file, and of a key request or its response.
  static let keyFileBytes = 65_536
  static let keyRequestBytes = 65_536
  /// How long the challenge that protects a key request from replay stays valid.
  static let challengeLifetime: Duration = .seconds(60)
  /// The timeout of a key request to one member, and the number of concurrent requests.
  static let keyRequestTimeout: Duration = .seconds(5)
  static let concurrentKeyRequests = 32
  /// The same for dead members, which may only be partitioned. Only those that died most recently get the request,
  /// since each one that is really gone takes the whole timeout.
  static let deadMemberKeyRequestTimeout: Duration = .seconds(2)
  static let maxDeadMemberKeyRequests = 64
  /// How many peers are remembered to need a key other than the primary key, and for how long.
  static let peerKeys = 1024
  static let peerKeyLifetime: Duration = .seconds(60)
  /// The maximum number of concurrent requests to `/keys` on one member.
  static let concurrentKeyReports = 4
}
