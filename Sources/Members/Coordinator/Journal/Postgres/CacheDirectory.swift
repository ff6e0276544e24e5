import Batch
import Clockwork
import Glibc
import Loop

/// The files of a cache: a journal directory, plus the files `position`, `latest` and `timeline`. Every call blocks.
///
/// Changes are not synced. After a crash they are replayed from the stored position, which is harmless for those that
/// had reached the disk.
struct CacheDirectory: Sendable {
  let folder: JournalFolder

  private var positionPath: String { "\(folder.path)/position" }
  private var latestPath: String { "\(folder.path)/latest" }
  private var timelinePath: String { "\(folder.path)/timeline" }

  var position: CachePosition? { CachePosition(KernelFile.text(at: positionPath)) }

  var latest: CachePosition? { CachePosition(KernelFile.text(at: latestPath)) }

  /// In place and unsynced, because it follows every commit. After a failure, an older position remains.
  func store(latest: CachePosition) {
    let file = open(latestPath, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
    guard file >= 0 else { return }
    defer { close(file) }
    // The padding overwrites the rest of a longer text.
    try? JournalFolder.write(
      ArraySlice((latest.text + String(repeating: "\n", count: 32)).utf8), at: 0, to: file, latestPath)
  }

  var timeline: Timeline? { Timeline(KernelFile.text(at: timelinePath)) }

  func store(_ timeline: Timeline?) throws(JournalError) { try replace(timelinePath, with: timeline?.text ?? "") }

  func apply(_ changes: [JournalChange]) throws(JournalError) {
    for change in changes {
      switch change {
      case .write(let write): try apply(write)
      case .drop(let owner, leavesEnd: false): try folder.beginRemoval(owner)
      case .drop(let owner, leavesEnd: true):
        // A later drop may have deleted the batch's rows before they were replayed.
        if try folder.byteCount(of: LogID(owner, .ended)) != nil { try folder.empty(owner) }
      }
    }
  }

  private func apply(_ write: JournalWrite) throws(JournalError) {
    let path = folder.path(of: write.log)
    var file = open(path, O_WRONLY | O_CLOEXEC)
    if file < 0, errno == ENOENT {
      guard write.byteCount > 0 else { return }
      for directory in [folder.pools, folder.folder(of: write.log)] { mkdir(directory, 0o700) }
      file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
      if write.log.kind == .tasks { folder.makeResults(of: write.log.owner) }
    }
    guard file >= 0 else { throw JournalError("open \(path)", errno) }
    defer { close(file) }
    var offset = write.offset
    for part in write.parts {
      try JournalFolder.write(part, at: offset, to: file, path)
      offset += part.count
    }
    guard lseek(file, 0, SEEK_END) <= offset || ftruncate(file, off_t(offset)) == 0 else {
      throw JournalError("truncate \(path)", errno)
    }
  }

  /// Syncs the files, then stores the position that they had reached before the call.
  func checkpoint(_ position: CachePosition) throws(JournalError) {
    let directory = open(folder.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard directory >= 0 else { throw JournalError("open \(folder.path)", errno) }
    defer { close(directory) }
    let failure = SideThread.syncFileSystem(of: directory)
    guard failure == 0 else { throw JournalError("sync \(folder.path)", failure) }
    try replace(positionPath, with: position.text)
  }

  /// Empties the cache for another journal or a rebuild.
  ///
  /// - Parameter archive: a new directory to which the logs are moved; nil deletes them.
  func reset(identity: String, archive: String?) throws(JournalError) {
    // First, so that a crash in the middle leads to another reset.
    for path in [positionPath, latestPath] where unlink(path) != 0 && errno != ENOENT {
      throw JournalError("remove \(path)", errno)
    }
    try JournalFolder.sync(folder: folder.path)
    if let archive {
      guard mkdir(archive, 0o700) == 0 else { throw JournalError("create \(archive)", errno) }
      for name in try JournalFolder.names(in: folder.path) where !["lock", "timeline"].contains(name) {
        let (old, new) = ("\(folder.path)/\(name)", "\(archive)/\(name)")
        guard name != "format" else {
          try replace(new, with: KernelFile.text(at: old))
          continue
        }
        guard rename(old, new) == 0 else { throw JournalError("move \(old)", errno) }
      }
      // Like a backup, the archive is older than what the cluster does from here on.
      try replace("\(archive)/restored", with: "")
    }
    mkdir(folder.batches, 0o700)
    try folder.endRemovals()
    for id in try folder.owners { try folder.beginRemoval(id) }
    try folder.endRemovals()
    try replace("\(folder.path)/identity", with: "\(identity)\n")
  }

  private func replace(_ path: String, with text: String) throws(JournalError) {
    do throws(LoopError) { _ = try FileReplacement.write(Array(text.utf8), to: path) } catch {
      throw JournalError("write \(path)", error.errno)
    }
  }
}
