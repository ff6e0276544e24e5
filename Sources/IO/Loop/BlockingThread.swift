import CLinux
import Glibc

/// A detached POSIX thread for blocking calls. It exits when its body returns.
final class BlockingThread: Sendable {
  private let name: String
  private let body: @Sendable () -> Void

  /// - Parameter name: the thread name, at most 15 bytes.
  init(_ name: String, _ body: @escaping @Sendable () -> Void) {
    self.name = name
    self.body = body
  }

  /// Starts the thread. Returns 0 on success, or the error number from `pthread_create`.
  func start() -> Int32 {
    // Block the termination signals while creating the thread, so that it inherits a mask that blocks them. The process
    // blocks these signals during startup and then reads them from a signalfd (see `Signals`), but some threads start
    // before that. If such a thread received one of the signals, the default action would terminate the process without
    // a graceful shutdown.
    var mask = sigset_t()
    pthread_sigmask(SIG_BLOCK, nil, &mask)
    Signals.block([SIGTERM, SIGINT, SIGHUP])
    defer { pthread_sigmask(SIG_SETMASK, &mask, nil) }
    var handle = pthread_t()
    let argument = Unmanaged.passRetained(self).toOpaque()  // Guarded by: only the new thread receives it.
    let errorNumber = pthread_create(
      &handle, nil,
      { argument in
        let thread = Unmanaged<BlockingThread>.fromOpaque(argument!).takeRetainedValue()
        _ = thread.name.withCString { shim_name_thread($0) }
        thread.body()
        return nil
      }, argument)
    guard errorNumber == 0 else {
      Unmanaged<BlockingThread>.fromOpaque(argument).release()
      return errorNumber
    }
    pthread_detach(handle)
    return 0
  }
}
