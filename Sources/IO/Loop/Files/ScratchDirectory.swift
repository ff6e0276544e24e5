import Glibc

/// Directories that a process deletes when it no longer needs them.
package enum ScratchDirectory {
  package static var parent: String {
    getenv("TMPDIR").map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
  }

  private static let prefix = "ignareo-run-"

  /// A private directory that stays locked until the process ends. Deletes those that killed processes have left.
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

  private static func removeIfAbandoned(_ path: String) throws(FileError) {
    let directory = try Directory(path, followsLink: false)
    // An empty one may be about to be locked.
    guard try directory.file.status().owner == geteuid(), try !Directory.names(in: path).isEmpty else { return }
    try directory.file.lock()
    withExtendedLifetime(directory) { Directory.removeTree(path) }
  }
}
