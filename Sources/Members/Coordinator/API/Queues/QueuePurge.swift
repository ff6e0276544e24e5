import Batch
import Clockwork
import JSON
import Loop
import Net

/// `DELETE /queues/{name}/tasks`: cancels the tasks that the queue has now, unless they have started.
///
/// It cancels tasks, never a segment, because that would record a drop. Each slice's results are durable before the
/// next slice, so they take bounded memory.
/// Guarded by: the loop's thread. Its pending step keeps it alive.
final class QueuePurge {
  private struct Slice {
    let segment: BatchRecord
    let indexes: [Int]
  }

  private static let poll = Duration.milliseconds(20)

  private let exchange: HTTPExchange
  private let dispatcher: Dispatcher
  private let keeper: ResultKeeper
  private let segments: [BatchRecord]
  /// Then the journal is no evidence that a task has not run.
  private let isInDoubt: Bool
  private let commit: WaitList
  private var cancelledBefore = 0
  /// The indexes that have had no turn yet, the oldest segment last.
  private var unvisited: [(segment: BatchRecord, indexes: Range<Int>)]
  /// Tasks that were sent to a node, which has not said yet whether they have started.
  private var atNodes: [Slice] = []
  private var deadline: Instant?

  init(
    of queue: QueueRecord, _ exchange: HTTPExchange, dispatcher: Dispatcher, keeper: ResultKeeper, journal: Journal,
    log: Log
  ) throws(Problem) {
    self.exchange = exchange
    self.dispatcher = dispatcher
    self.keeper = keeper
    segments = queue.unfinished.filter { $0.resultCount < $0.total }
    isInDoubt = segments.contains { $0.pendingDoubt != nil }
    commit = WaitList(on: exchange.loop)
    unvisited = segments.reversed().map { ($0, 0..<$0.total) }
    if let trouble = journal.engine.trouble { throw .noSpace(trouble) }
    if segments.contains(where: { dispatcher.isRecovering($0.id) }) { throw .recovering }
    cancelledBefore = cancelled
    log.audit(.purgeQueue, queue.name, by: exchange)
  }

  private var cancelled: Int { segments.reduce(0) { $0 + dispatcher.progress(of: $1).counts.cancelled } }

  func start() { visitNext() }

  private func visitNext() {
    guard let (segment, indexes) = unvisited.popLast() else { return revisit(Swift.exchange(&atNodes, with: [])) }
    let slice = indexes.prefix(CoordinatorLimits.tasksPerTurn)
    if slice.count < indexes.count { unvisited.append((segment, indexes.dropFirst(slice.count))) }
    cancel(Slice(segment: segment, indexes: Array(slice)), then: visitNext)
  }

  /// A task that returns from its node for another reason has lost the cancellation, so it is repeated.
  private func revisit(_ slices: [Slice]) {
    if let slice = slices.last { return cancel(slice) { self.revisit(slices.dropLast()) } }
    let deadline = deadline ?? exchange.loop.now + CoordinatorLimits.nodeAnswer
    self.deadline = deadline
    guard !atNodes.isEmpty, exchange.loop.now < deadline else { return respond() }
    exchange.loop.schedule(after: Self.poll) { [self] in visitNext() }
  }

  /// - Parameter next: called in a later turn, once the results so far are durable.
  private func cancel(_ slice: Slice, then next: @escaping () -> Void) {
    let segment = slice.segment
    guard segment.outcome == nil else { return later(next) }
    dispatcher.feed(.cancelTasks(segment.id, TaskCancellation(slice.indexes, .ifQueued)))
    let undecided = slice.indexes.filter { index in
      dispatcher.task(index, of: segment).map { !$0.state.hasEnded && !$0.hasStarted } ?? false
    }
    if !undecided.isEmpty { atNodes.append(Slice(segment: segment, indexes: undecided)) }
    commit.wait { [self] problem in problem.map { exchange.respond($0) } ?? later(next) }
    keeper.mark(segment) { [commit] in commit.resumeAll(nil) }
    keeper.flush(segment)
  }

  private func later(_ step: @escaping () -> Void) { exchange.loop.schedule(after: .zero) { step() } }

  private func respond() {
    let pending = atNodes.reduce(0) { $0 + $1.indexes.count }
    var writer = JSONWriter()
    writer.object {
      $0.member("cancelled", cancelled - cancelledBefore)
      if pending > 0 { $0.member("pending", pending) }
      if isInDoubt { $0.member("in_doubt", true) }
    }
    exchange.respond(json: writer.bytes)
  }
}
