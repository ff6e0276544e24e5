internal import Digests
internal import Loop

/// Computes a file's SHA-256 in steps, so that the I/O thread can write other downloads between the steps.
///
/// Guarded by: its task, which passes the hasher to one thread at a time and waits for that thread.
final class FileHasher: @unchecked Sendable {
  private let file: File
  private let size: Int
  private let digest = Digest()
  private var offset = 0

  init(_ file: File, size: Int) {
    self.file = file
    self.size = size
  }

  /// Hashes the next part of the file. Blocks the calling thread.
  ///
  /// - Returns: the SHA-256 after the last step, and otherwise nil.
  func step() throws(FileError) -> String? {
    let end = min(size, offset + StoreLimits.rehashStepBytes)
    try digest.update(offset..<end, of: file)
    offset = end
    return end == size ? digest.finish() : nil
  }
}
