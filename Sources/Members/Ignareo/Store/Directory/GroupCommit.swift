internal import Fetch
internal import Glibc
internal import Loop

/// Finishes downloads in groups on one thread. For each group, it writes the last bytes of each file, syncs the files,
/// renames them from the hidden staging directory to their final paths, and syncs the directories.
///
/// Files that arrive during one commit form the next group, so many small files share two syncs.
final class GroupCommit: Sendable {
  private struct Entry: Sendable {
    let staged: StagedFile
    /// The last bytes of the download, which have not been written yet.
    let tail: [UInt8]
    let continuation: UnsafeContinuation<SavedFile, any Error>
  }

  private let root: String
  private let area: StagingArea
  private let thread: BackgroundThread
  private let pending = Lock<[Entry]>([])

  init(root: String, area: StagingArea) throws(StoreSetupError) {
    self.root = root
    self.area = area
    thread = try .forStore("store-commit")
  }

  /// Appends `tail` to the staged file, and returns once the file is durable under its final name.
  ///
  /// - Throws: `FileError` if writing or syncing fails, and `TaskFailure` for a problem with only this file, such as an
  ///   unusable path.
  func commit(_ staged: StagedFile, tail: [UInt8]) async throws -> SavedFile {
    try await withUnsafeThrowingContinuation { continuation in
      let isFirst = pending.withLock {
        $0.append(Entry(staged: staged, tail: tail, continuation: continuation))
        return $0.count == 1
      }
      if isFirst { thread.run { self.commitPending() } }
    }
  }

  private func commitPending() {
    let entries = pending.withLock { exchange(&$0, with: []) }
    var files = SyncGroup()
    let written = entries.map { entry in
      Result {
        let complete = try entry.staged.finish(entry.tail)
        files.add(complete.file)
        // `tag` records in an extended attribute which request saved the file, and returns false if it cannot.
        return (complete, try Publisher.tag(complete))
      }
    }
    let results: [Result<SavedFile, any Error>]
    do {
      try files.sync()
      var publisher = try Publisher(root: root)
      let published = zip(entries, written).map { entry, written in
        Result { try Self.publish(entry.staged, written.get(), with: &publisher) }
      }
      try publisher.sync()
      results = published
    } catch {
      results = written.map { $0.flatMap { _ in .failure(error) } }
    }
    // Clean up before any task reports its result, so that a finished job leaves no hidden staging directory.
    if pending.withLock({ $0.isEmpty }) { area.cleanUp() }
    for (entry, result) in zip(entries, results) { entry.continuation.resume(with: result) }
  }

  private static func publish(
    _ staged: StagedFile, _ written: (complete: StagedFile.Complete, isTagged: Bool), with publisher: inout Publisher
  ) throws -> SavedFile {
    do {
      let (path, wasMoved) = try publisher.publish(written.complete, isTagged: written.isTagged)
      if wasMoved { staged.didPublish() } else { staged.close(keepingPartial: false) }
      return SavedFile(path: path, bytes: written.complete.size, sha256: written.complete.sha256)
    } catch let error as FileError {
      // The error message names the preferred path.
      let path = staged.target.path.candidates[0]
      switch error.code {
      case ENOTDIR, ELOOP: throw TaskFailure.badSavePath("'\(path)' leads through a file or a symbolic link")
      case EXDEV: throw TaskFailure.badSavePath("'\(path)' is on another file system; declare that as its own store")
      case EACCES, EPERM, EINVAL, EILSEQ, ENAMETOOLONG:
        throw TaskFailure.badSavePath("'\(path)' cannot be created: \(error.reason)")
      default: throw error
      }
    }
  }
}
