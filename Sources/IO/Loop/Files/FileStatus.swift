import Glibc

/// The result of stat(2). If two values for the same path differ, the file was written or replaced, or its metadata
/// changed, between the two calls.
package struct FileStatus: Equatable, Sendable {
  package let isRegular: Bool
  package let isDirectory: Bool
  /// Whether it is a device such as a terminal or `/dev/null`.
  package let isCharacterDevice: Bool
  package let size: Int
  package let inode: UInt
  /// The modification time (mtime), since the Unix epoch.
  package let modified: Duration
  let owner: uid_t
  let group: gid_t
  package let permissions: UInt32
  /// The status change time (ctime). It is stored only so that `==` compares it.
  private let statusChangeTime: Duration
  private let device: dev_t

  /// Calls stat(2), or lstat(2) if `followsLink` is false. The call blocks.
  package init(at path: String, followsLink: Bool = true) throws(FileError) {
    var status = stat()
    try FileError.check(followsLink ? stat(path, &status) : lstat(path, &status), "stat \(path)")
    self.init(status)
  }

  /// Calls fstat(2). The call blocks.
  init(of file: File) throws(FileError) {
    var status = stat()
    try FileError.check(fstat(file.descriptor, &status), "stat \(file.name)")
    self.init(status)
  }

  private init(_ status: stat) {
    isRegular = status.st_mode & S_IFMT == S_IFREG
    isDirectory = status.st_mode & S_IFMT == S_IFDIR
    isCharacterDevice = status.st_mode & S_IFMT == S_IFCHR
    size = status.st_size
    inode = status.st_ino
    modified = Duration(status.st_mtim)
    owner = status.st_uid
    group = status.st_gid
    permissions = status.st_mode & 0o777
    statusChangeTime = Duration(status.st_ctim)
    device = status.st_dev
  }

  /// Returns whether both values describe the same inode on the same device, regardless of path.
  package func isSameFile(as other: FileStatus) -> Bool { device == other.device && inode == other.inode }
}
