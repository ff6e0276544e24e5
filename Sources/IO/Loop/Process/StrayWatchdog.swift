import Glibc

/// A watchdog that terminates this process's marked descendants if this process is killed or frozen, and cannot do so
/// itself. The watchdog is a child shell. It signals every process that carries a given `ProcessMark`, which children
/// inherit from their parents.
///
/// Guarded by: the loop's thread.
package final class StrayWatchdog: ChildProcessDelegate, @unchecked Sendable {
  /// The watchdog's script. Its stdin is a pipe from this process, so EOF means that this process has died. The script
  /// then sends SIGTERM to every marked process, and SIGKILL two seconds later.
  ///
  /// On `sweepSignal`, a `KillTimer` has killed children of this process. If they are still zombies a second later,
  /// this process is frozen, and the script kills their descendants. It kills process groups too, because a scan misses
  /// the children that start during it.
  ///
  /// A process is marked if its environment has the entry `$1`, or if its `RLIMIT_LOCKS` ("Max file locks") starts with
  /// the digits `$2`. `ProcessMark` stores the mark in that limit because Linux does not enforce it, and because a
  /// process keeps it even after replacing its environment.
  private static let script = """
    trap '' INT TERM HUP
    signal() {
      for directory in /proc/[0-9]*; do
        if grep -q "^Max file locks  *$2[0-9]* " "$directory/limits" ||
          tr '\\0' '\\n' < "$directory/environ" | grep -qxF -e "$1"; then
          kill -"$3" "${directory#/proc/}"
        fi
      done 2> /dev/null
    }
    sweep() {
      sleep 1
      for status in $(grep -l "^PPid:.$PPID$" /proc/[0-9]*/status); do
        grep -q '^State:.Z' "$status" && mark=$(grep -o " $1[0-9]* " "${status%/*}/limits") || continue
        for id in $(grep -l "^Max file locks *$mark" /proc/[0-9]*/limits | cut -d / -f 3); do
          kill -KILL "-$id" "$id"
        done
      done
    }
    trap 'sweep "$2"; swept=1' URG
    while swept=; read -r line || [ -n "$swept" ]; do :; done
    signal "$@" TERM
    sleep 2
    signal "$@" KILL
    """

  /// Ignored by default, so it does not disturb the commands that the script runs.
  static let sweepSignal = SIGURG

  private let shell: ChildProcess
  private var onExit: (() -> Void)?

  package init(of mark: ProcessMark, on loop: EventLoop) throws(LoopError) {
    var command = ProcessCommand(
      executable: "/bin/sh",
      arguments: ["ignareo-strays", "-c", Self.script, "ignareo-strays", mark.environmentEntry, "\(mark.number)"],
      environment: ProcessCommand.environment())
    // The watchdog must not inherit stdout or stderr. It outlives this process by a few seconds, and a reader of this
    // process's output would not see EOF until the watchdog had exited too.
    command.input = .pipe
    command.output = .null
    command.errors = .null
    shell = try ChildProcess(command, on: loop)
    shell.delegate = self
  }

  /// Nil once the watchdog has exited.
  var processGroup: pid_t? { shell.hasEnded ? nil : shell.pid }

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
