import Clockwork
import Glibc
import Loop

/// The directory given with `--resume DIR`, which stores a job's state between runs. The state is in a subdirectory,
/// because a job deletes every file in its state directory that it does not need.
struct ResumeDirectory: Sendable {
  /// How long to wait for the lock. A previous run whose calling program was just killed may still be storing its last
  /// results.
  private static let lockTimeout = Duration.seconds(10)

  /// The path without a trailing slash.
  let path: String

  init(_ text: String) { path = String(text.dropLast(text.reversed().prefix { $0 == "/" }.count)) }

  var statePath: String { path + "/state.ignareo" }

  /// Creates the directory and locks it against other runs until the process exits. Continues without a lock if the
  /// file system does not support locks.
  func lock(on loop: EventLoop) async throws {
    let directory: Directory
    do throws(FileError) {
      for created in try Directory.createWithParents(path + "/", permissions: 0o777) {
        try? Directory.syncParent(of: created)
      }
      directory = try Directory(path + "/")
    } catch { throw Failure(error, "--resume cannot use the directory \(Table.printable(path))") }
    let deadline = MonotonicClock.now + Self.lockTimeout
    while true {
      do { return _ = try directory.file.lockUntilReleased() } catch { if error.code != EWOULDBLOCK { return } }
      guard MonotonicClock.now < deadline else {
        throw Failure(
          "another run is using \(Table.printable(path)); try again when it has ended. One that was stopped first "
            + "waits for the responses to its writes")
      }
      try await loop.sleep(for: .milliseconds(20))
    }
  }
}
