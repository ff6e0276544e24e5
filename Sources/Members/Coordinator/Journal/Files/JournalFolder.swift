import Batch
import Clockwork
import Glibc
import Loop

/// The folder of a journal. Every call blocks.
///
///     DIR/lock              held as long as a coordinator uses the folder; its process number inside
///     DIR/format            the version of all that follows
///     DIR/identity          by which nodes know whose shards they hold
///     DIR/worked            for how many milliseconds coordinators have worked with the folder
///     DIR/batches/ID/       one batch: tasks.log, results.log, and ended once it has ended
///     DIR/pools/ID/         one pool: items.log, uses.log
///     …/ID.removed          one whose removal has begun
///     …/ID/KIND.log.OFFSET  what stood damaged behind the last promise of a log, and was cut off it
///
/// Files are opened for each call, so that ever so many batches hold no descriptors.
struct JournalFolder: Sendable {
  let path: String

  func path(of batch: UUIDv7) -> String { "\(batches)/\(batch.text)" }

  var batches: String { "\(path)/batches" }
  var pools: String { "\(path)/pools" }

  func path(ofPool pool: UUIDv7) -> String { "\(pools)/\(pool.text)" }

  func path(of log: LogID) -> String {
    folder(of: log) + (log.kind == .ended ? "/ended" : "/\(log.kind.rawValue).log")
  }

  func folder(of log: LogID) -> String {
    log.kind.isOfPool ? path(ofPool: log.owner) : path(of: log.owner)
  }

  // MARK: Writing

  /// Writes and syncs a group.
  ///
  /// - Returns: for each what went wrong with it.
  func write(_ group: [JournalWrite]) -> [JournalTrouble?] {
    guard freeBytes > group.reduce(JournalLimits.spareBytes, { $0 + $1.byteCount }) else {
      return group.map { _ in .full }
    }
    var outcomes: [JournalTrouble?] = []
    var creations: [Creation?] = []
    for write in group {
      do throws(FileError) {
        creations.append(try self.write(write))
        outcomes.append(nil)
      } catch {
        creations.append(nil)
        outcomes.append(error.trouble)
      }
    }
    // Each once, however many batches of the group are new. Else a power failure could leave a synced file that no
    // folder names.
    for folder in Set(creations.lazy.compactMap { $0?.folders }.joined()) {
      do throws(FileError) { try Directory(folder).sync() } catch {
        for place in group.indices where creations[place]?.folders.contains(folder) == true {
          outcomes[place] = error.trouble
        }
      }
    }
    for place in group.indices where outcomes[place] != nil { creations[place]?.undo() }
    return outcomes
  }

  /// A file that was not there, and the folders to sync until it is sure to be there.
  private struct Creation {
    let path: String
    var folders: [String]

    /// Else the next try would find it there, and leave the folders out.
    func undo() { try? Directory.removeFile(path) }
  }

  private func write(_ write: JournalWrite) throws(FileError) -> Creation? {
    let path = path(of: write.log)
    var file = try File.openIfExists(path, .writeOnly)
    var creation: Creation?
    if file == nil, write.offset == 0 {
      creation = Creation(path: path, folders: try makeFolder(of: write.log))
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

  /// Creates a log in an existing directory. With a task log comes the result log, if possible: otherwise the first
  /// result would have to wait for the syncs of the directories too.
  func create(_ log: LogID) throws(FileError) -> File {
    let file = try File(path(of: log), [.writeOnly, .create])
    if log.kind == .tasks { _ = try? create(LogID(log.owner, .results)) }
    return file
  }

  /// - Returns: what must be synced once a file is made in it. The folder above only with the first log, which makes
  ///   the folder: later ones come when that is durable.
  private func makeFolder(of log: LogID) throws(FileError) -> [String] {
    if log.kind.isOfPool { _ = try? Directory.create(pools) }
    let path = folder(of: log)
    let isMade = try Directory.create(path)
    guard isMade || log.kind == .tasks || log.kind == .items else { return [path] }
    return log.kind.isOfPool ? [path, pools, self.path] : [path, "\(self.path)/batches"]
  }

  /// Why nothing could be written now; nil where that is not known to be so.
  var trouble: JournalTrouble? {
    let failure = access(batches, W_OK) == 0 ? 0 : errno
    if failure == ENOENT { return .failing("the directory \(path) is missing") }
    if failure == EROFS || failure == EACCES { return FileError("write to \(batches)", code: failure).trouble }
    return freeBytes > JournalLimits.spareBytes ? nil : .full
  }

  /// Like `trouble`, but writes as a new batch would: free space reveals no quota, I/O error or lack of inodes.
  func probe() -> JournalTrouble? {
    if let trouble { return trouble }
    // The suffix makes the next start delete what a crash leaves of it.
    let directory = "\(batches)/probe-\(UInt64.random(in: .min ... .max))\(Self.removed)"
    defer { Directory.removeTree(directory) }
    do throws(FileError) {
      try Directory.create(directory)
      let file = try File("\(directory)/byte", [.writeOnly, .create])
      try file.write([0])
      try file.sync(.data)
      return nil
    } catch {
      return FileError("write to \(batches)", code: error.code).trouble
    }
  }

  /// What is left for this process on the disk; very much where the disk does not say.
  var freeBytes: Int { DiskSpace(at: path)?.freeBytes ?? .max }

  /// Takes the end of a log away, for good: a crash must not bring back what nobody was promised.
  func cut(_ log: LogID, at offset: Int) throws(FileError) {
    let file = try File(path(of: log), .writeOnly)
    try file.truncate(to: offset)
    try file.sync(.data)
  }

  // MARK: Reading

  /// Up to `count` bytes, fewer at the end; nil where that fails.
  func read(_ log: LogID, from offset: Int, count: Int) -> [UInt8]? {
    count > 0 ? try? File(path(of: log)).read(count, at: offset) : []
  }

  /// Nil for a log that is not there.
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

  /// Hands a log's records to `record`, piece by piece, and says what was between them; nil for a log that is not
  /// there.
  ///
  /// - Returns: the scanner, and where the last record ends.
  func scan(
    _ log: LogID, _ record: (Int, ArraySlice<UInt8>) -> Bool
  ) throws(FileError) -> (scanner: RecordScanner, end: Int, bytes: Int)? {
    var scanner = RecordScanner()
    guard let bytes = try readPieces(of: log, 0..<Int.max, { scanner.take($0, record) }) else { return nil }
    // First, for it is what notices damage at the end.
    let end = scanner.finish(record)
    return (scanner, end, bytes)
  }

  /// Reads until the end of the range or the log, or until `take` returns false.
  ///
  /// - Returns: the offset that it has reached; nil if there is no such log.
  @discardableResult func readPieces(
    of log: LogID, _ range: Range<Int>, _ take: ([UInt8]) -> Bool
  ) throws(FileError) -> Int? {
    guard let file = try File.openIfExists(path(of: log)) else { return nil }
    file.adviseSequentialReads()
    var offset = range.lowerBound
    while true {
      let piece = try file.read(min(JournalLimits.scanBytes, range.upperBound - offset), at: offset)
      offset += piece.count
      guard take(piece), piece.count == JournalLimits.scanBytes else { return offset }
    }
  }
}

extension LogID.Kind {
  fileprivate var isOfPool: Bool { self == .items || self == .uses }
}

extension FileError {
  var trouble: JournalTrouble { isOutOfSpace ? .full : .failing(text) }
}
