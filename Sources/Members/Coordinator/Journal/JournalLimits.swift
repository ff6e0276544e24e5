/// Size limits and intervals for the journal's logs. Writes to several logs are committed together as a group.
enum JournalLimits {
  /// Once a log has this many uncommitted bytes, a commit starts even if none was requested.
  static let autoCommitBytes = 1 << 20
  /// The approximate maximum size of one group commit.
  static let groupBytes = 8 << 20
  /// The maximum bytes of one log in a group commit. However large one batch's backlog is, a small batch's record then
  /// fits in the next group.
  static let maxBytesPerLogInGroup = 2 << 20
  /// A log with more uncommitted bytes than this is committed separately from logs with small writes.
  static let maxQuickLaneBytes = 256 << 10
  /// The number of a log's most recent durable bytes that stay in memory.
  static let retainedBytes = 128 << 10
  /// Once a log has grown by this many bytes without a read of its file, its large writes bypass the page cache.
  static let cachedBytes = 32 << 20
  /// The maximum uncommitted bytes of one submission before backpressure slows its client down.
  static let submissionBytes = 16 << 20
  /// The maximum uncommitted bytes of results before dispatch pauses.
  static let maxPendingResultBytes = 64 << 20
  /// The reserve of free disk space. Running batches pause here, and only writes that lead to deletions may use it.
  static let minFreeDiskBytes = 16 << 20
  /// The part of the reserve that no log may use, because deletions write a little too.
  static let minFreeReserveBytes = 256 << 10
  /// The interval between retries of a failed commit.
  static let retryInterval: Duration = .milliseconds(500)
  /// The interval between disk health checks. They run even while nothing is written, so that the coordinator can
  /// report whether it accepts batches.
  static let diskCheckInterval: Duration = .seconds(1)
  /// The size of each read when a whole log is scanned.
  static let scanBytes = 1 << 20
  /// A status request for an ended batch waits for a corruption scan only if the batch's logs are at most this large.
  static let maxCorruptionScanBytes = 64 << 20
  /// The minimum size of a read for consecutive results.
  static let resultReadBytes = 64 << 10
  /// The maximum total bytes of concurrent reads of individual records; see `FetchQueue`.
  static let maxConcurrentFetchBytes = 16 << 20
  /// In-memory reads up to this size are processed on the event loop, and larger ones on a background thread.
  static let maxInlineReadBytes = 8 << 10
  /// The maximum total number of tasks in ended batches whose result index stays in memory. Each task takes four bytes.
  static let maxIndexedTasks = 4_000_000
}
