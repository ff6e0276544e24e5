import Batch
import Clockwork
import Glibc
import Loop

/// Removing the directories of batches and pools (collections of input items from which tasks are built), and saving a
/// copy of a log's corrupt tail.
extension JournalDirectory {
  /// The suffix of a directory whose removal has begun.
  static let removedSuffix = ".removed"

  /// Permanently removes a batch or a pool. Its directory is first renamed atomically, so that files left by a crash
  /// are neither run again nor mistaken for a batch that has lost a log.
  func remove(_ id: UUIDv7) throws(FileError) {
    for (path, parent) in [(path(of: id), batches), (path(ofPool: id), pools)] where try Self.markRemoved(path) {
      try Directory(parent).sync()
      try Self.deleteDirectory(path + Self.removedSuffix)
    }
  }

  /// Renames the directory as `remove` does, but without a sync. `finishRemovals` deletes the files later.
  func beginRemoval(_ id: UUIDv7) throws(FileError) {
    for path in [path(of: id), path(ofPool: id)] { _ = try Self.markRemoved(path) }
  }

  /// - Returns: false if the directory does not exist.
  private static func markRemoved(_ path: String) throws(FileError) -> Bool {
    do { try Directory.move(path, to: path + removedSuffix) } catch {
      guard error.code == ENOENT else { throw FileError("remove \(path)", code: error.code) }
      return false
    }
    return true
  }

  /// Deletes all directories that were renamed for removal, including those left by a crash.
  func finishRemovals() throws(FileError) {
    for parent in [batches, pools] {
      for name in try Directory.names(in: parent) where name.hasSuffix(Self.removedSuffix) {
        try Self.deleteDirectory("\(parent)/\(name)")
      }
    }
  }

  private static func deleteDirectory(_ path: String) throws(FileError) {
    for name in try Directory.names(in: path) { try Directory.removeFile("\(path)/\(name)") }
    try Directory.removeEmpty(path)
  }

  /// The batches and pools that have a directory.
  var owners: [UUIDv7] {
    get throws(FileError) { try (Directory.names(in: batches) + Directory.names(in: pools)).compactMap { UUIDv7($0) } }
  }

  /// Durably copies a log from offset `start` to its end into a new file in the same directory.
  ///
  /// - Returns: the path of the copy.
  func copyTail(_ log: LogID, from start: Int) throws(FileError) -> String {
    let file = try File(path(of: log))
    let copy = try File("\(file.name).\(start)", [.writeOnly, .create, .truncate])
    var offset = start
    while case let piece = try file.read(JournalLimits.scanBytes, at: offset), !piece.isEmpty {
      try copy.write(piece[...])
      offset += piece.count
    }
    try copy.sync(.all)
    try Directory(directoryPath(of: log)).sync()
    return copy.name
  }
}
