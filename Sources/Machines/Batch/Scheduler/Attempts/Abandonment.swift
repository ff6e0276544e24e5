import Clockwork
import Messages

/// Ends a batch's non-repeatable tasks (those that must not run twice) with the status `unknown`, instead of sending
/// them. An operator chooses this when another coordinator may already have sent the tasks, for example after the
/// journal was restored from a backup.
///
/// The batch is scanned in slices, and none of its tasks is sent during the scan. A task that is already on a node
/// keeps running, and is abandoned only if it would otherwise be queued again.
struct Abandonment: Sendable {
  private static let message =
    "the coordinator's data is older than the batch's progress, so the task may have executed, and it is not "
    + "repeatable; submit it again if that is safe"
  /// How long to wait before checking again when a task's repeatability depends on its type, and no node has that type.
  private static let typeRecheckInterval = Duration.milliseconds(250)

  /// Only tasks with an index below this bound are affected. Later tasks were added afterward, so no other coordinator
  /// has them.
  private let bound: Int
  /// The index of the next task to scan.
  private var cursor = 0
  /// Whether a timer is set to continue the scan.
  private var isArmed = false

  /// Returns nil unless the operator has decided to abandon the tasks that another coordinator may have run.
  init?(_ doubt: BatchDoubt) {
    guard doubt.decision == .abandon else { return nil }
    bound = doubt.bound
  }

  func isUnderWay(tasks: Int) -> Bool { cursor < min(bound, tasks) }

  /// Scans the next slice of tasks. If a timer is set, only the call from that timer has an effect.
  ///
  /// - Returns: whether this call completed the scan, so that the batch's tasks may be sent again.
  static func advance(_ batch: BatchID, isTimer: Bool = false, _ ledger: inout Ledger) -> Bool {
    let count = ledger.batches[batch].tasks.count
    guard var state = ledger.batches[batch].abandonment, isTimer || !state.isArmed else { return false }
    let end = min(state.bound, count, state.cursor + SchedulerLimits.cancelSlice)
    while state.cursor < end, visit(state.cursor, in: batch, &ledger) { state.cursor += 1 }
    state.isArmed = state.isUnderWay(tasks: count)
    ledger.batches[batch].abandonment = state
    if state.isArmed {
      // If the scan stopped before the end of the slice, it is waiting for a node that has the next task's type. If
      // not, the 1 ns timer only yields to the event loop.
      ledger.timers.add(ledger.now + (state.cursor < end ? typeRecheckInterval : .nanoseconds(1)), .abandoning(batch))
    }
    return !state.isArmed
  }

  /// Abandons a non-repeatable task that is about to be queued again, if the scan has already passed it.
  ///
  /// - Returns: whether the task was abandoned.
  static func abandonIfNeeded(_ index: Int, in batch: BatchID, _ ledger: inout Ledger) -> Bool {
    guard let state = ledger.batches[batch].abandonment, index < state.cursor,
      isRepeatable(index, in: batch, ledger) == false
    else { return false }
    finish(index, in: batch, &ledger)
    return true
  }

  /// Abandons the task if it is waiting and not repeatable.
  ///
  /// - Returns: false if it is not yet known whether the task is repeatable.
  private static func visit(_ index: Int, in batch: BatchID, _ ledger: inout Ledger) -> Bool {
    let task = ledger.batches[batch].tasks[index]
    guard task.state == .queued || task.state == .backoff else { return true }
    guard let isRepeatable = isRepeatable(index, in: batch, ledger) else { return false }
    guard !isRepeatable else { return true }
    // A task that is suspected of crashing nodes waits in a separate queue.
    let isSuspect = ledger.batches[batch].isSuspect(index)
    finish(index, in: batch, &ledger)
    guard task.state == .queued else { return true }
    guard !isSuspect else {
      ledger.batches[batch].losses.dequeue([UInt32(index)])
      return true
    }
    ledger.batches[batch].unlink(index)
    ledger.countQueued(-1, in: LaneRef(batch: batch, lane: task.lane))
    return true
  }

  /// Whether the task is safe to run twice. A task with `followsType` takes this property from its task type, which the
  /// nodes define. Returns nil if no node has that type.
  private static func isRepeatable(_ index: Int, in batch: BatchID, _ ledger: borrowing Ledger) -> Bool? {
    let task = ledger.batches[batch].tasks[index]
    guard task.followsType, task.state != .running else { return task.isRepeatable }
    let type = ledger.batches[batch].type(of: task.lane)
    return ledger.nodes[type].nodes.isEmpty ? nil : ledger.nodes[type].isRepeatable
  }

  private static func finish(_ index: Int, in batch: BatchID, _ ledger: inout Ledger) {
    let attempts = Int(ledger.batches[batch].tasks[index].attempts)
    let arrival = ledger.batches[batch].arrivals[index]
    ledger.batches[batch].move(index, to: .unknown)
    let result = TaskEnd(
      batch: ledger.batches[batch].id, index: index, status: .unknown, detail: .failure(.lost, message: message),
      attempts: attempts, mayHaveActed: true, arrivalMilliseconds: arrival,
      queuedMilliseconds: (ledger.now - ledger.batches[batch].instant(arrival)).inMilliseconds)
    ledger.effects.append(.taskEnded(result))
  }
}
