import Glibc

/// Creates temporary directories under `TMPDIR`. The caller deletes its directory when it no longer needs it.
package enum ScratchDirectory {
  /// The value of `TMPDIR`, or `/tmp` if it is unset or empty.
  package static var parent: String {
    getenv("TMPDIR").map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
  }

  private static let prefix = "ignareo-run-"

  /// Creates a directory with mode 0700, locks it until the process exits, and returns its path. First deletes unlocked
  /// scratch directories that killed processes left behind.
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

  /// Removes a scratch directory of this user whose creator has exited. Throws if the creator still holds its lock.
  private static func removeIfAbandoned(_ path: String) throws(FileError) {
    let directory = try Directory(path, followsLink: false)
    // Skip an empty directory: another process may have just created it and not locked it yet.
    guard try directory.file.status().owner == geteuid(), try !Directory.names(in: path).isEmpty else { return }
    try directory.file.lock()
    withExtendedLifetime(directory) { Directory.removeTree(path) }
  }
}
