import Clockwork
import Glibc
import Loop

/// `--resume DIR`. The state has its own subdirectory, because a job deletes the files there that it does not need.
struct ResumeDirectory: Sendable {
  /// The run of a program that was just killed may still be storing its last results.
  private static let patience = Duration.seconds(10)

  /// Without a final slash.
  let path: String

  init(_ text: String) { path = String(text.dropLast(text.reversed().prefix { $0 == "/" }.count)) }

  var state: String { path + "/state.ignareo" }

  /// Creates it, and keeps other runs out of it until the process ends, if its file system has locks.
  func lock(on loop: EventLoop) async throws {
    let directory = path + "/"
    for end in directory.indices.dropFirst() where directory[end] == "/" {
      guard mkdir(String(directory[..<end]), 0o777) == 0 || errno == EEXIST else { throw failure }
    }
    let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { throw failure }
    let deadline = MonotonicClock.now + Self.patience
    while flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK {
      guard MonotonicClock.now < deadline else {
        throw Failure(
          "another run is using \(Table.printable(path)); try again when it has ended. One that was stopped first "
            + "waits for the responses to its writes")
      }
      try await loop.sleep(for: .milliseconds(20))
    }
  }

  private var failure: Failure { Failure(errno, "--resume cannot use the directory \(Table.printable(path))") }
}
