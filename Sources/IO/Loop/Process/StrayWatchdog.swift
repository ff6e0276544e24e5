import Glibc

/// A watchdog that terminates this process's descendants if this process is killed and cannot clean them up itself. It
/// is a child shell that waits for this process to die, and then finds the descendants by the `ProcessMark` that they
/// inherited.
///
/// Guarded by: the loop's thread.
package final class StrayWatchdog: ChildProcessDelegate, @unchecked Sendable {
  /// The watchdog's script. EOF on stdin means that this process has died. The script then sends SIGTERM to every
  /// marked process, and SIGKILL two seconds later.
  ///
  /// A process is marked if its environment has the entry `$1`, or if its `RLIMIT_LOCKS` ("Max file locks") starts with
  /// the digits `$2`. `ProcessMark` uses that otherwise unused limit because it survives a change of environment.
  private static let script = """
    trap '' INT TERM HUP
    while read -r line; do :; done
    for signal in TERM KILL; do
      for folder in /proc/[0-9]*; do
        if grep -q "^Max file locks  *$2[0-9]* " "$folder/limits" ||
          tr '\\0' '\\n' < "$folder/environ" | grep -qxF -e "$1"; then
          kill -"$signal" "${folder#/proc/}"
        fi
      done 2> /dev/null
      sleep 2
    done
    """

  private let shell: ChildProcess
  private var onExit: (() -> Void)?

  package init(of mark: ProcessMark, on loop: EventLoop) throws(LoopError) {
    var command = ProcessCommand(
      executable: "/bin/sh",
      arguments: ["ignareo-strays", "-c", Self.script, "ignareo-strays", mark.entry, "\(mark.number)"],
      environment: ProcessCommand.environment())
    // The watchdog must not inherit stdout or stderr, or it would delay EOF for readers of a killed process's output.
    command.input = .pipe
    command.output = .null
    command.errors = .null
    shell = try ChildProcess(command, on: loop)
    shell.delegate = self
  }

  /// Closes the watchdog's stdin, which simulates the death of this process. Used by tests.
  func simulateParentDeath() { shell.closeInput() }

  /// Kills the watchdog without triggering its cleanup, and waits until it has exited.
  package func close() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      shell.loop.execute { [self] in
        guard !shell.hasEnded else { return continuation.resume() }
        onExit = { continuation.resume() }
        shell.send(SIGKILL)
      }
    }
  }

  package func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream) {}
  package func child(_ child: ChildProcess, closed stream: ChildProcess.Stream) {}
  package func childDrained(_ child: ChildProcess) {}
  package func child(_ child: ChildProcess, ended end: ProcessTermination) {
    onExit?()
    onExit = nil
  }
}
