/// The bounds of the journal, in one place.
enum JournalLimits {
  /// Bytes of one log that wait before they are written without being asked for.
  static let commitBytes = 1 << 20
  /// Bytes that one group writes, more or less, and those of one log among them: however much waits of one batch, a
  /// small one's record goes with the group that comes next.
  static let groupBytes = 8 << 20
  static let partBytes = 2 << 20
  /// A log with more to write than this does not go with the small ones.
  static let quickBytes = 256 << 10
  /// What of a log stays in memory behind what was written last.
  static let keptBytes = 128 << 10
  /// A log that has grown by so much without a read of its file bypasses the page cache with its large writes.
  static let cachedBytes = 32 << 20
  /// Bytes of one submission that may wait for the disk before its sender is slowed down.
  static let submissionBytes = 16 << 20
  /// Bytes of results that may wait for the disk before nothing new is sent.
  static let waitingBytes = 64 << 20
  /// What must be left on the disk: running batches pause before it is full to the last byte.
  static let spareBytes = 16 << 20
  /// In trouble, the disk is tried again so often.
  static let retryInterval: Duration = .milliseconds(500)
  /// The disk is looked at so often, also while nothing is written: who asks whether batches are taken is to know.
  static let diskLook: Duration = .seconds(1)
  /// Bytes of a log that are read at once when it is read as a whole.
  static let scanBytes = 1 << 20
  /// Who asks how an ended batch is waits until so many bytes of its logs were looked through for damage, not more.
  static let checkedBytes = 64 << 20
  /// The least that is read at once for consecutive results.
  static let resultReadBytes = 64 << 10
  /// Bytes that all fetches of single records read at once; see `FetchQueue`.
  static let fetchedBytes = 16 << 20
  /// So many bytes that are in memory are looked through on the loop, more of them beside it.
  static let lookedAtOnce = 8 << 10
  /// Tasks of ended batches whose results are found without reading their log first: four bytes each.
  static let indexedTasks = 4_000_000
}
