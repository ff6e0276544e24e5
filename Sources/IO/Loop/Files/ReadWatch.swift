import Glibc

/// Notices that a process on this host has read a file, with inotify(7). It follows the file's name, so it outlives a
/// replacement of the file. Closing a read-only descriptor counts too, because mapping or cloning a file is no read.
package final class ReadWatch: Sendable {
  private static let bufferBytes = 4 << 10
  private static let headerBytes = MemoryLayout<inotify_event>.size

  private let descriptor: Int32
  private let name: String

  package init(_ name: String, in directory: String) throws(FileError) {
    descriptor = try FileError.check(inotify_init1(O_NONBLOCK | O_CLOEXEC), "watch \(directory)")
    self.name = name
    let events = UInt32(IN_ACCESS | IN_CLOSE_NOWRITE)
    try FileError.check(inotify_add_watch(descriptor, directory, events), "watch \(directory)")
  }

  deinit { close(descriptor) }

  /// Returns whether the file was read since the previous call. Does not wait.
  package func poll() -> Bool {
    withUnsafeTemporaryAllocation(byteCount: Self.bufferBytes, alignment: 1) { buffer in
      var wasRead = false
      while case let count = read(descriptor, buffer.baseAddress, buffer.count), count > 0 {
        var events = buffer.prefix(count)
        while !events.isEmpty {
          let event = events.loadUnaligned(as: inotify_event.self)
          let paddedName = events.dropFirst(Self.headerBytes).prefix(Int(event.len))
          // An overflow has dropped events, of which any may have been a read.
          if event.mask & UInt32(IN_Q_OVERFLOW) != 0 { wasRead = true }
          if paddedName.prefix(while: { $0 != 0 }).elementsEqual(name.utf8) { wasRead = true }
          events = events.dropFirst(Self.headerBytes + paddedName.count)
        }
      }
      return wasRead
    }
  }
}
