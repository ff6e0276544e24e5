import CLinux
import Glibc

/// A background thread for work that must not run on an event loop, such as disk I/O or long computations. It runs the
/// work serially, in submission order.
///
/// The thread exits once this object is deallocated and all submitted work is done.
package final class BackgroundThread: Sendable {
  private let queue = BlockingWorkQueue()

  /// - Parameter name: the thread name, at most 15 bytes.
  /// - Throws: `exhausted` if the thread cannot be created.
  package init(_ name: String) throws(LoopError) {
    let errorNumber = BlockingThread(name) { [queue] in
      while var work = queue.takeAll() {
        for index in work.indices {
          // Release each closure as soon as it has run: it may capture megabytes.
          let call = exchange(&work[index], with: {})
          call()
        }
      }
    }.start()
    guard errorNumber == 0 else { throw LoopError(errno: errorNumber, "start a thread for \(name)") }
  }

  deinit { queue.close() }

  /// Runs `body` on the thread, then passes its result to `then` on `loop`. The caller must keep `loop` running until
  /// `then` has been called.
  package func run<Value: Sendable>(
    on loop: EventLoop, _ body: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
  ) {
    let completion = LoopCompletion(call: then)
    queue.append {
      let value = body()
      loop.execute { completion.call(value) }
    }
  }

  /// Runs `body` on the thread and resumes the caller on `loop`.
  package func run<Value: Sendable>(on loop: EventLoop, _ body: @escaping @Sendable () -> Value) async -> Value {
    await withUnsafeContinuation { continuation in
      run(on: loop, body) { continuation.resume(returning: $0) }
    }
  }

  /// The shared thread for `offloadIfLarge`. Nil if it cannot be created, in which case the work runs on the event
  /// loop.
  private static let parserThread = try? BackgroundThread("documents")

  /// Runs `body` and passes its result to `then`. If `bytes` is at most `LoopLimits.maxInlineParseBytes`, both run
  /// before this function returns. For a larger size, `body` runs on a shared background thread so that it does not
  /// block the event loop, and `then` runs later on `loop`.
  ///
  /// - Parameter bytes: the approximate size of the document that `body` parses or serializes.
  package static func offloadIfLarge<Value: Sendable>(
    _ bytes: Int, on loop: EventLoop, _ body: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
  ) {
    guard bytes > LoopLimits.maxInlineParseBytes, let parserThread else { return then(body()) }
    parserThread.run(on: loop, body, then: then)
  }

  /// Runs `body` on the thread, without a completion callback.
  package func run(_ body: @escaping @Sendable () -> Void) { queue.append(body) }
}

/// Wraps a non-`Sendable` completion callback so that it can cross threads. Guarded by: the thread of the event loop
/// that created the callback. The background thread never calls the callback; it only hands it back to that loop.
private struct LoopCompletion<Value>: @unchecked Sendable {
  let call: (Value) -> Void
}

/// A blocking work queue with a single consumer. Guarded by: `mutex`; the consumer waits on the condition variable
/// `notEmpty`.
private final class BlockingWorkQueue: @unchecked Sendable {
  typealias Work = @Sendable () -> Void

  private var pending: [Work] = []
  private var isClosed = false
  // `mutex` and `notEmpty` are heap-allocated because pthread objects must not move. This queue owns and frees them.
  private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
  private let notEmpty = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)

  init() {
    mutex.initialize(to: pthread_mutex_t())
    notEmpty.initialize(to: pthread_cond_t())
    let errorNumber = pthread_mutex_init(mutex, nil) | pthread_cond_init(notEmpty, nil)
    precondition(errorNumber == 0, "a mutex cannot be made: errno \(errorNumber)")
  }

  deinit {
    pthread_cond_destroy(notEmpty)
    pthread_mutex_destroy(mutex)
    notEmpty.deallocate()
    mutex.deallocate()
  }

  func append(_ work: @escaping Work) {
    pthread_mutex_lock(mutex)
    pending.append(work)
    pthread_mutex_unlock(mutex)
    // Signal after unlocking. If the mutex were still held, the woken thread would immediately block on it.
    pthread_cond_signal(notEmpty)
  }

  func close() {
    pthread_mutex_lock(mutex)
    isClosed = true
    pthread_cond_signal(notEmpty)
    pthread_mutex_unlock(mutex)
  }

  /// Blocks until there is work, then removes and returns all of it. Returns nil once the queue is closed and empty.
  func takeAll() -> [Work]? {
    pthread_mutex_lock(mutex)
    defer { pthread_mutex_unlock(mutex) }
    while pending.isEmpty {
      if isClosed { return nil }
      pthread_cond_wait(notEmpty, mutex)
    }
    defer { pending = [] }
    return pending
  }
}
