import Glibc
import JSON
import Loop

/// The command of `ignareo queue NAME results --exec`, which processes one page of results in each run.
///
/// Guarded by: the loop's thread.
final class PageCommand: ChildProcessDelegate, @unchecked Sendable {
  private let line: String
  private let loop: EventLoop
  private var waiter: UnsafeContinuation<ProcessTermination, Never>?

  init(_ line: String, on loop: EventLoop) {
    self.line = line
    self.loop = loop
  }

  var isRunning: Bool { waiter != nil }

  /// Runs the command to its end, even if the task is cancelled meanwhile.
  ///
  /// - Throws: unless the command exits with 0.
  func process(_ results: [JSONValue]) async throws(Failure) {
    do { try start(reading: Self.file(of: results)) } catch { throw failure("did not start: \(error)") }
    let termination = await withUnsafeContinuation { waiter = $0 }
    guard termination == .exited(status: 0) else { throw failure(termination.description) }
  }

  /// Unlike a pipe, a file gives the command the whole page even if this process dies, and needs no reader.
  private static func file(of results: [JSONValue]) throws(FileError) -> File {
    var lines: [UInt8] = []
    for result in results {
      lines += result.bytes
      lines.append(UInt8(ascii: "\n"))
    }
    let file = try File(inMemoryNamed: "results")
    try file.write(lines[...], at: 0)
    return file
  }

  private func start(reading page: File) throws(LoopError) {
    var command = ProcessCommand.shell(line, environment: ProcessCommand.environment())
    command.input = .file(page)
    // Otherwise a password prompt would stop the command forever, as a background job of the user's terminal.
    command.startsSession = true
    // The next start repeats the page, and should not overlap with this run.
    command.parentDeathSignal = SIGTERM
    // A shell does not wait for `load` in `tee >(load)`, which would lose the page if it were killed.
    command.sparesGroup = true
    try ChildProcess(command, on: loop).delegate = self
  }

  /// The message omits the command, which may contain a password.
  private func failure(_ cause: String) -> Failure {
    Failure("the command of --exec \(cause). The cursor has not moved, so the next start repeats that page.")
  }

  func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream) {}
  func child(_ child: ChildProcess, closed stream: ChildProcess.Stream) {}
  func childDrained(_ child: ChildProcess) {}
  func child(_ child: ChildProcess, ended end: ProcessTermination) { waiter.take()?.resume(returning: end) }
}
