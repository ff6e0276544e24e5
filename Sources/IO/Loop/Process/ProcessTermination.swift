import Glibc

/// The termination status of a child process.
package enum ProcessTermination: Equatable, Sendable {
  case exited(status: Int32)
  case killed(signal: Int32)
  /// The status is lost: other code in this program reaped the child first, or the program ignores SIGCHLD.
  case unknown

  /// Whether the process was killed by a signal.
  package var wasSignaled: Bool { if case .killed = self { true } else { false } }

  /// Decodes a status from waitpid(2).
  init(waitStatus status: Int32) {
    // The low 7 bits are the terminating signal (`WTERMSIG`), or 0 after a normal exit. Bits 8 to 15 are the exit
    // status (`WEXITSTATUS`).
    let signal = status & 0x7f
    self = signal == 0 ? .exited(status: status >> 8 & 0xff) : .killed(signal: signal)
  }
}

extension ProcessTermination: CustomStringConvertible {
  /// The status as a phrase that follows the name of the process, such as `ended with status 1`.
  package var description: String {
    switch self {
    case .exited(let status): "ended with status \(status)"
    case .killed(let signal): "was killed by signal \(signal) (\(String(cString: strsignal(signal))))"
    case .unknown: "ended with an unknown status (already reaped)"
    }
  }
}
