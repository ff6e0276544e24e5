import Batch
import Clockwork
import Glibc
import Loop
import Messages

/// Opens and locks a journal directory, which only one process may use at a time, and recovers its contents. Every call
/// blocks.
///
/// The directory holds the logs of batches and of pools (collections of input items from which tasks are built). Uptime
/// is the total time that coordinators have run with this journal, in milliseconds.
struct JournalOpening: Sendable {
  /// The state of a batch, as recovered from its logs.
  enum RecoveredState: Sendable {
    /// The batch has ended, but has a pending webhook or corruption to report. Its task and result logs were not read.
    case ended(StoredEndedBatch)
    /// The batch has ended, and is evicted: it stays on disk until a client requests it. The two records say which
    /// tasks of earlier batches it retries, and which queue it is a segment of.
    case evicted(EvictedBatch, IdempotencyKey?, RetryRecord, SegmentRecord?)
    /// The batch was deleted, and only its idempotency key remains. `endedAt` is the uptime when it ended.
    case deleted(IdempotencyKey, endedAt: Int64)
    /// The idempotency key of a request that was lost in a database failover. A repeat of the request is rejected. `at`
    /// is the uptime when the loss was recorded.
    case lost(ScopedKey, at: Int64)
    case running(BatchRecovery)
  }

  struct Batch: Sendable {
    let id: UUIDv7
    let state: RecoveredState
    /// The length of each log, in bytes.
    let bytes: [LogID.Kind: Int]
  }

  struct RecoveredPool: Sendable {
    var recovery: PoolRecovery
    /// The length of each log, in bytes.
    let bytes: [LogID.Kind: Int]
  }

  /// The reason why a directory cannot be used, as a message for the user.
  struct Refusal: Error, Equatable {
    let text: String
    /// The message that an embedded coordinator shows instead of `text`, whose advice only a cluster operator could
    /// follow.
    var embeddedText: String?
  }

  /// The first line of the directory's `format` file, which names the version of the layout.
  private static let format = "ignareo journal 2"
  /// Every record of this format is valid in `format`. Coordinators that know only this one refuse `format`.
  private static let firstFormat = "ignareo journal 1"

  /// Everything that was recovered from the directory.
  struct Contents: Sendable {
    /// Oldest first.
    var batches: [Batch] = []
    var pools: [RecoveredPool] = []
    var unreadable: [Unreadable] = []
    var truncations: [Truncation] = []
    /// The pools that ended batches refer to. Recovery must not remove these as leftovers of interrupted requests.
    var poolsOfEndedBatches: Set<UUIDv7> = []
    /// The pools from which ended batches took items.
    var sourcePoolsOfEndedBatches: Set<UUIDv7> = []
    /// The paths of the directories that interrupted submissions left, and that recovery has removed.
    var removed: [String] = []
    /// The rate limit keys (hosts or custom strings) that are still paused by a `Retry-After` header, from both running
    /// and ended batches.
    var pauses: [(key: TaskKey, left: Duration)] = []
    /// The rate limit keys of ended batches whose limit is so low that the next task may not start yet. `left` is the
    /// remaining wait, and `interval` is the required time between starts.
    var paces: [(key: TaskKey, left: Duration, interval: Duration)] = []
    var uptime: Int64 = 0
    /// Past clock readings, which correct the age of a batch for changes of the wall clock.
    var clock = ClockHistory()
    /// The clock reading at the end of recovery, or nil if changes of the wall clock cannot be detected.
    var now: ClockHistory.Reading?
    /// How far the wall clock was changed since a coordinator last ran here, in milliseconds; nil if no change was
    /// detected.
    var clockChange: Int64?

    /// Adds the stored rate limit waits of a batch that have not expired yet to `pauses` and `paces`.
    mutating func addWaits(_ stored: StoredPauses, of manifest: BatchManifest) {
      guard !stored.isEmpty else { return }
      let now = time(sinceCreation: manifest.createdAt)
      pauses += stored.remainingPauses(at: now)
      paces += stored.remainingPaces(at: now)
    }

    /// The current time, as it would be if the wall clock had not been changed since a batch was created at
    /// `createdAt`.
    func time(sinceCreation createdAt: Timestamp) -> Timestamp {
      guard let now else { return WallClock.now }
      return Timestamp(milliseconds: createdAt.milliseconds + clock.age(of: createdAt.milliseconds, at: now))
    }
  }

  /// A batch or pool that cannot be recovered. Its files are left untouched.
  struct Unreadable: Sendable {
    enum Kind { case batch, pool }

    let kind: Kind
    let path: String
    /// The cause and, if known, the remedy.
    let reason: String
  }

  /// A tail that recovery removed from a log: a torn write, or records that were never acknowledged.
  struct Truncation: Sendable, Equatable {
    let path: String
    let offset: Int
    let bytes: Int
    /// The path of a copy of the tail, or nil if the tail was certainly never acknowledged.
    let copy: String?
  }

  let directory: JournalDirectory
  /// Held until the process ends.
  private let lock: File.DetachedLock
  /// The format that the directory had; nil if this process is the first to use it.
  private let foundFormat: String?

  /// Opens the directory for writing, and creates it if it is missing.
  init(_ path: String) throws(Refusal) {
    try self.init(locking: path)
    do { try raiseFormat() } catch {
      close()
      throw error
    }
  }

  /// Opens the directory, but leaves it to the release that wrote it. Call `raiseFormat` before the first write.
  init(locking path: String) throws(Refusal) {
    directory = JournalDirectory(path: path)
    do throws(FileError) {
      try Directory.createWithParents(path)
      try Directory.create(directory.batches)
      lock = try Self.lock(directory)
    } catch {
      guard error.code == EWOULDBLOCK else { throw Refusal(text: error.text) }
      throw Refusal(
        text:
          "another coordinator\(Self.owner(of: directory)) uses the directory \(path); give each its own with --data",
        embeddedText: "another run\(Self.owner(of: directory)) uses the directory \(path); wait for it to end")
    }
    do throws(Refusal) {
      foundFormat = try Self.checkFormat(of: directory)
      try Self.makeDurable(directory)
    } catch {
      lock.release()
      throw error
    }
  }

  func close() { lock.release() }

  /// Makes earlier releases refuse the directory, because they would corrupt what this one writes.
  func raiseFormat() throws(Refusal) {
    if foundFormat == Self.firstFormat { try Self.write(Self.format, to: "\(directory.path)/format") }
  }

  // MARK: The directory

  private static func lock(_ directory: JournalDirectory) throws(FileError) -> File.DetachedLock {
    let file = try File("\(directory.path)/lock", [.readWrite, .create])
    let lock = try file.lockUntilReleased()
    try? file.truncate(to: 0)
    try? file.write(ArraySlice("\(getpid())\n".utf8))
    return lock
  }

  /// Returns text such as ` (process 123)` from the lock file, or an empty string if the file has no process ID.
  private static func owner(of directory: JournalDirectory) -> String {
    Int32(File.text(at: "\(directory.path)/lock").prefix { $0.isNumber }).map { " (process \($0))" } ?? ""
  }

  /// Checks the `format` file, or creates it if it is missing.
  ///
  /// - Returns: the stored format, or nil if the file was created.
  private static func checkFormat(of directory: JournalDirectory) throws(Refusal) -> String? {
    let path = "\(directory.path)/format"
    // An empty file counts as missing. It was left in a new directory by a process that died before writing it.
    if let text = try content(at: path), !text.isEmpty {
      let found = text.split(separator: "\n").first.map(String.init)
      guard found == format || found == firstFormat else {
        throw Refusal(
          text: "\(path) contains '\(text.prefix(60).split(separator: "\n").first ?? "")', but this version reads "
            + "'\(format)': use the version that wrote the directory, or another directory with --data",
          embeddedText: "\(path) names an unknown format: use the version of Ignareo that wrote it")
      }
      return found
    }
    try write(format, to: path)
    return nil
  }

  /// Returns the identity by which nodes recognize the shards of this journal, and stores one if there is none. The
  /// identity stays the same if the coordinator's name changes, as a container's does at each start. A directory from
  /// an older release gets `name` unchanged, because nodes already know it by that name.
  func identity(as name: String) throws(Refusal) -> String {
    let path = "\(directory.path)/identity"
    if let stored = try Self.content(at: path)?.split(separator: "\n").first { return String(stored) }
    let identity = foundFormat == nil ? "\(name)-\(String(UInt32.random(in: .min ... .max), radix: 36))" : name
    try Self.write(identity, to: path)
    return identity
  }

  private static func write(_ line: String, to path: String) throws(Refusal) {
    do throws(FileError) { try AtomicFile.write(Array("\(line)\n".utf8), to: path).requireDurable() } catch {
      throw Refusal(text: error.text)
    }
  }

  /// The text of a small file, or nil if the file does not exist.
  private static func content(at path: String) throws(Refusal) -> String? {
    do { return try File.contentsIfExists(at: path, limit: 256).map { String(decoding: $0, as: UTF8.self) } } catch {
      throw Refusal(text: error.text)
    }
  }

  /// Syncs the file system before anything is read. Unsynced writes of a killed process are still in the page cache,
  /// and a power failure could lose them after clients have read them. One call covers the whole file system, because
  /// the directory may hold a very large number of files.
  private static func makeDurable(_ directory: JournalDirectory) throws(Refusal) {
    do throws(FileError) { try Directory(directory.path).file.syncFileSystem() } catch {
      throw Refusal(text: error.text)
    }
  }
}
