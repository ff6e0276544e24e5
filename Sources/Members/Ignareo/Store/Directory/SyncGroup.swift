internal import Loop

/// Files and directories of one file system that are made durable together.
struct SyncGroup {
  /// Stops growing at the size from which the whole file system is synced anyway.
  private var members: [File] = []

  mutating func add(_ file: File) {
    if members.count < StoreLimits.individualSyncs, !members.contains(where: { $0 === file }) { members.append(file) }
  }

  func sync() throws(FileError) {
    if members.count == StoreLimits.individualSyncs { return try members[0].syncFileSystem() }
    for member in members { try member.syncIfSupported(.all) }
  }
}
