internal import Loop

/// Files and directories of one file system that are made durable together.
struct SyncGroup {
  /// Holds at most `StoreLimits.syncfsThreshold` files. At that count, `sync` syncs the whole file system instead.
  private var members: [File] = []

  mutating func add(_ file: File) {
    if members.count < StoreLimits.syncfsThreshold, !members.contains(where: { $0 === file }) { members.append(file) }
  }

  func sync() throws(FileError) {
    if members.count == StoreLimits.syncfsThreshold { return try members[0].syncFileSystem() }
    for member in members { try member.syncIfSupported(.all) }
  }
}
