internal import Digests
internal import Glibc
internal import Loop

extension Digest {
  /// Hashes a range of a file. Blocks.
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
