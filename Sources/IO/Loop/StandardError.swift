import Glibc

/// Writes log lines to standard error, dropping them instead of blocking indefinitely if the reader stalls.
///
/// An event loop that blocked on a paused terminal or a hung log collector would stop responding, and the other members
/// of the cluster would declare this process dead. A line is dropped if the file descriptor is not writable within
/// `writeTimeout`, and the number of dropped lines is reported before the next line that is written.
///
/// This class uses poll(2) instead of setting `O_NONBLOCK`. That flag would also affect other processes that share the
/// open file description.
package final class StandardError: Sendable {
  package static let shared = StandardError(STDERR_FILENO)

  /// The maximum size of one write(2). It equals `PIPE_BUF`, because a write of at most that size does not block once
  /// poll(2) has reported the pipe as writable.
  private static let chunkBytes = 4096
  private static let writeTimeout: Duration = .milliseconds(50)

  private let descriptor: Int32
  /// The number of lines dropped since the last successful write. The lock is held while a line is written, so that
  /// lines do not interleave and no other thread fills the pipe between `poll` and `write`.
  private let droppedLineCount = Lock(0)

  package init(_ descriptor: Int32) { self.descriptor = descriptor }

  /// Writes one complete line. Callable from any thread.
  package func write(_ line: [UInt8]) {
    droppedLineCount.withLock { droppedLineCount in
      // If the previous line was dropped, check without waiting. A stalled reader then costs one timeout, not one per
      // line.
      guard isWritable(within: droppedLineCount == 0 ? Self.writeTimeout : .zero) else {
        droppedLineCount += 1
        return
      }
      if droppedLineCount > 0 {
        writeChunks(Array("\(droppedLineCount) log lines were dropped: stderr was not being read\n".utf8)[...])
        droppedLineCount = 0
      }
      writeChunks(line[...])
    }
  }

  /// Writes the bytes in chunks. If the reader stalls partway through, the rest of the line is dropped.
  private func writeChunks(_ bytes: ArraySlice<UInt8>) {
    var remaining = bytes
    while !remaining.isEmpty, isWritable(within: Self.writeTimeout) {
      let count = remaining.prefix(Self.chunkBytes).withUnsafeBytes {
        Glibc.write(descriptor, $0.baseAddress, $0.count)
      }
      if count > 0 { remaining = remaining.dropFirst(count) } else if errno != EINTR { return }
    }
  }

  private func isWritable(within limit: Duration) -> Bool {
    var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
    // A millisecond is 10^15 attoseconds. Whole seconds are ignored, so `limit` must be less than one second.
    let milliseconds = Int32(limit.components.attoseconds / 1_000_000_000_000_000)
    return poll(&request, 1, milliseconds) != 0
  }
}
