internal import Digests
internal import Glibc
internal import Loop

extension Digest {
  /// Adds a byte range of a file to the hash. Blocks the calling thread.
  func update(_ range: Range<Int>, of file: File) throws(FileError) {
    for offset in stride(from: range.lowerBound, to: range.upperBound, by: StoreLimits.blockBytes) {
      let count = min(StoreLimits.blockBytes, range.upperBound - offset)
      let block = try file.read(count, at: offset)
      // Another process has truncated the file.
      guard block.count == count else { throw FileError("read \(file.name)", code: EIO) }
      update(block[...])
    }
  }
}
