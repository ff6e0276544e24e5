import Glibc

/// Directories that a process deletes when it no longer needs them.
package enum ScratchDirectory {
  package static var parent: String {
    getenv("TMPDIR").map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
  }

  private static let prefix = "ignareo-run-"

  /// A private directory that stays locked until the process ends. Deletes those that killed processes have left.
  package static func create() throws(LoopError) -> String {
    for name in DirectoryListing.names(in: parent) where name.hasPrefix(prefix) {
      removeIfAbandoned("\(parent)/\(name)")
    }
    var template = Array("\(parent)/\(prefix)XXXXXX".utf8CString)
    guard mkdtemp(&template) != nil else { throw LoopError(errno: errno, "create a directory in \(parent)") }
    _ = flock(open(template, O_RDONLY | O_DIRECTORY | O_CLOEXEC), LOCK_EX)
    return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  private static func removeIfAbandoned(_ path: String) {
    let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    defer { close(descriptor) }
    var facts = stat()
    // An empty one may be about to be locked.
    guard fstat(descriptor, &facts) == 0, facts.st_uid == geteuid(), !DirectoryListing.names(in: path).isEmpty,
      flock(descriptor, LOCK_EX | LOCK_NB) == 0
    else { return }
    remove(path)
  }

  /// With all that it holds. Symbolic links are deleted, not followed.
  package static func remove(_ path: String) {
    guard unlink(path) != 0, errno == EISDIR else { return }
    for name in DirectoryListing.names(in: path) { remove("\(path)/\(name)") }
    rmdir(path)
  }
}
