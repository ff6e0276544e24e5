import CLinux

/// The kernel's cache of file contents.
package enum PageCache {
  /// Writes bytes that leave the cache once they are on the disk. For a long file that saves two thirds of the CPU
  /// time, because the same few pages are reused. Blocks.
  ///
  /// - Returns: how many were written; 0 after any error, as before Linux 6.14. The caller writes the rest as usual.
  package static func writeUncached(_ bytes: ArraySlice<UInt8>, at offset: Int, to file: Int32) -> Int {
    max(0, bytes.withUnsafeBytes { shim_write_uncached(file, $0.baseAddress, $0.count, offset) })
  }
}
