internal import Clockwork
internal import Loop

/// A task submitter that can wait until the node's `TaskPool` has free capacity.
protocol RoomWaiter: AnyObject {
  /// The size of the submitter's next task, in bytes.
  var neededBytes: Int { get }
  /// Called when the pool may have capacity again, or is draining. The waiter should then try to submit again.
  func roomIsBack()
}

/// The state of a pool's admission control: the byte budget, the reserved capacity, and the waiting submitters.
struct PoolRoom {
  /// No task is admitted while the arguments of unfinished and reserved tasks use more than this many bytes.
  var byteBudget = Limits.heldBytes
  /// The capacity that is reserved for submissions that are still being read.
  var reservedTasks = 0
  var reservedBytes = 0
  /// In order of arrival.
  var waiters = FIFO<any RoomWaiter>()
  /// Whether a notification of the waiters is already scheduled.
  var isOfferDue = false
}

/// Admission control for the pool, which holds all tasks of a node. The pool runs up to `capacity` tasks, queues as
/// many more, and limits the total size of their arguments.
extension TaskPool {
  /// Throws unless the pool can accept all of `tasks` more tasks, with a total size of `bytes`.
  ///
  /// - Parameter exempt: reserved bytes that do not count toward the budget.
  package func checkRoom(tasks: Int, bytes: Int, exempt: Int = 0) throws(PoolRefusal) {
    loop.assertCurrent()
    guard !isDraining else { throw .draining }
    let free = 2 * capacity - table.running - table.queued - room.reservedTasks
    guard tasks <= free else { throw .full(capacity: capacity, room: max(0, free), tasks: tasks) }
    let held = heldBytes + room.reservedBytes
    guard held - exempt <= room.byteBudget, held + bytes <= max(Limits.heldBytes, room.byteBudget) else {
      throw .heavy(bytes: held)
    }
  }

  var isOverBudget: Bool { heldBytes + room.reservedBytes > room.byteBudget }

  // MARK: Waiting

  var hasRoomWaiters: Bool { !room.waiters.isEmpty }

  /// Queues the waiter. It is notified once, after all earlier waiters.
  func wait(forRoom waiter: any RoomWaiter) {
    room.waiters.append(waiter)
    offerRoom()
  }

  func forget(roomWaiter: any RoomWaiter) {
    room.waiters.removeAll { $0 === roomWaiter }
    offerRoom()
  }

  /// At the end of this loop iteration, notifies waiters in FIFO order for as long as the pool has capacity or is
  /// draining.
  func offerRoom() {
    guard hasRoomWaiters, !room.isOfferDue else { return }
    room.isOfferDue = true
    loop.execute { [self] in
      room.isOfferDue = false
      while let first = room.waiters.first, isDraining || hasRoom(for: first) {
        _ = room.waiters.popFirst()
        first.roomIsBack()
      }
    }
  }

  private func hasRoom(for waiter: any RoomWaiter) -> Bool {
    do throws(PoolRefusal) { try checkRoom(tasks: 1, bytes: waiter.neededBytes) } catch { return false }
    return true
  }
}
