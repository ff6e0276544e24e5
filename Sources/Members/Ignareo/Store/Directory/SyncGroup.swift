internal import Glibc
internal import Loop

/// Files and directories of one file system that are made durable together.
struct SyncGroup {
  /// Stops growing at the size from which the whole file system is synced anyway.
  private var members: [OpenFile] = []

  mutating func add(_ file: OpenFile) {
    if members.count < StoreLimits.individualSyncs, !members.contains(where: { $0 === file }) { members.append(file) }
  }

  func sync() throws(FileError) {
    if members.count == StoreLimits.individualSyncs {
      let code = SideThread.syncFileSystem(of: members[0].descriptor)
      guard code == 0 else { throw FileError(code: code) }
      return
    }
    // Some file systems cannot sync a directory, and say so with EINVAL.
    for member in members where fsync(member.descriptor) != 0 && errno != EINVAL { throw FileError(code: errno) }
  }
}
