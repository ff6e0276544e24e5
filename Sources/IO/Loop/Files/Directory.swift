import CLinux
import Glibc

/// An open directory, plus static functions that list, create, rename and remove directory entries. Every call blocks.
///
/// Unless stated otherwise, a `parent` parameter is the base of a relative `path`, like the `dirfd` of openat(2). Nil
/// means the working directory.
package struct Directory: Sendable {
  package let file: File

  /// Opens the directory at `path`.
  ///
  /// - Parameter followsLink: whether the last path component may be a symbolic link.
  package init(_ path: String, in parent: Directory? = nil, followsLink: Bool = true) throws(FileError) {
    file = try File(path, followsLink ? .directory : [.directory, .noFollow], in: parent?.file)
  }

  /// Syncs this directory to disk, so that the creation, renaming and removal of its entries survive a crash. If the
  /// file system cannot sync directories, does nothing and succeeds.
  package func sync() throws(FileError) { try file.syncIfSupported(.all) }

  /// Syncs the directory that contains `path`, so that the entry for `path` survives a crash.
  package static func syncParent(of path: String) throws(FileError) {
    let parent = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
    try File(parent, .directory, name: "the directory").syncIfSupported(.all)
  }

  // MARK: Lookup

  /// Returns whether `path` exists. Follows symbolic links.
  package static func exists(_ path: String, in parent: Directory? = nil) -> Bool {
    faccessat(directoryDescriptor(parent), path, F_OK, 0) == 0
  }

  /// Returns the canonical absolute path, with symbolic links resolved (realpath(3)).
  package static func resolve(_ path: String) throws(FileError) -> String {
    var resolved = [CChar](repeating: 0, count: Int(PATH_MAX))
    try FileError.check(realpath(path, &resolved) == nil ? -1 : 0, "find \(path)")
    return String(decoding: resolved.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  /// Returns the target of a symbolic link (readlink(2)), or nil if `path` is another kind of file.
  package static func linkTarget(at path: String) throws(FileError) -> String? {
    var target = [CChar](repeating: 0, count: Int(PATH_MAX))
    let count = readlink(path, &target, target.count)
    guard try succeeded(Int32(count), unless: EINVAL, "read the link \(path)") else { return nil }
    return String(decoding: target.prefix(count).map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  /// Returns the names of the entries in unspecified order, without `.` and `..`. The result is empty if the directory
  /// does not exist.
  package static func names(in path: String) throws(FileError) -> [String] {
    guard let stream = opendir(path) else {
      let code = errno
      guard code == ENOENT else { throw FileError("list \(path)", code: code) }
      return []
    }
    defer { closedir(stream) }
    var names: [String] = []
    while true {
      // `readdir` returns nil both on error and at the end of the directory; only `errno` distinguishes the two.
      errno = 0
      guard let entry = readdir(stream) else { break }
      // A `dirent` record is only as long as its name, so copying the whole `d_name` array would read past its end. The
      // directory stream owns the memory, which is valid until the next `readdir`.
      let start = UnsafeRawPointer(entry) + MemoryLayout<dirent>.offset(of: \.d_name)!
      let name = String(cString: start.assumingMemoryBound(to: CChar.self))
      if name != ".", name != ".." { names.append(name) }
    }
    try FileError.check(errno == 0 ? 0 : -1, "list \(path)")
    return names
  }

  // MARK: Creating

  /// Creates a directory.
  ///
  /// - Returns: false if `path` already exists.
  @discardableResult
  package static func create(_ path: String, permissions: UInt32 = 0o700, in parent: Directory? = nil)
    throws(FileError) -> Bool
  {
    let result = mkdirat(directoryDescriptor(parent), path, permissions)
    return try succeeded(result, unless: EEXIST, "create the directory \(path)")
  }

  /// Creates a directory and its missing parents like `mkdir -p`, with the same permissions at every level.
  ///
  /// - Returns: the directories that were created, outermost first, without trailing slashes.
  @discardableResult
  package static func createWithParents(_ path: String, permissions: UInt32 = 0o700) throws(FileError) -> [String] {
    guard !path.isEmpty else { throw FileError("create the directory \(path)", code: ENOENT) }
    let slash = UInt8(ascii: "/")
    let bytes = Array(path.utf8) + [slash]
    var created: [String] = []
    for end in bytes.indices.dropFirst() where bytes[end] == slash && bytes[end - 1] != slash {
      let directory = String(decoding: bytes[..<end], as: UTF8.self)
      do { if try create(directory, permissions: permissions) { created.append(directory) } } catch {
        // A sandbox or a network file system may fail mkdir(2) for an existing directory with an error other than
        // `EEXIST`.
        guard exists(directory) else { throw FileError("create the directory \(path)", code: error.code) }
      }
    }
    return created
  }

  // MARK: Moving and removing

  /// Renames `path`, atomically replacing the destination if it exists.
  ///
  /// - Parameter parent: the base of a relative `destination`. It does not apply to `path`.
  package static func move(_ path: String, to destination: String, in parent: Directory? = nil) throws(FileError) {
    try FileError.check(renameat(AT_FDCWD, path, directoryDescriptor(parent), destination), "move \(path)")
  }

  /// Renames `path` without replacing an existing destination (`RENAME_NOREPLACE`).
  ///
  /// - Parameter parent: the base of a relative `destination`. It does not apply to `path`.
  /// - Returns: false if the destination exists.
  package static func move(_ path: String, toNew destination: String, in parent: Directory) throws(FileError) -> Bool {
    let result = shim_rename_exclusive(AT_FDCWD, path, directoryDescriptor(parent), destination)
    guard result < 0, errno == EINVAL || errno == ENOSYS || errno == EOPNOTSUPP else {
      return try succeeded(result, unless: EEXIST, "move \(path)")
    }
    // The file system does not support `RENAME_NOREPLACE`; NFS is an example. Link and then unlink instead, because
    // link(2) never replaces an existing file either.
    if linkat(AT_FDCWD, path, directoryDescriptor(parent), destination, 0) == 0 {
      unlink(path)
      return true
    }
    // The link failed: the destination exists, or the file system has no hard links, as with rclone's FUSE mounts. So
    // check for the destination and then rename. This is racy: a file that another process creates between the two
    // steps is replaced.
    let check = faccessat(directoryDescriptor(parent), destination, F_OK, AT_SYMLINK_NOFOLLOW)
    guard try !succeeded(check, unless: ENOENT, "move \(path)") else { return false }
    try move(path, to: destination, in: parent)
    return true
  }

  /// Unlinks a file. Succeeds if it does not exist.
  package static func removeFile(_ path: String, in parent: Directory? = nil) throws(FileError) {
    try succeeded(unlinkat(directoryDescriptor(parent), path, 0), unless: ENOENT, "remove \(path)")
  }

  /// Removes an empty directory. Succeeds if it does not exist.
  package static func removeEmpty(_ path: String) throws(FileError) {
    try succeeded(rmdir(path), unless: ENOENT, "remove \(path)")
  }

  /// Removes `path` recursively like `rm -rf`. Ignores errors and does not follow symbolic links.
  package static func removeTree(_ path: String) {
    guard unlink(path) != 0, errno == EISDIR else { return }
    for name in (try? names(in: path)) ?? [] { removeTree("\(path)/\(name)") }
    rmdir(path)
  }

  /// Returns the `dirfd` argument for system calls such as openat(2).
  private static func directoryDescriptor(_ parent: Directory?) -> Int32 { parent?.file.descriptor ?? AT_FDCWD }

  /// Checks the result of a system call.
  ///
  /// - Returns: true if the call succeeded, or false if it failed with the errno `expected`.
  /// - Throws: a `FileError` for any other failure.
  @discardableResult
  private static func succeeded(_ result: Int32, unless expected: Int32, _ operation: @autoclosure () -> String)
    throws(FileError) -> Bool
  {
    if result < 0, errno == expected { return false }
    try FileError.check(result, operation())
    return true
  }
}
