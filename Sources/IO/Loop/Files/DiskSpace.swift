import Glibc

/// The free and total space of a file system, as `df` reports them.
package struct DiskSpace: Sendable {
  /// The available bytes, excluding blocks reserved for root. Nil if the file system reports no size, as ramfs does.
  package let freeBytes: Int?
  package let totalBytes: Int

  /// Calls statvfs(3), which blocks for as long as the mount is unresponsive. On failure, returns nil with `errno` set.
  package init?(at path: String) {
    var statistics = statvfs()
    guard statvfs(path, &statistics) == 0 else { return nil }
    // Some FUSE file systems report the maximum possible block count, so clamp the byte count instead of overflowing.
    func bytes(_ blocks: fsblkcnt_t) -> Int {
      let (product, overflows) = blocks.multipliedReportingOverflow(by: statistics.f_frsize)
      return overflows ? .max : Int(clamping: product)
    }
    totalBytes = bytes(statistics.f_blocks)
    freeBytes = totalBytes > 0 ? bytes(statistics.f_bavail) : nil
  }
}
