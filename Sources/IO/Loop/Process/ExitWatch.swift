import CLinux
import Glibc

/// Reports the exit of a child process, once. It does not reap the child, so the PID cannot be reused until the caller
/// has reaped it.
///
/// It waits on a pidfd, which refers only to this child. A SIGCHLD handler is process-wide and would interfere with
/// other code in the program that spawns processes. If `pidfd_open` fails (before Linux 5.3, in some sandboxes, or at
/// the descriptor limit), the watch polls with waitid(2) instead.
///
/// Guarded by: the loop's thread; each entry point asserts it.
final class ExitWatch: @unchecked Sendable {
  private let pid: pid_t
  private let loop: EventLoop
  private var watch: Watch?
  private let onExit: (_ isReapable: Bool) -> Void

  /// Starts watching `pid`.
  ///
  /// - Parameters:
  ///   - usesPidfd: pass false to poll even if pidfds are available.
  ///   - onExit: called once. Its argument is false if other code in this program has already reaped the child.
  init(
    _ pid: pid_t, on loop: EventLoop, usesPidfd: Bool = true, onExit: @escaping (_ isReapable: Bool) -> Void
  ) {
    loop.assertCurrent()
    self.pid = pid
    self.loop = loop
    self.onExit = onExit
    if !usesPidfd || !watchPidfd() { schedulePoll() }
  }

  private func watchPidfd() -> Bool {
    let descriptor = shim_pidfd_open(pid)
    guard descriptor >= 0 else { return false }
    watch = try? loop.watch(descriptor, .read) { [self] _ in
      watch?.cancel()
      watch = nil
      close(descriptor)
      checkForExit()
    }
    if watch == nil { close(descriptor) }
    return watch != nil
  }

  private func schedulePoll() {
    loop.schedule(after: LoopLimits.exitPollInterval) { [self] in checkForExit() }
  }

  private func checkForExit() {
    var information = siginfo_t()
    if waitid(P_PID, id_t(pid), &information, WEXITED | WNOHANG | WNOWAIT) != 0 {
      if errno == ECHILD { onExit(false) } else { schedulePoll() }
    } else if information.si_signo != 0 {
      onExit(true)
    } else {
      schedulePoll()
    }
  }
}
