import Glibc

/// Writes a server's occasional messages to standard output without blocking, even if it is a pipe that is not being
/// read.
package enum StandardOutput {
  /// `PIPE_BUF`: a write of at most this size to a writable pipe does not block.
  private static let pipeBufBytes = 4_096

  /// Writes all the bytes. If the write could block, a background thread performs it and this call returns at once.
  /// Errors are ignored, because a closed standard output is no reason to stop serving.
  ///
  /// - Parameter onDeferred: called if the write is deferred to the background thread.
  package static func write(_ bytes: [UInt8], onDeferred: () -> Void) {
    let writeAll: @Sendable () -> Void = { try? File.standardOutput.write(bytes[...]) }
    guard !isWritable || bytes.count > pipeBufBytes else { return writeAll() }
    onDeferred()
    _ = BlockingThread("standard-output") { writeAll() }.start()
  }

  private static var isWritable: Bool {
    var request = pollfd(fd: STDOUT_FILENO, events: Int16(POLLOUT), revents: 0)
    return poll(&request, 1, 0) != 0
  }
}
