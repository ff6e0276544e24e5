internal import Glibc
internal import Synchronization

/// Runs a node on a dedicated thread, inside a program that already has other threads.
///
/// Those threads do not block SIGTERM and SIGINT, which the node waits for, so a signal handler forwards both signals
/// to the node's thread. When the node has stopped, the previous signal actions are restored, because the program may
/// keep running.
enum RoleThread {
  /// The thread that waits for signals, or 0 if there is none.
  private static let thread = Atomic<UInt>(0)

  private final class Work: @unchecked Sendable {
    // Guarded by: a transfer of ownership. Only the new thread accesses the object after the thread is created.
    let body: @Sendable () -> Int32
    let done: (Int32) -> Void

    init(body: @escaping @Sendable () -> Int32, done: @escaping (Int32) -> Void) {
      self.body = body
      self.done = done
    }
  }

  static func run(_ body: @escaping @Sendable () -> Int32) async -> Int32 {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Int32, Never>) in
      let work = Work(body: body) { continuation.resume(returning: $0) }
      let argument = Unmanaged.passRetained(work).toOpaque()
      var handle = pthread_t()
      let failure = pthread_create(
        &handle, nil,
        { argument in
          let work = Unmanaged<Work>.fromOpaque(argument!).takeRetainedValue()
          let previous = RoleThread.forwardSignals()
          let status = work.body()
          RoleThread.restoreSignalActions(to: previous)
          work.done(status)
          return nil
        }, argument)
      precondition(failure == 0, "no thread for the node: error \(failure)")
      pthread_detach(handle)
    }
  }

  static func exitProcess(_ status: Int32) -> Never { exit(status) }

  /// Prints `text` to standard output and exits with status 0.
  static func exitProcess(printing text: String) -> Never {
    let bytes = Array(text.utf8)
    _ = write(STDOUT_FILENO, bytes, bytes.count)
    exit(0)
  }

  /// Installs handlers that forward SIGTERM and SIGINT to the calling thread.
  ///
  /// - Returns: the previous actions, as `sigaction` values, because a Swift function cannot represent `SIG_IGN` or an
  ///   action's flags.
  private static func forwardSignals() -> [(number: Int32, action: sigaction)] {
    thread.store(UInt(pthread_self()), ordering: .sequentiallyConsistent)
    return [SIGTERM, SIGINT].map { number in
      var previous = sigaction()
      sigaction(number, nil, &previous)
      // `pthread_kill` is async-signal-safe. So is reading the atomic, because it was already initialized above.
      signal(number) {
        let thread = RoleThread.thread.load(ordering: .relaxed)
        if thread != 0 { pthread_kill(pthread_t(thread), $0) }
      }
      return (number, previous)
    }
  }

  private static func restoreSignalActions(to previous: [(number: Int32, action: sigaction)]) {
    for var saved in previous { sigaction(saved.number, &saved.action, nil) }
    thread.store(0, ordering: .sequentiallyConsistent)
  }
}
