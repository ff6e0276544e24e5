import Glibc

/// Standard output for a server's few words there, whoever reads them or does not.
package enum StandardOutput {
  /// A pipe that is ready takes as much without blocking (`PIPE_BUF`).
  private static let roomBytes = 4_096

  /// Writes all of it. Where nobody empties the pipe, a thread of its own waits for that, and the caller goes on; a
  /// closed output is no reason to stop serving.
  ///
  /// - Parameter unread: called where it waits.
  package static func write(_ bytes: [UInt8], unread: () -> Void) {
    let writeAll: @Sendable () -> Void = { try? File.standardOutput.write(bytes[...]) }
    guard !hasRoom || bytes.count > roomBytes else { return writeAll() }
    unread()
    _ = BlockingThread("standard-output") { writeAll() }.start()
  }

  private static var hasRoom: Bool {
    var wanted = pollfd(fd: STDOUT_FILENO, events: Int16(POLLOUT), revents: 0)
    return poll(&wanted, 1, 0) != 0
  }
}
