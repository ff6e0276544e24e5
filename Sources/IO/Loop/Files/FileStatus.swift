import Glibc

/// The result of stat(2). It changes when the file is written or replaced.
package struct FileStatus: Equatable, Sendable {
  package let isRegular: Bool
  package let isDirectory: Bool
  package let size: Int
  package let inode: UInt
  /// Since 1970.
  package let modified: Duration
  let owner: uid_t
  let group: gid_t
  package let permissions: UInt32
  private let changed: Duration
  private let device: dev_t

  /// Blocks.
  package init(at path: String, followsLink: Bool = true) throws(FileError) {
    var status = stat()
    try FileError.check(followsLink ? stat(path, &status) : lstat(path, &status), "stat \(path)")
    self.init(status)
  }

  /// Blocks.
  init(of file: File) throws(FileError) {
    var status = stat()
    try FileError.check(fstat(file.descriptor, &status), "stat \(file.name)")
    self.init(status)
  }

  private init(_ status: stat) {
    isRegular = status.st_mode & S_IFMT == S_IFREG
    isDirectory = status.st_mode & S_IFMT == S_IFDIR
    size = status.st_size
    inode = status.st_ino
    modified = Duration(status.st_mtim)
    owner = status.st_uid
    group = status.st_gid
    permissions = status.st_mode & 0o777
    changed = Duration(status.st_ctim)
    device = status.st_dev
  }

  /// Whether both describe one file, under whichever names.
  package func isSameFile(as other: FileStatus) -> Bool { device == other.device && inode == other.inode }
}
