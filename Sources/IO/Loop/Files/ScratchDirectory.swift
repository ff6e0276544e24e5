import Glibc

/// Creates temporary directories under `TMPDIR`. The caller must delete its directory when it no longer needs it.
package enum ScratchDirectory {
  /// The value of `TMPDIR`, or `/tmp` if it is unset or empty.
  package static var parent: String {
    getenv("TMPDIR").map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
  }

  private static let prefix = "ignareo-run-"

  /// Creates a directory with mode 0700 and returns its path. This process holds a flock(2) on the directory until it
  /// exits, which marks the directory as in use. Before creating it, this function deletes the scratch directories that
  /// are no longer locked, such as those of killed processes.
  package static func create() throws(FileError) -> String {
    for name in (try? Directory.names(in: parent)) ?? [] where name.hasPrefix(prefix) {
      try? removeIfAbandoned("\(parent)/\(name)")
    }
    var template = Array("\(parent)/\(prefix)XXXXXX".utf8CString)
    try FileError.check(mkdtemp(&template) == nil ? -1 : 0, "create a directory in \(parent)")
    let path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    _ = try? Directory(path).file.lockUntilReleased()
    return path
  }

  /// Removes the scratch directory at `path` if the current user owns it, it is not empty, and no process holds its
  /// lock. Throws if the lock is held, which means that the directory's creator is still running.
  private static func removeIfAbandoned(_ path: String) throws(FileError) {
    let directory = try Directory(path, followsLink: false)
    // Skip an empty directory: another process may have just created it and not locked it yet.
    guard try directory.file.status().owner == geteuid(), try !Directory.names(in: path).isEmpty else { return }
    try directory.file.lock()
    withExtendedLifetime(directory) { Directory.removeTree(path) }
  }
}
