import Batch
import Clockwork
import Glibc
import Loop
import Messages

/// Opens a journal's folder, which one process at a time may use, and reads back what it holds. Blocks.
struct JournalOpening: Sendable {
  /// One batch as its logs tell it.
  enum Found: Sendable {
    /// It has ended, and something of it is to be done or told yet. Its logs were not read.
    case ended(KeptBatch)
    /// It has ended, and stays on the disk until somebody asks for it.
    case shelved(ShelvedBatch, IdempotencyKey?, RetryRecord, SegmentRecord?)
    /// It is no longer kept; since when, by the time that coordinators have worked.
    case gone(IdempotencyKey, endedAt: Int64)
    /// Only the key of a request that the database has lost; see `LostKeys`.
    case lost(ScopedKey, at: Int64)
    case running(BatchRecovery)
  }

  struct Batch: Sendable {
    let id: UUIDv7
    let found: Found
    /// How long each log is.
    let bytes: [LogID.Kind: Int]
  }

  struct FoundPool: Sendable {
    var recovery: PoolRecovery
    /// How long each log is.
    let bytes: [LogID.Kind: Int]
  }

  /// What kept a folder from being used, for people.
  struct Refusal: Error, Equatable {
    let text: String
    /// Replaces a `text` that only the operator of a coordinator could act on.
    var embeddedText: String?
  }

  private static let format = "ignareo journal 1"

  /// What a folder holds.
  struct Contents: Sendable {
    /// The oldest first.
    var batches: [Batch] = []
    var pools: [FoundPool] = []
    var unreadable: [Unreadable] = []
    var cuts: [Cut] = []
    /// Pools that ended batches name, and those of them from which they took.
    var poolsOfEnded: Set<UUIDv7> = []
    var takenPools: Set<UUIDv7> = []
    /// What a broken off submission left, and is removed; of each folder its path.
    var removed: [String] = []
    /// Of batches that run and that have ended, the keys that are to be left alone still.
    var pauses: [(key: TaskKey, left: Duration)] = []
    /// Of batches that have ended, the slow rates that do not allow a start yet.
    var paces: [(key: TaskKey, left: Duration, interval: Duration)] = []
    var workedTime: Int64 = 0
    var clock = ClockHistory()
    /// The clocks once all was read; nil where nobody can know whether one was set.
    var now: ClockHistory.Reading?
    /// By how many milliseconds the calendar's clock was set since a coordinator last worked here; nil for not at all.
    var clockChange: Int64?

    mutating func note(_ kept: KeptPauses, of manifest: BatchManifest) {
      guard !kept.isEmpty else { return }
      let now = time(sinceBirth: manifest.createdAt)
      pauses += kept.left(at: now)
      paces += kept.pacesLeft(at: now)
    }

    /// The time now as it would be had nobody set the clock since a batch was born.
    func time(sinceBirth birth: Timestamp) -> Timestamp {
      guard let now else { return WallClock.now }
      return Timestamp(milliseconds: birth.milliseconds + clock.age(of: birth.milliseconds, at: now))
    }
  }

  /// What cannot be served, and is left as it is.
  struct Unreadable: Sendable {
    enum Kind { case batch, pool }

    let kind: Kind
    let path: String
    /// The cause and, where that is known, the way out.
    let why: String
  }

  /// What was cut off a log: the torn tail of a write, or what nobody was promised.
  struct Cut: Sendable, Equatable {
    let path: String
    let offset: Int
    let bytes: Int
    /// Where a copy of it is; nil for what was never promised.
    let copy: String?
  }

  let folder: JournalFolder
  /// Held until the process ends.
  private let lock: File.DetachedLock
  /// Whether nobody had used it before.
  private let isNew: Bool

  /// - Parameter path: made where it is missing.
  init(_ path: String) throws(Refusal) {
    folder = JournalFolder(path: path)
    do throws(FileError) {
      try Directory.createWithParents(path)
      try Directory.create(folder.batches)
      lock = try Self.lock(folder)
    } catch {
      guard error.code == EWOULDBLOCK else { throw Refusal(text: error.text) }
      throw Refusal(
        text: "another coordinator\(Self.owner(of: folder)) uses the directory \(path); give each its own with --data",
        embeddedText: "another run\(Self.owner(of: folder)) uses the directory \(path); wait for it to end")
    }
    do throws(Refusal) {
      isNew = try Self.checkFormat(of: folder)
      try Self.makeDurable(folder)
    } catch {
      lock.release()
      throw error
    }
  }

  func close() { lock.release() }

  // MARK: The folder

  private static func lock(_ folder: JournalFolder) throws(FileError) -> File.DetachedLock {
    let file = try File("\(folder.path)/lock", [.readWrite, .create])
    let lock = try file.lockUntilReleased()
    try? file.truncate(to: 0)
    try? file.write(ArraySlice("\(getpid())\n".utf8))
    return lock
  }

  /// ` (process 123)`, as far as the lock's file tells.
  private static func owner(of folder: JournalFolder) -> String {
    Int32(File.text(at: "\(folder.path)/lock").prefix { $0.isNumber }).map { " (process \($0))" } ?? ""
  }

  /// - Returns: whether the folder had none, and has one now.
  private static func checkFormat(of folder: JournalFolder) throws(Refusal) -> Bool {
    let path = "\(folder.path)/format"
    // An empty one was made by a process that did not live to write it, in a folder that held nothing.
    if let text = try content(at: path), !text.isEmpty {
      guard text.split(separator: "\n").first.map(String.init) == format else {
        throw Refusal(
          text: "\(path) contains '\(text.prefix(60).split(separator: "\n").first ?? "")', but this version reads "
            + "'\(format)': use the version that wrote the directory, or another directory with --data",
          embeddedText: "\(path) names an unknown format: use the version of Ignareo that wrote it")
      }
      return false
    }
    try write(format, to: path)
    return true
  }

  /// By which nodes know whose shards they hold. It stays with the folder, whatever its coordinator is called later: a
  /// container gets another name at each start. In a folder of before, that is the name by which it is known already.
  func identity(as name: String) throws(Refusal) -> String {
    let path = "\(folder.path)/identity"
    if let known = try Self.content(at: path)?.split(separator: "\n").first { return String(known) }
    let identity = isNew ? "\(name)-\(String(UInt32.random(in: .min ... .max), radix: 36))" : name
    try Self.write(identity, to: path)
    return identity
  }

  private static func write(_ line: String, to path: String) throws(Refusal) {
    do throws(FileError) { try AtomicFile.write(Array("\(line)\n".utf8), to: path).requireDurable() } catch {
      throw Refusal(text: error.text)
    }
  }

  /// Nil where there is none.
  private static func content(at path: String) throws(Refusal) -> String? {
    do { return try File.contentsIfExists(at: path, limit: 256).map { String(decoding: $0, as: UTF8.self) } } catch {
      throw Refusal(text: error.text)
    }
  }

  /// Before anything is read: what a process that was killed had written and not synced is still in the kernel's
  /// memory, and would be gone with the power after readers had seen it. One call, for a folder may hold ever so many
  /// files.
  private static func makeDurable(_ folder: JournalFolder) throws(Refusal) {
    do throws(FileError) { try Directory(folder.path).file.syncFileSystem() } catch { throw Refusal(text: error.text) }
  }
}
