/// The limits of the I/O around the `Swim` state machine, whose own limits are in `Swim.Limits`.
enum GossipLimits {
  /// The memory of all incoming streams together, including unread responses. It allows one large stream, but not many
  /// at once. Beyond it, `StreamEviction` chooses streams to close.
  static let incomingBytes = 64 << 20
  /// The number of finished streams that may wait for their peers to close. A further one is closed at once.
  static let lingeringStreams = 128
  /// How many ephemeral ports to try when the one that the kernel chose for TCP is in use for UDP.
  static let portAttempts = 32
  /// How long startup waits for the first response from a seed member, which shows whether the name is taken.
  static let firstWord: Duration = .seconds(1)
  /// A process that loses a name conflict this soon after its start exits. Later it only logs the conflict.
  static let nameSettling: Duration = .seconds(10)
  /// The minimum interval between push/pulls that tell a member with the same name that it has lost the conflict.
  static let rivalMeeting: Duration = .seconds(1)
  /// How often a `--join` host name is resolved: while it has no address, and once it has one.
  static let resolveAgain: Duration = .seconds(2)
  static let resolveRefresh: Duration = .seconds(60)
  /// The minimum interval between repetitions of a warning.
  static let complaintInterval: Duration = .seconds(60)
  /// How long a restarted member waits for its previous process to be declared dead, and how often it checks.
  static let predecessorWait: Duration = .seconds(45)
  static let predecessorLook: Duration = .seconds(1)
  /// The minimum interval between log lines about dropped packets. Each line sums up the interval.
  static let garbageLogInterval: Duration = .seconds(1)
  /// Logging for one source and reason backs off exponentially from a second up to this interval. The second limit is
  /// the number of sources that have their own backoff.
  static let garbageLongestWait: Duration = .seconds(600)
  static let garbageSources = 256
  /// The number of membership changes logged individually per second. The rest are summarized in one line.
  static let memberLinesASecond = 20
  static let memberLogInterval: Duration = .seconds(1)
  /// How many peers are saved for rejoining after a restart, how many are tracked in memory to choose those from, and
  /// the largest peers file that is read.
  static let peersRemembered = 64
  static let peersHeld = 1024
  static let peersFileBytes = 65_536
  /// The delay between a membership change and saving the peers, which coalesces further changes.
  static let peersSaveDelay: Duration = .seconds(1)
  /// How long leaving waits for the last save of the peers.
  static let peersSettle: Duration = .seconds(5)
  /// The maximum number of suspects that `/metrics` lists by name.
  static let suspectSamples = 32
  /// The maximum number of addresses in one log line.
  static let addressesLogged = 8
  /// After this many consecutive probes that succeed only over TCP, UDP counts as blocked. Packet loss explains fewer.
  static let notableStreamOnlyProbes = 3
  /// A timer that fires this late shows that this process is slow, which is reported to the state machine.
  static let notableLag: Duration = .milliseconds(100)

  /// The maximum size of a keyring. Decryption tries each key in turn.
  static let keys = 16
  /// The maximum sizes of a key file, and of a key request or its response.
  static let keyFileBytes = 65_536
  static let keyOrderBytes = 65_536
  /// How long the challenge that protects a key request from replay stays valid.
  static let challengeLife: Duration = .seconds(60)
  /// The timeout of a key request to one member, and the number of concurrent requests.
  static let keyCall: Duration = .seconds(5)
  static let keyCalls = 32
  /// The same for dead members, which may only be partitioned. Only those that died most recently get the request,
  /// since each one that is really gone takes the whole timeout.
  static let keyCallToTheDead: Duration = .seconds(2)
  static let keyCallsToTheDead = 64
  /// How many peers are remembered to need a key other than the primary key, and for how long.
  static let peerKeys = 1024
  static let peerKeyLife: Duration = .seconds(60)
  /// The maximum number of concurrent requests to `/keys` on one member.
  static let keyReports = 4
}
