import Batch
import Clockwork
import Loop

/// Performs the effects of the `JournalMachine` (the state machine that orders journal writes and the actions that
/// depend on them) on running batches. Mainly, it passes durable tasks to the scheduler and publishes durable results
/// to their readers.
///
/// Guarded by: the loop's thread.
final class JournalEffects: @unchecked Sendable {
  private let dispatcher: Dispatcher
  private let registry: BatchRegistry
  private let writer: JournalWriter
  private let keeper: ResultKeeper
  private let loop: EventLoop

  init(dispatcher: Dispatcher, registry: BatchRegistry, writer: JournalWriter, keeper: ResultKeeper, loop: EventLoop) {
    self.dispatcher = dispatcher
    self.registry = registry
    self.writer = writer
    self.keeper = keeper
    self.loop = loop
    writer.onEffect = { [weak self] in self?.perform($0) }
  }

  private func perform(_ effect: JournalMachine.Effect) {
    switch effect {
    case .schedule(let input): dispatcher.feed(input)
    case .yield(let id): loop.execute { [self] in writer.feed(.resume(id)) }
    case .coalesce(let id): if let batch = registry[id] { keeper.coalesce(batch) }
    case .encode(let records): if let batch = registry[records.batch] { keeper.encode(records, of: batch) }
    case .deliver(let id, let seq, let last): loop.execute { [self] in deliver(id, after: seq, through: last) }
    case .expand(let expansion): loop.execute { [self] in expand(expansion) }
    case .conclude(let id, let progress): if let batch = registry[id] { keeper.conclude(batch, progress) }
    case .intakeStopped(let id): registry[id]?.intake?.onStopped()
    case .publish(let id, .tasks(let tasks)): if let batch = registry[id] { publish(tasks, of: batch) }
    case .publish(let id, .results(let results)): if let batch = registry[id] { keeper.publish(results, of: batch) }
    case .publish(let id, .end(let outcome)): if let batch = registry[id] { keeper.publish(outcome, of: batch) }
    case .create, .append, .commit, .truncate, .drop, .acknowledge, .publish:
      preconditionFailure("\(effect) is for the journal's writer")
    }
  }

  /// Adds the results with sequence numbers in `(seq, last]` to the batch's output pool (a stored collection of items
  /// that other batches can consume), if it has one. Runs in a separate event loop iteration, so that a large backlog
  /// does not block the loop.
  private func deliver(_ id: UUIDv7, after seq: Int, through last: Int) {
    guard let delivery = registry[id]?.delivery else { return writer.feed(.delivered(id, through: last)) }
    delivery.deliver(after: seq, through: last)
  }

  /// Creates the child tasks that some results ask to add to their batch, and offers them to the journal. Retries for
  /// as long as the journal cannot be read.
  private func expand(_ expansion: Expansion) {
    guard let batch = registry[expansion.batch] else { return }
    batch.journal.readOffer(of: expansion, on: loop) { [weak self] read in
      guard let self else { return }
      guard case .success(let offer) = read else {
        loop.schedule(after: CoordinatorLimits.readRetryDelay) { [weak self] in self?.expand(expansion) }
        return
      }
      writer.feed(.expanded(batch.id, offer, at: batch.timestamp(of: loop.now)))
    }
  }

  private func publish(_ tasks: JournalMachine.PublishedTasks, of batch: BatchRecord) {
    if tasks.hasIDs { batch.manifest.hasIDs = true }
    batch.intake?.latestReceipt = tasks.receipt
    // Report to the feeder, which builds tasks from pool items, which items the new tasks took.
    batch.feeder?.tasksCommitted(tasks.taken, first: tasks.indexes.lowerBound)
    batch.grow(by: tasks.indexes.count)
    // Invalid tasks fail without being sent, and their results are published later.
    batch.addUnpublished(tasks.refused)
    batch.notifyFollowers()
  }
}
