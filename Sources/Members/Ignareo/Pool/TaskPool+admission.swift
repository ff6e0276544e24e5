internal import Clockwork
internal import Loop

/// A task submitter that can wait until the node's `TaskPool` has free capacity.
protocol CapacityWaiter: AnyObject {
  /// The size of the submitter's next task, in bytes.
  var neededBytes: Int { get }
  /// Called when the pool may have capacity again, or is draining. The waiter should then try to submit again.
  func capacityMayBeAvailable()
}

/// The state of a pool's admission control: the byte budget, the reserved capacity, and the waiting submitters.
struct AdmissionState {
  /// No task is admitted while the arguments of unfinished and reserved tasks use more than this many bytes.
  var byteBudget = Limits.maxArgumentBytes
  /// The capacity that is reserved for submissions that are still being read.
  var reservedTasks = 0
  var reservedBytes = 0
  /// In order of arrival.
  var waiters = FIFO<any CapacityWaiter>()
  /// Whether a notification of the waiters is already scheduled.
  var isNotificationScheduled = false
}

/// Admission control for the pool, which holds all tasks of a node. The pool runs up to `capacity` tasks, queues as
/// many more, and limits the total size of their arguments.
extension TaskPool {
  /// Throws unless the pool can accept all of `tasks` more tasks, with a total size of `bytes`.
  ///
  /// - Parameter exemptBytes: reserved bytes that do not count toward the budget.
  package func checkCapacity(tasks: Int, bytes: Int, exemptBytes: Int = 0) throws(PoolRefusal) {
    loop.assertCurrent()
    guard !isDraining else { throw .draining }
    let free = 2 * capacity - registry.running - registry.queued - admission.reservedTasks
    guard tasks <= free else { throw .full(capacity: capacity, available: max(0, free), tasks: tasks) }
    // `held` is the size of all unfinished and reserved tasks. It must be within the budget before the new bytes are
    // added, so one submission may overshoot the budget. The total after adding them must be within a hard limit.
    let held = heldBytes + admission.reservedBytes
    guard held - exemptBytes <= admission.byteBudget, held + bytes <= max(Limits.maxArgumentBytes, admission.byteBudget)
    else {
      throw .overMemoryBudget(bytes: held)
    }
  }

  var isOverBudget: Bool { heldBytes + admission.reservedBytes > admission.byteBudget }

  // MARK: Waiting

  var hasCapacityWaiters: Bool { !admission.waiters.isEmpty }

  /// Queues the waiter. It is notified once, after all earlier waiters.
  func wait(forCapacity waiter: any CapacityWaiter) {
    admission.waiters.append(waiter)
    notifyCapacityWaiters()
  }

  func forget(capacityWaiter: any CapacityWaiter) {
    admission.waiters.removeAll { $0 === capacityWaiter }
    notifyCapacityWaiters()
  }

  /// At the end of this loop iteration, notifies waiters in FIFO order for as long as the pool has capacity or is
  /// draining.
  func notifyCapacityWaiters() {
    guard hasCapacityWaiters, !admission.isNotificationScheduled else { return }
    admission.isNotificationScheduled = true
    loop.execute { [self] in
      admission.isNotificationScheduled = false
      while let first = admission.waiters.first, isDraining || hasCapacity(for: first) {
        _ = admission.waiters.popFirst()
        first.capacityMayBeAvailable()
      }
    }
  }

  private func hasCapacity(for waiter: any CapacityWaiter) -> Bool {
    do throws(PoolRefusal) { try checkCapacity(tasks: 1, bytes: waiter.neededBytes) } catch { return false }
    return true
  }
}
