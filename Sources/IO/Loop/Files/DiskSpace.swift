import Glibc

/// The space of a file system, as `df` shows it.
package struct DiskSpace: Sendable {
  /// Without the blocks that are reserved for root. Nil if the file system reports no size, as ramfs does.
  package let freeBytes: Int?
  package let totalBytes: Int

  /// Blocks for as long as the mount hangs. After a failure, `errno` has the cause.
  package init?(at path: String) {
    var facts = statvfs()
    guard statvfs(path, &facts) == 0 else { return nil }
    // Some FUSE file systems report the largest count that there is.
    func bytes(_ blocks: fsblkcnt_t) -> Int {
      let (product, overflows) = blocks.multipliedReportingOverflow(by: facts.f_frsize)
      return overflows ? .max : Int(clamping: product)
    }
    totalBytes = bytes(facts.f_blocks)
    freeBytes = totalBytes > 0 ? bytes(facts.f_bavail) : nil
  }
}
