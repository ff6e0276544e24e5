/// Capacity in the node's `TaskPool` that is reserved for tasks while their request is being read, so that concurrent
/// requests do not count on the same free capacity. Release the reservation just before the tasks are registered, or
/// once it is clear that they never will be.
///
/// Guarded by: the pool's event loop.
final class Reservation: @unchecked Sendable {
  private let pool: TaskPool
  private var tasks = 0
  private var bytes = 0

  init(_ pool: TaskPool) { self.pool = pool }

  /// Grows the reservation to the given totals. If the pool lacks the capacity, this throws and the reservation is
  /// unchanged. The bytes that it already holds do not count toward the pool's byte budget, because a request that is
  /// larger than the budget would otherwise be retried forever.
  func grow(tasks: Int, bytes: Int) throws(PoolRefusal) {
    try pool.checkCapacity(tasks: tasks - self.tasks, bytes: bytes - self.bytes, exemptBytes: self.bytes)
    resize(tasks, bytes)
  }

  /// Shrinks the reservation to the given totals, because some of its tasks are about to be registered.
  func shrink(tasks: Int, bytes: Int) { resize(tasks, bytes) }

  func release() {
    guard tasks > 0 else { return }
    resize(0, 0)
    pool.notifyCapacityWaiters()
  }

  private func resize(_ tasks: Int, _ bytes: Int) {
    pool.admission.reservedTasks += tasks - self.tasks
    pool.admission.reservedBytes += bytes - self.bytes
    self.tasks = tasks
    self.bytes = bytes
  }
}
