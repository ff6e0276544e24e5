import Glibc

@testable import Coordinator
@testable import Journals

/// A file system that a test can fill. It is slightly larger than the space that the journal always leaves free.
struct SmallDisk {
  private let mountPoint = TemporaryDirectory()
  private static let filler = "filler"

  var path: String { "\(mountPoint.path)/data" }

  /// The reason why a small disk cannot be mounted here, or nil if it can.
  static let refusal: String? = {
    guard geteuid() == 0 else { return "mounting a small disk needs root" }
    do throws(Failure) {
      try SmallDisk().remove()
      return nil
    } catch {
      return "a small disk cannot be mounted here: errno \(error.errno)"
    }
  }()

  struct Failure: Error { let errno: Int32 }

  init() throws(Failure) {
    guard mount("tmpfs", mountPoint.path, "tmpfs", 0, "size=\(JournalLimits.minFreeDiskBytes + (8 << 20))") == 0 else {
      let reason = errno
      mountPoint.remove()
      throw Failure(errno: reason)
    }
  }

  func remove() {
    umount2(mountPoint.path, Int32(MNT_DETACH))
    mountPoint.remove()
  }

  /// Uses up the free space, except for `bytes`.
  func fill(leaving bytes: Int = 0) {
    let file = open("\(mountPoint.path)/\(Self.filler)", O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
    defer { close(file) }
    let zeros = [UInt8](repeating: 0, count: 64 << 10)
    while write(file, zeros, zeros.count) > 0 {}  // The last write may be partial, so no byte stays free.
    ftruncate(file, lseek(file, 0, SEEK_END) - bytes)
  }

  func empty() { unlink("\(mountPoint.path)/\(Self.filler)") }
}
