import Batch
import Clockwork
import Glibc
import Loop

/// Produces the backup archive for a journal snapshot, in chunks, by reading the journal's files. Its methods block.
///
/// Each batch and each pool (a named collection of input items for tasks) has a directory of log files. A batch has the
/// logs `tasks`, `results` and, once it has ended, `ended`. A member is a file in the tar archive.
///
/// Guarded by: the backup's background thread, which is its only user after initialization.
final class BackupSource: @unchecked Sendable {
  private static let chunkBytes = 1 << 20
  private static let maxMetadataBytes = 1 << 20

  /// An open descriptor keeps its bytes readable when retention deletes the file.
  private struct OpenLog {
    let file: File
    var length: Int

    var path: String { file.name }

    /// Nil if there is no such file.
    init?(_ path: String) throws(FileError) {
      guard let file = try File.openIfExists(path) else { return nil }
      self.file = file
      length = try file.status().size
    }
  }

  private let directory: JournalDirectory
  /// The batches and pools to copy, with the lengths that their logs had when the backup started.
  private let snapshot: JournalSnapshot
  private var writer: BackupWriter
  /// The snapshot's batches and pools that are still to be copied.
  private var entries: ArraySlice<JournalSnapshot.Entry>
  /// Batches still to copy that are on disk but not in `entries`, such as those evicted from memory. Nil until the
  /// directory has been listed.
  private var evicted: [UUIDv7]?
  /// The remaining logs of the batch or pool that is being copied. The first one is the writer's current member.
  private var logs: [OpenLog] = []
  /// Batches whose tasks are in the archive.
  private var copied: Set<UUIDv7> = []

  init(_ snapshot: JournalSnapshot, in directory: JournalDirectory, at time: Timestamp) {
    self.directory = directory
    self.snapshot = snapshot
    entries = snapshot.entries[...]
    writer = BackupWriter(time: Int(time.milliseconds / 1_000))
  }

  /// Returns the next chunk of the archive, or nil once all logs are copied.
  func next() throws(FileError) -> [UInt8]? {
    if evicted == nil { try begin() }
    while writer.pendingBytes < Self.chunkBytes {
      if let log = logs.first {
        try copyChunk(of: log)
      } else if let entry = entries.popFirst() {
        enqueue(try openLogs(of: entry), of: entry.id)
      } else if let id = evicted?.popLast() {
        enqueue(try openEndedLogs(of: id), of: id)
      } else {
        break
      }
    }
    return writer.pendingBytes == 0 ? nil : writer.takeOutput()
  }

  /// Batches of the snapshot that were not found on disk. Only the event loop knows whether retention has deleted them.
  var missingBatches: [UUIDv7] {
    (snapshot.entries.filter { $0.lengths[.tasks] != nil }.map(\.id) + snapshot.evicted).filter { !copied.contains($0) }
  }

  /// Returns the final bytes of the archive, which include a list of the paths that had to be omitted.
  ///
  /// - Parameter lost: the batches in `missingBatches` that the coordinator still lists.
  func finish(lost: [UUIDv7]) -> (bytes: [UInt8], omitted: [String]) {
    // The directories that the coordinator could not load at startup, or whose pools it refuses to serve.
    let unloadedPaths = (snapshot.unreadablePaths + snapshot.withheldPools.map { directory.path(ofPool: $0) }).filter {
      path in
      let id = path.split(separator: "/").last.flatMap { UUIDv7(String($0)) }
      // A directory that an operator has deleted was discarded on purpose, so it does not count as omitted.
      // The journal's root directory and batches that were copied after all do not count either.
      return path != directory.path && id.map(copied.contains) != true && Directory.exists(path)
    }
    let omitted = Set(unloadedPaths + lost.map { directory.path(of: $0) }).map(memberName).sorted()
    if !omitted.isEmpty { writer.addMember(BackupFormat.omittedName, omitted.flatMap { Array("\($0)\n".utf8) }) }
    writer.finish()
    return (writer.takeOutput(), omitted)
  }

  /// Makes `logs` the next files to copy, and records the batch as copied if they include its tasks.
  private func enqueue(_ logs: [OpenLog], of id: UUIDv7) {
    self.logs = logs
    if logs.first?.path == directory.path(of: LogID(id, .tasks)) { copied.insert(id) }
  }

  private func memberName(_ path: String) -> String {
    String(decoding: path.utf8.dropFirst(directory.path.utf8.count + 1), as: UTF8.self)
  }

  /// Lists the batches on disk, and writes the journal's top-level metadata files. Only `format` must exist.
  private func begin() throws(FileError) {
    let snapshotIDs = Set(entries.map(\.id))
    evicted = try Directory.names(in: directory.batches).compactMap { UUIDv7($0) }.filter { !snapshotIDs.contains($0) }
    writer.addMember(BackupFormat.markerName, [])
    for name in BackupFormat.metadataNames {
      let path = "\(directory.path)/\(name)"
      guard let file = try name == "format" ? File(path) : File.openIfExists(path) else { continue }
      writer.addMember(name, try file.readToEnd(limit: Self.maxMetadataBytes))
    }
  }

  private func copyChunk(of log: OpenLog) throws(FileError) {
    // `missingBytes` is the unwritten part of the current member, so zero means that this log has not been started.
    if writer.missingBytes == 0 { writer.beginMember(memberName(log.path), size: log.length) }
    let count = min(writer.missingBytes, Self.chunkBytes)
    let bytes = try log.file.read(count, at: log.length - writer.missingBytes)
    guard bytes.count == count else { throw FileError("read \(log.length) bytes of \(log.path)", code: ENODATA) }
    writer.append(bytes)
    if writer.missingBytes == 0 { logs.removeFirst() }
  }

  /// Opens the entry's logs, each limited to its length in the snapshot.
  private func openLogs(of entry: JournalSnapshot.Entry) throws(FileError) -> [OpenLog] {
    var logs: [OpenLog] = []
    for kind in LogID.Kind.allCases {
      guard let length = entry.lengths[kind] else { continue }
      let path = directory.path(of: LogID(entry.id, kind))
      guard var log = try OpenLog(path) else {
        // The log is missing. Retention may have deleted the batch after it ended. In that case, back up the log that
        // remains to record its idempotency key.
        let remainingLogs = entry.isRequired ? [] : try openEndedLogs(of: entry.id)
        // A missing log is an error if the backup cannot do without this entry, or if the entry's directory still
        // exists without an `ended` log, which a deletion by retention does not explain.
        if entry.isRequired || remainingLogs.isEmpty && exists(entry.id) {
          throw FileError("open \(path)", code: ENOENT)
        }
        return remainingLogs
      }
      log.length = length
      logs.append(log)
    }
    return logs
  }

  /// Opens the logs of an ended batch at their full length, which needs no snapshot because they are complete. Returns
  /// no logs for a batch that has not ended, because it was submitted after the snapshot or was never accepted.
  private func openEndedLogs(of id: UUIDv7) throws(FileError) -> [OpenLog] {
    func open(_ kind: LogID.Kind) throws(FileError) -> OpenLog? {
      try OpenLog(directory.path(of: LogID(id, kind)))
    }
    // Check the `ended` log first, because the other logs are complete only once it exists.
    guard try open(.ended)?.length ?? 0 > 0 else { return [] }
    let logs = [try open(.tasks), try open(.results)]
    // Open it again after the others to detect a concurrent deletion, which either renames the directory or marks the
    // `ended` log before deleting the others.
    guard let ended = try open(.ended) else { return [] }
    return logs.compactMap(\.self) + [ended]
  }

  private func exists(_ id: UUIDv7) -> Bool { Directory.exists(directory.path(of: id)) }
}
