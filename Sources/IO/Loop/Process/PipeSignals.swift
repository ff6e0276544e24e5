import CLinux
import Glibc

/// The signals that the kernel sends to process groups when a pipe's last write end closes. An open file description
/// can signal only one group, so the pipe is opened once for each.
final class PipeSignals {
  private let readEnd: Int32
  private var armed: [pid_t: Int32] = [:]
  /// Descriptors are reused instead of closed, because before Linux 5.7 the close of any end sends all signals.
  private var spare: [Int32] = []

  /// Takes ownership of the descriptor.
  init(readEnd: Int32) { self.readEnd = readEnd }

  deinit {
    for group in armed.keys { remove(group) }
    for descriptor in spare + [readEnd] { close(descriptor) }
  }

  /// Does nothing if the group has a signal already, or if the process is out of file descriptors.
  func add(_ group: pid_t, signal: Int32) {
    guard armed[group] == nil else { return }
    let descriptor = spare.popLast() ?? open("/proc/self/fd/\(readEnd)", O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    armed[group] = descriptor
    _ = shim_signal_group_at_close(descriptor, group, signal)
  }

  func remove(_ group: pid_t) {
    guard let descriptor = armed.removeValue(forKey: group) else { return }
    _ = fcntl(descriptor, F_SETOWN, 0)
    spare.append(descriptor)
  }
}
