internal import Digests
internal import Loop

/// Hashes a file in steps, so that other downloads are written in between.
///
/// Guarded by: its task, which hands it to one thread at a time and waits.
final class FileHasher: @unchecked Sendable {
  private let file: File
  private let size: Int
  private let digest = Digest()
  private var offset = 0

  init(_ file: File, size: Int) {
    self.file = file
    self.size = size
  }

  /// Blocks.
  ///
  /// - Returns: the SHA-256 after the last step, and otherwise nil.
  func step() throws(FileError) -> String? {
    let end = min(size, offset + StoreLimits.rehashedBytes)
    try digest.update(offset..<end, of: file)
    offset = end
    return end == size ? digest.finish() : nil
  }
}
