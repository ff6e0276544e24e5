import CLinux
import Glibc

/// An open directory, and the operations on the names of files. Every call blocks.
package struct Directory: Sendable {
  package let file: File

  /// - Parameter followsLink: whether the last component may be a symbolic link.
  package init(_ path: String, in parent: Directory? = nil, followsLink: Bool = true) throws(FileError) {
    file = try File(path, followsLink ? .directory : [.directory, .noFollow], in: parent?.file)
  }

  /// Makes created, renamed and removed entries durable. A file system that cannot sync a directory is no error.
  package func sync() throws(FileError) { try file.syncIfSupported(.all) }

  /// Makes the name of a file or a directory durable.
  package static func syncParent(of path: String) throws(FileError) {
    let parent = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
    try File(parent, .directory, name: "the directory").syncIfSupported(.all)
  }

  // MARK: Looking up

  /// Follows symbolic links.
  package static func exists(_ path: String, in parent: Directory? = nil) -> Bool {
    faccessat(base(parent), path, F_OK, 0) == 0
  }

  /// The absolute path, without symbolic links.
  package static func resolve(_ path: String) throws(FileError) -> String {
    var resolved = [CChar](repeating: 0, count: Int(PATH_MAX))
    try FileError.check(realpath(path, &resolved) == nil ? -1 : 0, "find \(path)")
    return String(decoding: resolved.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  /// The entries in any order, without `.` and `..`. A directory that does not exist has none.
  package static func names(in path: String) throws(FileError) -> [String] {
    guard let listing = opendir(path) else {
      let code = errno
      guard code == ENOENT else { throw FileError("list \(path)", code: code) }
      return []
    }
    defer { closedir(listing) }
    var names: [String] = []
    while true {
      // Only `errno` distinguishes an error from the end.
      errno = 0
      guard let entry = readdir(listing) else { break }
      // An entry is only as long as its name, so the whole `d_name` must not be copied.
      // The listing owns the memory, which is valid until the next `readdir`.
      let start = UnsafeRawPointer(entry) + MemoryLayout<dirent>.offset(of: \.d_name)!
      let name = String(cString: start.assumingMemoryBound(to: CChar.self))
      if name != ".", name != ".." { names.append(name) }
    }
    try FileError.check(errno == 0 ? 0 : -1, "list \(path)")
    return names
  }

  // MARK: Creating

  /// - Returns: false if the name exists.
  @discardableResult
  package static func create(_ path: String, permissions: UInt32 = 0o700, in parent: Directory? = nil)
    throws(FileError) -> Bool
  {
    let result = mkdirat(base(parent), path, permissions)
    return try succeeded(result, unless: EEXIST, "create the directory \(path)")
  }

  /// Like `mkdir -p`, with the same permissions at every level.
  ///
  /// - Returns: the directories that were missing, from the outermost, without a final slash.
  @discardableResult
  package static func createWithParents(_ path: String, permissions: UInt32 = 0o700) throws(FileError) -> [String] {
    guard !path.isEmpty else { throw FileError("create the directory \(path)", code: ENOENT) }
    let slash = UInt8(ascii: "/")
    let bytes = Array(path.utf8) + [slash]
    var created: [String] = []
    for end in bytes.indices.dropFirst() where bytes[end] == slash && bytes[end - 1] != slash {
      let directory = String(decoding: bytes[..<end], as: UTF8.self)
      do { if try create(directory, permissions: permissions) { created.append(directory) } } catch {
        // A sandbox or a network file system may refuse the call even though the directory exists.
        guard exists(directory) else { throw FileError("create the directory \(path)", code: error.code) }
      }
    }
    return created
  }

  // MARK: Moving and removing

  /// Atomically replaces the destination, if it exists.
  package static func move(_ path: String, to destination: String, in parent: Directory? = nil) throws(FileError) {
    try FileError.check(renameat(AT_FDCWD, path, base(parent), destination), "move \(path)")
  }

  /// - Returns: false if the destination exists.
  package static func move(_ path: String, toNew destination: String, in parent: Directory) throws(FileError) -> Bool {
    let result = shim_rename_exclusive(AT_FDCWD, path, base(parent), destination)
    guard result < 0, errno == EINVAL || errno == ENOSYS || errno == EOPNOTSUPP else {
      return try succeeded(result, unless: EEXIST, "move \(path)")
    }
    // NFS has no exclusive rename, but a link never replaces a file either.
    if linkat(AT_FDCWD, path, base(parent), destination, 0) == 0 {
      unlink(path)
      return true
    }
    // FUSE mounts such as rclone's have neither. There, another process may take the name after this check.
    let check = faccessat(base(parent), destination, F_OK, AT_SYMLINK_NOFOLLOW)
    guard try !succeeded(check, unless: ENOENT, "move \(path)") else { return false }
    try move(path, to: destination, in: parent)
    return true
  }

  /// A missing file is no error.
  package static func removeFile(_ path: String, in parent: Directory? = nil) throws(FileError) {
    try succeeded(unlinkat(base(parent), path, 0), unless: ENOENT, "remove \(path)")
  }

  /// A missing directory is no error.
  package static func removeEmpty(_ path: String) throws(FileError) {
    try succeeded(rmdir(path), unless: ENOENT, "remove \(path)")
  }

  /// Like `rm -rf`: removes what it can, and does not follow symbolic links.
  package static func removeTree(_ path: String) {
    guard unlink(path) != 0, errno == EISDIR else { return }
    for name in (try? names(in: path)) ?? [] { removeTree("\(path)/\(name)") }
    rmdir(path)
  }

  private static func base(_ parent: Directory?) -> Int32 { parent?.file.descriptor ?? AT_FDCWD }

  /// - Returns: false if a system call has failed with the expected error.
  @discardableResult
  private static func succeeded(_ result: Int32, unless expected: Int32, _ operation: @autoclosure () -> String)
    throws(FileError) -> Bool
  {
    if result < 0, errno == expected { return false }
    try FileError.check(result, operation())
    return true
  }
}
