import CLinux
import Glibc

/// A pipe to or from a child process that is about to be spawned. The parent's end is non-blocking; the child inherits
/// the other end.
struct ChildPipe {
  enum Direction { case toChild, fromChild }

  /// The lowest descriptor number allowed for the child's end. Descriptors 0 to 3 are dup2(2) targets during the spawn,
  /// so a source descriptor in that range could be overwritten before it is duplicated.
  static let lowest: Int32 = 4

  let ours: Int32
  let theirs: Int32

  init(_ direction: Direction) throws(LoopError) {
    var ends: [Int32] = [-1, -1]
    guard shim_pipe(&ends) == 0 else { throw LoopError(errno: errno, "open a pipe") }
    let (ours, low) = direction == .toChild ? (ends[1], ends[0]) : (ends[0], ends[1])
    guard let theirs = Self.raised(low) else {
      let reason = errno
      close(ours)
      throw LoopError(errno: reason, "open a pipe")
    }
    (self.ours, self.theirs) = (ours, theirs)
    _ = fcntl(ours, F_SETFL, O_NONBLOCK)
  }

  /// Moves `descriptor` to a number of at least `lowest`, if it is not there already. On failure, closes it and returns
  /// nil with `errno` set. A negative `descriptor` also yields nil.
  static func raised(_ descriptor: Int32) -> Int32? {
    guard (0..<lowest).contains(descriptor) else { return descriptor < 0 ? nil : descriptor }
    let high = fcntl(descriptor, F_DUPFD_CLOEXEC, lowest)
    let reason = errno
    close(descriptor)
    errno = reason
    return high < 0 ? nil : high
  }
}
