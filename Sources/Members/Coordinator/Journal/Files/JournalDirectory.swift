import Batch
import Clockwork
import Glibc
import Loop

/// The directory that holds a journal's files. Every call blocks.
///
///     DIR/lock              locked while a coordinator uses the directory; contains its process ID
///     DIR/format            the version of this layout
///     DIR/identity          the name by which nodes recognize the shards of this journal
///     DIR/worked            the total time that coordinators have run with this journal, in milliseconds
///     DIR/stamp             distinguishes the directory from its copies, together with DIR/live/stamp
///     DIR/batches/ID/       one batch: tasks.log, results.log and, after it ends, a log named `ended`
///     DIR/pools/ID/         one pool (input items from which tasks are built): items.log, uses.log
///     …/ID.removed          a batch or pool whose removal has begun
///     …/ID/KIND.log.OFFSET  a copy of a corrupt tail that was truncated from a log
///
/// Files are opened for each call and closed again, so the number of batches does not affect descriptor usage.
struct JournalDirectory: Sendable {
  let path: String

  func path(of batch: UUIDv7) -> String { "\(batches)/\(batch.text)" }

  var batches: String { "\(path)/batches" }
  var pools: String { "\(path)/pools" }

  func path(ofPool pool: UUIDv7) -> String { "\(pools)/\(pool.text)" }

  func path(of log: LogID) -> String {
    directoryPath(of: log) + (log.kind == .ended ? "/ended" : "/\(log.kind.rawValue).log")
  }

  func directoryPath(of log: LogID) -> String {
    log.kind.isOfPool ? path(ofPool: log.owner) : path(of: log.owner)
  }

  // MARK: Writing

  /// Performs several writes and syncs them. The writes share their directory syncs.
  ///
  /// - Returns: for each write, its failure, or nil if it is durable.
  func write(_ group: [JournalWrite]) -> [JournalFailure?] {
    var outcomes: [JournalFailure?] = []
    var creations: [Creation?] = []
    for (write, fits) in zip(group, group.fit(into: freeBytes)) {
      do throws(FileError) {
        creations.append(fits ? try self.write(write) : nil)
        outcomes.append(fits ? nil : .full)
      } catch {
        creations.append(nil)
        outcomes.append(error.journalFailure)
      }
    }
    // Sync each directory once, however many new batches the group has. Without this sync, a power failure could lose
    // the directory entry of a synced file.
    for directory in Set(creations.lazy.compactMap { $0?.directories }.joined()) {
      do throws(FileError) { try Directory(directory).sync() } catch {
        for index in group.indices where creations[index]?.directories.contains(directory) == true {
          outcomes[index] = error.journalFailure
        }
      }
    }
    for index in group.indices where outcomes[index] != nil { creations[index]?.undo() }
    return outcomes
  }

  /// A newly created file, and the directories that must be synced to make its creation durable.
  private struct Creation {
    let path: String
    var directories: [String]

    /// Removes the file after a failure. If it remained, the retry would find it and skip the directory syncs.
    func undo() { try? Directory.removeFile(path) }
  }

  /// Performs one write and syncs its file. A write at offset 0 creates the log if it is missing.
  ///
  /// - Returns: the creation, whose directories the caller must still sync; nil if the file already existed.
  private func write(_ write: JournalWrite) throws(FileError) -> Creation? {
    let path = path(of: write.log)
    var file = try File.openIfExists(path, .writeOnly)
    var creation: Creation?
    if file == nil, write.offset == 0 {
      creation = Creation(path: path, directories: try makeDirectory(of: write.log))
      file = try create(write.log)
    }
    guard let file else { throw FileError("open \(path)", code: ENOENT) }
    do throws(FileError) {
      var offset = write.offset
      for part in write.parts {
        if write.isCached { try file.write(part, at: offset) } else { try file.writeUncached(part, at: offset) }
        offset += part.count
      }
      try file.sync(.data)
    } catch {
      creation?.undo()
      throw error
    }
    return creation
  }

  /// Creates a log in an existing directory. Creating a task log also creates the result log, if possible, so that the
  /// first result does not have to wait for directory syncs.
  func create(_ log: LogID) throws(FileError) -> File {
    let file = try File(path(of: log), [.writeOnly, .create])
    if log.kind == .tasks { _ = try? create(LogID(log.owner, .results)) }
    return file
  }

  /// Creates the directory for a log if it is missing.
  ///
  /// - Returns: the directories to sync after the log is created. Parent directories are included only for the first
  ///   log of a batch or pool, because later logs are created after the directory is durable.
  private func makeDirectory(of log: LogID) throws(FileError) -> [String] {
    if log.kind.isOfPool { _ = try? Directory.create(pools) }
    let path = directoryPath(of: log)
    let wasCreated = try Directory.create(path)
    guard wasCreated || log.kind == .tasks || log.kind == .items else { return [path] }
    return log.kind.isOfPool ? [path, pools, self.path] : [path, "\(self.path)/batches"]
  }

  /// The reason why the journal cannot be written right now, or nil if none is known.
  var failure: JournalFailure? {
    let errorCode = access(batches, W_OK) == 0 ? 0 : errno
    if errorCode == ENOENT { return .failing("the directory \(path) is missing") }
    if errorCode == EROFS || errorCode == EACCES {
      return FileError("write to \(batches)", code: errorCode).journalFailure
    }
    return freeBytes > JournalLimits.minFreeDiskBytes ? nil : .full
  }

  /// Like `failure`, but also performs a test write as a new batch would. Checking the free space alone does not reveal
  /// an exceeded quota, an I/O error or a lack of inodes.
  func probe() -> JournalFailure? {
    if let failure { return failure }
    // If the process crashes here, the suffix makes the next start delete this directory.
    let directory = "\(batches)/probe-\(UInt64.random(in: .min ... .max))\(Self.removedSuffix)"
    defer { Directory.removeTree(directory) }
    do throws(FileError) {
      try Directory.create(directory)
      let file = try File("\(directory)/byte", [.writeOnly, .create])
      try file.write([0])
      try file.sync(.data)
      return nil
    } catch {
      return FileError("write to \(batches)", code: error.code).journalFailure
    }
  }

  /// The disk space available to this process, or `Int.max` if the file system does not report it.
  var freeBytes: Int { DiskSpace(at: path)?.freeBytes ?? .max }

  /// Truncates a log and syncs it, so that a crash cannot bring back records that were never acknowledged.
  func truncate(_ log: LogID, at offset: Int) throws(FileError) {
    let file = try File(path(of: log), .writeOnly)
    try file.truncate(to: offset)
    try file.sync(.data)
  }

  // MARK: Reading

  /// Reads up to `count` bytes, or fewer at the end of the log. Returns nil if the read fails.
  func read(_ log: LogID, from offset: Int, count: Int) -> [UInt8]? {
    count > 0 ? try? File(path(of: log)).read(count, at: offset) : []
  }

  /// The length of a log, or nil if it does not exist.
  func byteCount(of log: LogID) throws(FileError) -> Int? {
    let status: FileStatus
    do { status = try FileStatus(at: path(of: log)) } catch {
      guard error.code == ENOENT else { throw error }
      return nil
    }
    // Some file systems give a directory the size 0, which would read as an empty log.
    guard !status.isDirectory else { throw FileError("read \(path(of: log))", code: EISDIR) }
    return status.size
  }

  /// Reads a log in chunks, and passes each record's offset and payload to `record`.
  ///
  /// - Returns: the scanner (which lists any corruption), the offset at which the last record ends, and the number of
  ///   bytes read; nil if the log does not exist.
  func scan(
    _ log: LogID, _ record: (Int, ArraySlice<UInt8>) -> Bool
  ) throws(FileError) -> (scanner: RecordScanner, end: Int, bytes: Int)? {
    var scanner = RecordScanner()
    guard let bytes = try readPieces(of: log, 0..<Int.max, { scanner.feed($0, record) }) else { return nil }
    // Call `finish` before the scanner is returned, because it detects corruption at the end of the log.
    let end = scanner.finish(record)
    return (scanner, end, bytes)
  }

  /// Passes chunks of a log to `consume`, until the range or the log ends or `consume` returns false.
  ///
  /// - Returns: the offset at which reading stopped, or nil if the log does not exist.
  @discardableResult func readPieces(
    of log: LogID, _ range: Range<Int>, _ consume: ([UInt8]) -> Bool
  ) throws(FileError) -> Int? {
    guard let file = try File.openIfExists(path(of: log)) else { return nil }
    file.adviseSequentialReads()
    var offset = range.lowerBound
    while true {
      let piece = try file.read(min(JournalLimits.scanBytes, range.upperBound - offset), at: offset)
      offset += piece.count
      guard consume(piece), piece.count == JournalLimits.scanBytes else { return offset }
    }
  }
}

extension LogID.Kind {
  fileprivate var isOfPool: Bool { self == .items || self == .uses }
}

extension FileError {
  /// This error as the journal reports it, which distinguishes a full disk from all other failures.
  var journalFailure: JournalFailure { isOutOfSpace ? .full : .failing(text) }
}
