import CLinux
import Glibc

/// A thread for what no loop may do: calls that wait for a disk, or compute for long, one after the other in the order
/// in which they were handed over.
///
/// Ends when its last owner lets go of it and everything handed over is done.
package final class SideThread: Sendable {
  private let queue = SideQueue()

  /// - Parameter name: 15 bytes at most.
  /// - Throws: `exhausted` where no thread is to be had.
  package init(_ name: String) throws(LoopError) {
    let failure = BlockingThread(name) { [queue] in
      while var work = queue.take() {
        for place in work.indices {
          // Let go of each as it is done: it may hold megabytes.
          let call = exchange(&work[place], with: {})
          call()
        }
      }
    }.start()
    guard failure == 0 else { throw LoopError(errno: failure, "start a thread for \(name)") }
  }

  deinit { queue.close() }

  /// Calls `body` on the thread, then `then` on the loop, which must live until then.
  package func run<Value: Sendable>(
    on loop: EventLoop, _ body: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
  ) {
    let completion = LoopCompletion(call: then)
    queue.append {
      let value = body()
      loop.execute { completion.call(value) }
    }
  }

  /// Calls `body` on the thread; the caller goes on on the loop.
  package func run<Value: Sendable>(on loop: EventLoop, _ body: @escaping @Sendable () -> Value) async -> Value {
    await withUnsafeContinuation { continuation in
      run(on: loop, body) { continuation.resume(returning: $0) }
    }
  }

  /// Nil where the process gets no further thread: then the loops must do it.
  private static let documents = try? SideThread("documents")

  /// Calls `body`, which reads or writes so many bytes: few of them at once, many beside the loop, which others need
  /// meanwhile.
  package static func compute<Value: Sendable>(
    _ bytes: Int, on loop: EventLoop, _ body: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
  ) {
    guard bytes > LoopLimits.parsedAtOnce, let documents else { return then(body()) }
    documents.run(on: loop, body, then: then)
  }

  /// Calls `body` on the thread and tells nobody.
  package func run(_ body: @escaping @Sendable () -> Void) { queue.append(body) }
}

/// Guarded by: handed through the disk's thread back to the loop that made it, and called there alone.
private struct LoopCompletion<Value>: @unchecked Sendable {
  let call: (Value) -> Void
}

/// Guarded by: `mutex`; who takes waits at `filled`.
private final class SideQueue: @unchecked Sendable {
  typealias Work = @Sendable () -> Void

  private var waiting: [Work] = []
  private var isClosed = false
  // Owned by this object and freed with it; neither may move.
  private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
  private let filled = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)

  init() {
    mutex.initialize(to: pthread_mutex_t())
    filled.initialize(to: pthread_cond_t())
    let failure = pthread_mutex_init(mutex, nil) | pthread_cond_init(filled, nil)
    precondition(failure == 0, "a mutex cannot be made: errno \(failure)")
  }

  deinit {
    pthread_cond_destroy(filled)
    pthread_mutex_destroy(mutex)
    filled.deallocate()
    mutex.deallocate()
  }

  func append(_ work: @escaping Work) {
    pthread_mutex_lock(mutex)
    waiting.append(work)
    pthread_mutex_unlock(mutex)
    // After the unlock, or the woken thread would block on the mutex at once.
    pthread_cond_signal(filled)
  }

  func close() {
    pthread_mutex_lock(mutex)
    isClosed = true
    pthread_cond_signal(filled)
    pthread_mutex_unlock(mutex)
  }

  /// Waits for work; nil when there is none and never will be.
  func take() -> [Work]? {
    pthread_mutex_lock(mutex)
    defer { pthread_mutex_unlock(mutex) }
    while waiting.isEmpty {
      if isClosed { return nil }
      pthread_cond_wait(filled, mutex)
    }
    defer { waiting = [] }
    return waiting
  }
}
