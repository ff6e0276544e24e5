import Batch
import Clockwork
import Glibc
import Loop

/// Removing batches and pools, and what stands in the way of their logs.
extension JournalFolder {
  static let removed = ".removed"

  /// Removes a batch or a pool for good. Its folder gets another name first, in one step: what a crash leaves of it
  /// then is neither run again nor taken for a batch that lost a log.
  func remove(_ id: UUIDv7) throws(FileError) {
    for (path, parent) in [(path(of: id), batches), (path(ofPool: id), pools)] where try Self.markRemoved(path) {
      try Directory(parent).sync()
      try Self.clear(path + Self.removed)
    }
  }

  /// Only the first step of `remove`, without a sync. `endRemovals` does the rest.
  func beginRemoval(_ id: UUIDv7) throws(FileError) {
    for path in [path(of: id), path(ofPool: id)] { _ = try Self.markRemoved(path) }
  }

  /// - Returns: false if the directory does not exist.
  private static func markRemoved(_ path: String) throws(FileError) -> Bool {
    do { try Directory.move(path, to: path + removed) } catch {
      guard error.code == ENOENT else { throw FileError("remove \(path)", code: error.code) }
      return false
    }
    return true
  }

  /// Ends removals that were broken off.
  func endRemovals() throws(FileError) {
    for parent in [batches, pools] {
      for name in try Directory.names(in: parent) where name.hasSuffix(Self.removed) {
        try Self.clear("\(parent)/\(name)")
      }
    }
  }

  private static func clear(_ path: String) throws(FileError) {
    for name in try Directory.names(in: path) { try Directory.removeFile("\(path)/\(name)") }
    try Directory.removeEmpty(path)
  }

  /// The batches and pools that have a directory.
  var owners: [UUIDv7] {
    get throws(FileError) { try (Directory.names(in: batches) + Directory.names(in: pools)).compactMap { UUIDv7($0) } }
  }

  /// Copies what stands in a log from an offset on into a file beside it, durably.
  ///
  /// - Returns: the file's path.
  func setAside(_ log: LogID, from start: Int) throws(FileError) -> String {
    let file = try File(path(of: log))
    let copy = try File("\(file.name).\(start)", [.writeOnly, .create, .truncate])
    var offset = start
    while case let piece = try file.read(JournalLimits.scanBytes, at: offset), !piece.isEmpty {
      try copy.write(piece[...])
      offset += piece.count
    }
    try copy.sync(.all)
    try Directory(folder(of: log)).sync()
    return copy.name
  }
}
