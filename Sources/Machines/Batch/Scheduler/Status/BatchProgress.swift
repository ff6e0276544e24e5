package import Clockwork
import Messages

/// A batch's progress as shown to its submitter. Tasks that were sent to a node but are held there (not started yet)
/// count as queued.
package struct BatchProgress: Sendable, Equatable {
  package var counts = TaskCounts()
  /// The number of attempts after each task's first, including those caused by the loss of a node.
  package var retried = 0
  /// Tasks that were started a second time while the first attempt still ran.
  package var hedged = 0
  package var isCancelled = false
  package var isPaused = false
  /// The main reason why tasks wait, or nil if no task waits.
  package var waitingFor: WaitingReason?
  /// The number of waiting tasks for each reason.
  package var waiting = WaitingCounts()
  /// The task types that waiting tasks need but no node supports.
  package var missingTaskTypes: [String] = []
  /// Advice for the user if tasks need a store that no node has.
  package var missingStore: String?

  package init() {}

  package func adding(retried: Int) -> BatchProgress {
    var sum = self
    sum.retried += retried
    return sum
  }

  /// Takes a snapshot of the batch from the ledger (the scheduler's state). Reads only counters, so the cost does not
  /// depend on the number of tasks or hosts.
  ///
  /// - Parameter explainsWaiting: pass false if only the counts and `missingTaskTypes` are needed.
  init(_ id: BatchID, in ledger: borrowing Ledger, explainsWaiting: Bool = true) {
    self.init(ledger.batches[id], ledger.nodes, explainsWaiting: explainsWaiting)
  }

  private init(_ batch: borrowing BatchState, _ nodes: borrowing NodeTable, explainsWaiting: Bool) {
    counts = batch.counts
    retried = batch.retried
    hedged = batch.stragglers.totalCopies
    isCancelled = batch.isCancelled
    isPaused = batch.isPaused
    counts.showAsQueued(batch.held.total)
    guard counts.waiting > 0, !isCancelled else { return }
    // The task types that have waiting tasks but no available node.
    let unserved = batch.types.filter { $0.waiting > 0 }.compactMap { use in
      WaitingReason(ofType: use.type, nodes).map { (use: use, reason: $0) }
    }
    // A type appears once for each set of tags that its tasks need.
    missingTaskTypes = Set(unserved.filter { $0.reason == .taskType }.map { nodes[$0.use.type].constraint.type })
      .sorted()
    guard explainsWaiting else { return }
    missingStore =
      unserved.filter { $0.reason == .tags }.flatMap { nodes[$0.use.type].constraint.tags }
      .filter { tag in !nodes.ids.contains { nodes[$0].report.tags[tag.name] != nil } }
      .compactMap(\.remedy).first

    // Each task gets only the first reason that applies, so the order matters. Held tasks wait on a node. Parked tasks
    // wait on the coordinator until their rate limit or another hold lets them go.
    waiting = WaitingCounts(of: counts.waiting)
    for reason in HoldReason.allCases { waiting.add(batch.held[reason], reason.rawValue) }
    if isPaused { waiting.addRemaining("paused") }
    for (use, reason) in unserved { waiting.add(use.waiting, reason.name) }
    let delayed = min(batch.schedule[.delay].count, batch.counts.backoff)
    waiting.add(delayed, "delay")
    waiting.add(batch.counts.backoff - delayed, "backoff")
    for reason in HoldReason.allCases { waiting.add(batch.queued.parked[reason], reason.rawValue) }
    waiting.addRemaining("capacity")
    waitingFor = mainReason(of: batch, unserved: unserved.map(\.reason))
  }

  /// Picks a pause or a missing kind of node if there is one, and otherwise the reason that blocks the most tasks.
  ///
  /// - Parameter unserved: the reason for each task type that has waiting tasks but no available node.
  private func mainReason(of batch: BatchState, unserved: [WaitingReason]) -> WaitingReason? {
    if isPaused, batch.counts.waiting > 0 { return .paused }
    if let missing = unserved.first(where: { $0 == .taskType }) ?? unserved.first(where: { $0 == .tags }) {
      return missing
    }
    if batch.counts.queued > 0, unserved.count == batch.types.count(where: { $0.waiting > 0 }) { return .nodeSuspect }
    var tasks = batch.held
    for reason in HoldReason.allCases { tasks[reason] += batch.queued.parked[reason] }
    // `losses.waiting` holds the queued tasks that are suspected of crashing nodes.
    tasks[.capacity] += batch.queued.ready + batch.losses.waiting.count
    if let mostCommon = HoldReason.allCases.max(by: { tasks[$0] < tasks[$1] }), tasks[mostCommon] > 0 {
      return WaitingReason(
        mostCommon, pauseEnd: batch.schedule.firstPauseEnd ?? batch.schedule[.retry].firstDue.map(batch.instant))
    }
    if batch.counts.queued > 0 { return .nodeSuspect }
    return batch.schedule[.retry].firstDue.map { .backoff(until: batch.instant($0)) }
      ?? batch.schedule[.delay].firstDue.map { .delay(until: batch.instant($0)) }
  }
}

/// The progress of a task that has no result yet.
package struct TaskProgress: Sendable, Equatable {
  package let state: TaskState
  /// The number of finished attempts that count against the task's limit.
  package let attempts: Int
  /// The node that has the task, and when the task was sent there.
  package let node: String?
  package let sentAt: Instant?
  /// The node and send time of the second copy, if the task is slow and has been duplicated (hedged).
  package let secondNode: String?
  package let secondSentAt: Instant?
  package let waitingFor: WaitingReason?
  /// Whether a request to cancel the task is waiting for the node's response.
  package let isBeingCancelled: Bool
  /// Whether the task has started, in the current attempt or an earlier one.
  package let hasStarted: Bool

  init(_ index: Int, in batch: BatchID, _ ledger: Ledger) {
    let task = ledger.batches[batch].tasks[index]
    let first = task.state == .running ? ledger.shards[ledger.shard(of: task)] : nil
    let second = ledger.batches[batch].stragglers.copies[index].map { ledger.shards[$0] }
    state = task.isHeld ? .queued : task.state
    attempts = Int(task.attempts)
    node = first.map { ledger.nodes[$0.node].name }
    sentAt = first?.sentAt
    secondNode = second.map { ledger.nodes[$0.node].name }
    secondSentAt = second?.sentAt
    waitingFor = WaitingReason(of: task, in: batch, ledger)
    isBeingCancelled = ledger.batches[batch].cancellation(of: index) != nil
    hasStarted = task.hasStarted
  }
}
