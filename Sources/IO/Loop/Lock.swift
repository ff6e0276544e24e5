import CLinux
import Glibc

/// A value protected by a pthread mutex.
///
/// `Synchronization.Mutex` is avoided because it makes Thread Sanitizer report false data races. It uses a
/// priority-inheritance futex, so under contention the kernel transfers ownership, and Thread Sanitizer sees neither
/// the unlock nor the lock. Thread Sanitizer does intercept pthread mutexes.
@usableFromInline package final class Lock<Value>: @unchecked Sendable {
  /// Guarded by: `mutex`.
  @exclusivity(unchecked) @usableFromInline var value: Value
  /// Heap-allocated because a mutex must not move. Owned by this object and freed with it.
  private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)

  package init(_ value: Value) {
    self.value = value
    mutex.initialize(to: pthread_mutex_t())
    let errorNumber = pthread_mutex_init(mutex, nil)
    precondition(errorNumber == 0, "a mutex cannot be made: errno \(errorNumber)")
  }

  deinit {
    pthread_mutex_destroy(mutex)
    mutex.deallocate()
  }

  /// Calls `body` with the lock held. The lock is not recursive: locking it again from `body` deadlocks.
  @inlinable
  package func withLock<Result, Failure: Error>(
    _ body: (inout Value) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    lock()
    defer { unlock() }
    return try body(&value)
  }

  @usableFromInline func lock() { pthread_mutex_lock(mutex) }
  @usableFromInline func unlock() { pthread_mutex_unlock(mutex) }
}
