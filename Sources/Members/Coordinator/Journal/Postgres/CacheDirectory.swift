import Batch
import Clockwork
import Glibc
import Loop

/// The files of a coordinator's local copy (the cache) of a journal in PostgreSQL: a journal directory, plus the files
/// `position`, `latest` and `timeline`. Every call blocks.
///
/// Changes are not synced when they are applied. After a crash they are replayed from the stored position, which is
/// harmless for changes that had already reached the disk.
struct CacheDirectory: Sendable {
  let journalDirectory: JournalDirectory

  private var positionPath: String { "\(journalDirectory.path)/position" }
  private var latestPath: String { "\(journalDirectory.path)/latest" }
  private var timelinePath: String { "\(journalDirectory.path)/timeline" }

  /// The position in the database's commit sequence up to which the files are known to be synced.
  var position: CachePosition? { CachePosition(File.text(at: positionPath)) }

  /// The newest position that was applied to the files, whether or not it was synced.
  var latest: CachePosition? { CachePosition(File.text(at: latestPath)) }

  /// Overwrites the file in place without a sync, because this runs after every commit. If the write fails, an older
  /// position remains.
  func store(latest: CachePosition) {
    // The padding overwrites the rest of a longer text.
    let text = latest.text + String(repeating: "\n", count: 32)
    try? File(latestPath, [.writeOnly, .create]).write(ArraySlice(text.utf8), at: 0)
  }

  /// The PostgreSQL timeline of the database host that was used last.
  var timeline: Timeline? { Timeline(File.text(at: timelinePath)) }

  func store(_ timeline: Timeline?) throws(FileError) { try replace(timelinePath, with: timeline?.text ?? "") }

  /// Applies changes from the database: writes to logs, and drops (deletions of a batch or pool).
  func apply(_ changes: [JournalChange]) throws(FileError) {
    for change in changes {
      switch change {
      case .write(let write): try apply(write)
      case .drop(let owner, leavesTombstone: false): try journalDirectory.beginRemoval(owner)
      case .drop(let owner, leavesTombstone: true):
        // A later drop may have deleted the batch's rows before they were replayed.
        if try journalDirectory.byteCount(of: LogID(owner, .ended)) != nil {
          try journalDirectory.deleteLeavingEndedLog(owner)
        }
      }
    }
  }

  private func apply(_ write: JournalWrite) throws(FileError) {
    guard let file = try open(for: write) else { return }
    var offset = write.offset
    for part in write.parts {
      try file.write(part, at: offset)
      offset += part.count
    }
    // A write replaces everything from its offset on, so remove any older bytes after it.
    if try file.status().size > offset { try file.truncate(to: offset) }
  }

  /// Opens or creates the log. Returns nil if the log does not exist and the write is empty.
  private func open(for write: JournalWrite) throws(FileError) -> File? {
    if let file = try File.openIfExists(journalDirectory.path(of: write.log), .writeOnly) { return file }
    guard write.byteCount > 0 else { return nil }
    for directory in [journalDirectory.pools, journalDirectory.directoryPath(of: write.log)] {
      _ = try? Directory.create(directory)
    }
    return try journalDirectory.create(write.log)
  }

  /// Syncs the files, then stores the position that they had reached before the call.
  func checkpoint(_ position: CachePosition) throws(FileError) {
    try Directory(journalDirectory.path).file.syncFileSystem()
    try replace(positionPath, with: position.text)
  }

  /// Empties the cache for another journal or a rebuild.
  ///
  /// - Parameter archive: a new directory to which the logs are moved; nil deletes them.
  func reset(identity: String, archive: String?) throws(FileError) {
    // Remove the positions first, so that a crash during the reset leads to another reset.
    for path in [positionPath, latestPath] { try Directory.removeFile(path) }
    try Directory(journalDirectory.path).sync()
    if let archive {
      guard try Directory.create(archive) else { throw FileError("create \(archive)", code: EEXIST) }
      for name in try Directory.names(in: journalDirectory.path) where !["lock", "timeline"].contains(name) {
        let old = "\(journalDirectory.path)/\(name)"
        let new = "\(archive)/\(name)"
        // Copy `format` instead of moving it, because both directories need it.
        guard name != "format" else {
          try replace(new, with: File.text(at: old))
          continue
        }
        try Directory.move(old, to: new)
      }
      // Mark the archive as a restored backup, because the cluster continues without it and its data becomes stale.
      try replace("\(archive)/restored", with: "")
    }
    _ = try? Directory.create(journalDirectory.batches)
    try journalDirectory.finishRemovals()
    for id in try journalDirectory.owners { try journalDirectory.beginRemoval(id) }
    try journalDirectory.finishRemovals()
    try replace("\(journalDirectory.path)/identity", with: "\(identity)\n")
  }

  private func replace(_ path: String, with text: String) throws(FileError) {
    do throws(FileError) { try AtomicFile.write(Array(text.utf8), to: path) } catch {
      throw FileError("write \(path)", code: error.code)
    }
  }
}
