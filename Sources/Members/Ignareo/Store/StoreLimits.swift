/// Limits and tuning constants for saving downloads to a store (a directory or an S3 bucket).
enum StoreLimits {
  /// The permissions are as wide as possible, so that the umask decides who may read downloads.
  static let filePermissions: UInt32 = 0o666
  static let directoryPermissions: UInt32 = 0o777
  /// A download passes its bytes to the store in blocks of about this size. A smaller file needs only one write call.
  static let blockBytes = 512 << 10
  /// The memory budget for the buffers of all downloads. Above it, each download pauses until the store has written its
  /// buffered bytes.
  static let maxBufferedBytes = 24 << 20
  /// The maximum number of downloads that have received their response head and are not committed yet. Each may hold a
  /// file descriptor in addition to its connection.
  static func maxActiveDownloads(within openFiles: Int) -> Int { min(512, max(8, openFiles / 8)) }
  /// How long a transfer may make no progress before it is aborted. It also limits how long a resumable download keeps
  /// its connection open during a slow write to the store.
  static let idleTimeout = Duration.seconds(60)
  /// The maximum number of consecutive requests that make no progress on a download. One more fails the attempt.
  static let maxStalledResumes = 3
  static let resumeBackoff = Backoff(initialPause: .milliseconds(100), maxPause: .seconds(2), factor: 4, jitter: .equal)
  /// The number of leading bytes from which a file's type is detected.
  static let sniffedBytes = 1_024
  /// The default size limit for a decompressed file: 200 times its compressed length, clamped to between 64 MiB and 4
  /// GiB. It prevents a small response from filling the disk.
  static func maxDecompressedBytes(from length: Int?) -> Int {
    min(4 << 30, max(64 << 20, 200 * min(length ?? .max, 1 << 30)))
  }

  /// The minimum size of a resumable download. A smaller file is cheaper to download again than to track.
  static let minResumableBytes = 1 << 20
  /// A partial file is hashed in steps of this size, so that other downloads are written in between.
  static let rehashStepBytes = 8 << 20
  /// Writeback to disk is started after each multiple of this many bytes, so that the final sync has little left to do.
  static let writebackBytes = 8 << 20
  /// How long an unfinished download's partial file is kept for a later attempt to resume.
  static let partialRetentionSeconds = 7 * 86_400
  /// The minimum interval between scans for stale partial files.
  static let sweepInterval = Duration.seconds(3_600)
  /// For this many files or more, one `syncfs` is cheaper than an `fsync` for each file.
  static let syncfsThreshold = 8

  /// The minimum size of a part of an S3 multipart upload.
  static let minPartBytes = 8 << 20
  /// The maximum number of parts that S3 allows in one upload.
  static let maxParts = 10_000
  /// The maximum size of an S3 object. The part size grows with the announced length, so this also limits how much
  /// memory a server can make one part use.
  static let maxObjectBytes = 1 << 40
  /// The memory budget for the parts of all S3 uploads.
  static let maxPartMemoryBytes = 48 << 20
  static let maxS3Connections = 64
  static let maxS3Tries = 7
  static let s3Backoff = Backoff(initialPause: .milliseconds(200), maxPause: .seconds(20), jitter: .equal)
  /// The timeout is long because S3 can take minutes to assemble an object from its parts.
  static let s3Timeout = Duration.seconds(1_800)
  /// The timeout for aborting an S3 upload. It is shorter than `Limits.cleanupTimeout` (the time that a cancelled task
  /// has for its cleanup), so that the task ends in time.
  static let abortTimeout = Duration.seconds(4)
  /// The maximum number of tries to write an S3 key that other writers keep changing.
  static let maxKeyRaces = 4
}
