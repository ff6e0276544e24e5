/// The bounds of downloads.
enum StoreLimits {
  /// The umask decides who may read downloads.
  static let filePermissions: UInt32 = 0o666
  static let directoryPermissions: UInt32 = 0o777
  /// A download hands its bytes to the store in blocks of about this size. A smaller file costs one hand-off.
  static let blockBytes = 512 << 10
  /// All downloads together. Beyond it, each one pauses until the store has taken its bytes.
  static let bufferedBytes = 24 << 20
  /// Downloads between their response head and their commit. Each may hold a file descriptor besides its connection.
  static func activeDownloads(within openFiles: Int) -> Int { min(512, max(8, openFiles / 8)) }
  static let idleTimeout = Duration.seconds(60)
  /// Consecutive requests that may fail to get further than an earlier one, before the attempt fails.
  static let stalledResumes = 3
  static let resumeBackoff = Backoff(first: .milliseconds(100), longest: .seconds(2), factor: 4, jitter: .equal)
  /// How much of a file shows what kind it is.
  static let sniffedBytes = 1_024
  /// The default limit of a file that is decompressed, so that a small response cannot fill the disk.
  static func decompressedBytes(from length: Int?) -> Int {
    min(4 << 30, max(64 << 20, 200 * min(length ?? .max, 1 << 30)))
  }

  /// A smaller file is cheaper to fetch again than to track.
  static let resumableBytes = 1 << 20
  /// A partial file is hashed in steps of this size, so that other downloads are written in between.
  static let rehashedBytes = 8 << 20
  /// Writeback starts this often, so that the final sync has little left to do.
  static let writebackBytes = 8 << 20
  static let partialRetentionSeconds = 7 * 86_400
  static let sweepInterval = Duration.seconds(3_600)
  /// From this many files on, one `syncfs` is cheaper than an `fsync` for each.
  static let individualSyncs = 8

  static let partBytes = 8 << 20
  /// S3 allows no more.
  static let parts = 10_000
  /// Parts grow with the announced length, so this bounds the memory that a server can make one part take.
  static let objectBytes = 1 << 40
  /// For the parts of all uploads together.
  static let partMemoryBytes = 48 << 20
  static let s3Connections = 64
  static let s3Tries = 7
  static let s3Backoff = Backoff(first: .milliseconds(200), longest: .seconds(20), jitter: .equal)
  /// S3 can take minutes to assemble an object.
  static let s3Timeout = Duration.seconds(1_800)
  /// Below `Limits.cleanUp`, so that a cancelled task ends in time.
  static let abortTimeout = Duration.seconds(4)
  /// How often one key is looked up and written while other writers keep changing it.
  static let keyRaces = 4
}
