import Clockwork
import Messages

/// Ends the non-repeatable tasks that another coordinator may have sent as `unknown`, instead of sending them.
///
/// It visits the batch in slices, and the batch sends nothing meanwhile. A task that a node holds keeps running, and
/// ends here only if it comes back to be sent again.
struct Abandonment: Sendable {
  private static let message =
    "the coordinator's data is older than the batch's progress, so the task may have executed, and it is not "
    + "repeatable; submit it again if that is safe"
  /// How soon to look again whether a node has the type of a task that is as repeatable as its type.
  private static let typeWait = Duration.milliseconds(250)

  private let bound: Int
  private var cursor = 0
  private var isArmed = false

  /// Nil unless the operator has decided on it.
  init?(_ doubt: BatchDoubt) {
    guard doubt.decision == .abandon else { return nil }
    bound = doubt.bound
  }

  func isUnderWay(tasks: Int) -> Bool { cursor < min(bound, tasks) }

  /// Visits the next slice, unless a timer will.
  ///
  /// - Returns: whether this has completed the visit, so that the batch may send again.
  static func advance(_ batch: BatchID, isTimer: Bool = false, _ ledger: inout Ledger) -> Bool {
    let count = ledger.batches[batch].tasks.count
    guard var state = ledger.batches[batch].abandonment, isTimer || !state.isArmed else { return false }
    let end = min(state.bound, count, state.cursor + SchedulerLimits.cancelSlice)
    while state.cursor < end, visit(state.cursor, in: batch, &ledger) { state.cursor += 1 }
    state.isArmed = state.isUnderWay(tasks: count)
    ledger.batches[batch].abandonment = state
    if state.isArmed {
      ledger.timers.add(ledger.now + (state.cursor < end ? typeWait : .nanoseconds(1)), .abandoning(batch))
    }
    return !state.isArmed
  }

  /// For a task that is about to be queued again.
  ///
  /// - Returns: whether it has ended instead.
  static func intercepts(_ index: Int, in batch: BatchID, _ ledger: inout Ledger) -> Bool {
    guard let state = ledger.batches[batch].abandonment, index < state.cursor,
      isRepeatable(index, in: batch, ledger) == false
    else { return false }
    finish(index, in: batch, &ledger)
    return true
  }

  /// - Returns: false while it is not known whether the task is repeatable.
  private static func visit(_ index: Int, in batch: BatchID, _ ledger: inout Ledger) -> Bool {
    let task = ledger.batches[batch].tasks[index]
    guard task.state == .queued || task.state == .backoff else { return true }
    guard let isRepeatable = isRepeatable(index, in: batch, ledger) else { return false }
    guard !isRepeatable else { return true }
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

  /// Nil if that depends on a type that no node has.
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
    let end = TaskEnd(
      batch: ledger.batches[batch].id, index: index, status: .unknown, detail: .failure(.lost, message: message),
      attempts: attempts, mayHaveActed: true, arrivalMilliseconds: arrival,
      queuedMilliseconds: (ledger.now - ledger.batches[batch].moment(arrival)).inMilliseconds)
    ledger.effects.append(.taskEnded(end))
  }
}
