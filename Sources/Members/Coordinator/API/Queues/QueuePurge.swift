import Batch
import Clockwork
import JSON
import Loop
import Net

/// Serves `DELETE /queues/{name}/tasks`: cancels the queue's current tasks, unless they have started.
///
/// A queue is a chain of batches (segments). The purge cancels individual tasks, because cancelling a whole segment is
/// how the journal records the deletion of the queue. It works in slices, and waits for each slice's results to be
/// durable before the next, which bounds memory use.
///
/// Guarded by: the loop's thread. The pending step keeps this object alive.
final class QueuePurge {
  private struct Slice {
    let segment: BatchRecord
    let indexes: [Int]
  }

  private static let pollInterval = Duration.milliseconds(20)

  private let exchange: HTTPExchange
  private let dispatcher: Dispatcher
  private let keeper: ResultKeeper
  private let segments: [BatchRecord]
  /// Whether another coordinator may have run some of the tasks. If so, the journal cannot prove that a task has not
  /// run.
  private let isInDoubt: Bool
  /// Waits until the results of the current slice are durable.
  private let durabilityWaiters: WaitList
  /// The number of tasks that were already cancelled when the purge began.
  private var cancelledBefore = 0
  /// The task indexes that are still to be cancelled. The oldest segment is last, so it is popped first.
  private var remainingRanges: [(segment: BatchRecord, indexes: Range<Int>)]
  /// Tasks that were sent to a node that has not yet reported whether they have started.
  private var atNodes: [Slice] = []
  /// When the purge stops waiting for nodes to report on `atNodes`. Nil until every task has been tried once.
  private var deadline: Instant?
  /// Ends the segments' permission to use the reserve of a full disk.
  private var revokeReserve = {}

  init(
    of queue: QueueRecord, _ exchange: HTTPExchange, dispatcher: Dispatcher, keeper: ResultKeeper, journal: Journal,
    log: Log
  ) throws(Problem) {
    self.exchange = exchange
    self.dispatcher = dispatcher
    self.keeper = keeper
    segments = queue.unfinished.filter { $0.resultCount < $0.total }
    isInDoubt = segments.contains { $0.pendingDoubt != nil }
    durabilityWaiters = WaitList(on: exchange.loop)
    remainingRanges = segments.reversed().map { ($0, 0..<$0.total) }
    if let failure = journal.reserveFailure { throw .noSpace(failure) }
    if segments.contains(where: { dispatcher.isRecovering($0.id) }) { throw .recovering }
    cancelledBefore = cancelledCount
    revokeReserve = journal.grantReserve(to: segments)
    log.audit(.purgeQueue, queue.name, by: exchange)
  }

  private var cancelledCount: Int { segments.reduce(0) { $0 + dispatcher.progress(of: $1).counts.cancelled } }

  func start() { cancelNextSlice() }

  private func cancelNextSlice() {
    guard let (segment, indexes) = remainingRanges.popLast() else {
      return cancelAgain(Swift.exchange(&atNodes, with: []))
    }
    let slice = indexes.prefix(CoordinatorLimits.tasksPerTurn)
    if slice.count < indexes.count { remainingRanges.append((segment, indexes.dropFirst(slice.count))) }
    cancel(Slice(segment: segment, indexes: Array(slice)), then: cancelNextSlice)
  }

  /// Repeats the cancellation of the tasks that are on nodes, until none is left or the deadline passes. The repetition
  /// is needed because a task that a node returns for another reason is queued again without its cancellation.
  private func cancelAgain(_ slices: [Slice]) {
    if let slice = slices.last { return cancel(slice) { self.cancelAgain(slices.dropLast()) } }
    let deadline = deadline ?? exchange.loop.now + CoordinatorLimits.nodeResponseTimeout
    self.deadline = deadline
    guard !atNodes.isEmpty, exchange.loop.now < deadline else { return respond() }
    exchange.loop.schedule(after: Self.pollInterval) { [self] in cancelNextSlice() }
  }

  /// - Parameter next: called in a later event loop iteration, once the results so far are durable.
  private func cancel(_ slice: Slice, then next: @escaping () -> Void) {
    let segment = slice.segment
    guard segment.outcome == nil else { return scheduleStep(next) }
    dispatcher.feed(.cancelTasks(segment.id, TaskCancellation(slice.indexes, .ifQueued)))
    let undecided = slice.indexes.filter { index in
      dispatcher.task(index, of: segment).map { !$0.state.hasEnded && !$0.hasStarted } ?? false
    }
    if !undecided.isEmpty { atNodes.append(Slice(segment: segment, indexes: undecided)) }
    durabilityWaiters.wait { [self] problem in
      guard let problem else { return scheduleStep(next) }
      revokeReserve()
      exchange.respond(problem)
    }
    keeper.whenDurable(segment) { [durabilityWaiters] in durabilityWaiters.resumeAll(nil) }
    keeper.flush(segment)
  }

  private func scheduleStep(_ step: @escaping () -> Void) { exchange.loop.schedule(after: .zero) { step() } }

  private func respond() {
    revokeReserve()
    let pending = atNodes.reduce(0) { $0 + $1.indexes.count }
    var writer = JSONWriter()
    writer.object {
      $0.member("cancelled", cancelledCount - cancelledBefore)
      if pending > 0 { $0.member("pending", pending) }
      if isInDoubt { $0.member("in_doubt", true) }
    }
    exchange.respond(json: writer.bytes)
  }
}
