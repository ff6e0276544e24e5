import CLinux
import Glibc

/// Delivers signals on an event loop through signalfd(2), which avoids the async-signal-safety restrictions of a signal
/// handler.
package final class Signals: @unchecked Sendable {
  // Guarded by: the event loop's thread.
  private let descriptor: Int32
  private var watch: Watch?

  /// Blocks `signals` in the calling thread, which prevents their default action on that thread. Threads that it starts
  /// later inherit the signal mask. To block signals in the whole process, call this before starting any thread.
  package static func block(_ signals: [Int32]) {
    var set = Self.set(of: signals)
    pthread_sigmask(SIG_BLOCK, &set, nil)
  }

  /// Calls `onSignal` on the event loop for each signal that arrives. The signals must already be blocked.
  package init(_ signals: [Int32], on loop: EventLoop, onSignal: @escaping (Int32) -> Void) throws(LoopError) {
    loop.assertCurrent()
    var set = Self.set(of: signals)
    let descriptor = signalfd(-1, &set, Int32(SFD_NONBLOCK | SFD_CLOEXEC))
    guard descriptor >= 0 else { throw LoopError(errno: errno, "signalfd") }
    self.descriptor = descriptor
    do throws(LoopError) {
      watch = try loop.watch(descriptor, .read) { _ in
        var info = signalfd_siginfo()
        while read(descriptor, &info, MemoryLayout<signalfd_siginfo>.size) == MemoryLayout<signalfd_siginfo>.size {
          onSignal(Int32(info.ssi_signo))
        }
      }
    } catch {
      Glibc.close(descriptor)
      throw error
    }
  }

  package func close() {
    guard let watch else { return }
    watch.cancel()
    self.watch = nil
    Glibc.close(descriptor)
  }

  private static func set(of signals: [Int32]) -> sigset_t {
    var set = sigset_t()
    sigemptyset(&set)
    for signal in signals { sigaddset(&set, signal) }
    return set
  }
}
