import Glibc

/// Ends what carries a mark once this process was killed and can end nothing itself: a shell that waits beside it for
/// that moment.
///
/// Guarded by: the loop's thread.
package final class StrayKeeper: ChildProcessDelegate, @unchecked Sendable {
  /// The end of its input is the end of this process. First all are told to end, then what is left is killed.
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
  private var onEnd: (() -> Void)?

  package init(of mark: ProcessMark, on loop: EventLoop) throws(LoopError) {
    var command = ProcessCommand(
      file: "/bin/sh", words: ["ignareo-strays", "-c", Self.script, "ignareo-strays", mark.entry, "\(mark.number)"],
      environment: ProcessCommand.environment())
    // Whoever reads what a killed process said is not to wait for this one.
    (command.input, command.output, command.errors) = (.pipe, .null, .null)
    shell = try ChildProcess(command, on: loop)
    shell.delegate = self
  }

  /// What it does when this process is killed; for tests.
  func beginEnd() { shell.closeInput() }

  /// It is not needed any more. Returns when it is gone.
  package func close() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      shell.loop.execute { [self] in
        guard !shell.hasEnded else { return continuation.resume() }
        onEnd = { continuation.resume() }
        shell.send(SIGKILL)
      }
    }
  }

  package func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream) {}
  package func child(_ child: ChildProcess, closed stream: ChildProcess.Stream) {}
  package func childDrained(_ child: ChildProcess) {}
  package func child(_ child: ChildProcess, ended end: ProcessEnd) {
    onEnd?()
    onEnd = nil
  }
}
