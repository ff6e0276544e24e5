import CLinux
import Glibc

/// A pipe to or from a child process that is about to be spawned. The parent's end is non-blocking; the child inherits
/// the other end.
struct ChildPipe {
  enum Direction { case toChild, fromChild }

  /// The lowest descriptor number allowed for `childEnd`. During the spawn, dup2(2) copies the child's pipe ends to
  /// descriptors 0 to 3 (the standard streams and `ChildStreams.lifeline`). A pipe end that already had one of those
  /// numbers could be overwritten before it is copied.
  static let minChildDescriptor: Int32 = 4

  let parentEnd: Int32
  let childEnd: Int32

  init(_ direction: Direction) throws(LoopError) {
    var ends: [Int32] = [-1, -1]
    guard shim_pipe(&ends) == 0 else { throw LoopError(errno: errno, "open a pipe") }
    let (parentEnd, originalChildEnd) = direction == .toChild ? (ends[1], ends[0]) : (ends[0], ends[1])
    guard let childEnd = Self.moveAboveReserved(originalChildEnd) else {
      let savedErrno = errno
      close(parentEnd)
      throw LoopError(errno: savedErrno, "open a pipe")
    }
    self.parentEnd = parentEnd
    self.childEnd = childEnd
    _ = fcntl(parentEnd, F_SETFL, O_NONBLOCK)
  }

  /// Returns `descriptor` itself if it is at least `minChildDescriptor`. A lower descriptor is duplicated to such a
  /// number and then closed, and the duplicate is returned.
  ///
  /// Returns nil with `errno` set if the duplication fails. Also returns nil if `descriptor` is negative, so the result
  /// of open(2) can be passed unchecked.
  static func moveAboveReserved(_ descriptor: Int32) -> Int32? {
    guard (0..<minChildDescriptor).contains(descriptor) else { return descriptor < 0 ? nil : descriptor }
    let duplicate = fcntl(descriptor, F_DUPFD_CLOEXEC, minChildDescriptor)
    let savedErrno = errno
    close(descriptor)
    errno = savedErrno
    return duplicate < 0 ? nil : duplicate
  }
}
