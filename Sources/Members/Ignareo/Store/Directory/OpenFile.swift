internal import Digests
internal import Glibc
internal import Loop
internal import Net

/// A failed system call.
struct FileError: Error {
  let code: Int32

  /// - Returns: the result of a call that succeeded.
  @discardableResult
  static func check<Value: SignedInteger>(_ result: Value) throws(FileError) -> Value {
    guard result >= 0 else { throw FileError(code: errno) }
    return result
  }

  var text: String { LoopError.text(of: code) }
}

/// A file or directory descriptor, closed with its last reference. All its calls block.
final class OpenFile {
  let descriptor: Int32

  /// Does not follow a symbolic link in the last component, unless `followsLink`.
  init(_ path: String, in parent: OpenFile? = nil, _ flags: Int32, followsLink: Bool = false) throws(FileError) {
    let flags = flags | O_CLOEXEC | (followsLink ? 0 : O_NOFOLLOW)
    descriptor = try FileError.check(openat(parent?.descriptor ?? AT_FDCWD, path, flags, 0o666))
  }

  deinit { close(descriptor) }

  func status() throws(FileError) -> stat {
    var status = stat()
    try FileError.check(fstat(descriptor, &status))
    return status
  }

  func write(_ bytes: [UInt8], at offset: Int) throws(FileError) {
    var done = 0
    while done < bytes.count {
      let count = bytes[done...].withUnsafeBytes { pwrite(descriptor, $0.baseAddress, $0.count, offset + done) }
      if count < 0, errno == EINTR { continue }
      done += try FileError.check(count)
    }
  }

  /// Feeds a range of the file to `digest`.
  func hash(_ range: Range<Int>, into digest: Digest) throws(FileError) {
    var buffer = [UInt8](repeating: 0, count: min(range.count, StoreLimits.blockBytes))
    var offset = range.lowerBound
    while offset < range.upperBound {
      let wanted = min(buffer.count, range.upperBound - offset)
      let count = try FileError.check(pread(descriptor, &buffer, wanted, offset))
      // Another process has truncated it.
      guard count > 0 else { throw FileError(code: EIO) }
      digest.update(buffer[..<count])
      offset += count
    }
  }
}
