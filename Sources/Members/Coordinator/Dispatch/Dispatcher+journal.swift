import Batch
import Clockwork
import Loop

/// The journal machine's effects on running batches.
extension Dispatcher {
  var writer: JournalWriter { book.journal.writer }

  func perform(journaled effect: JournalMachine.Effect) {
    switch effect {
    case .schedule(let input): feed(input)
    case .yield(let id): loop.execute { [self] in writer.feed(.resume(id)) }
    case .coalesce(let id): if let batch = book[id] { keeper.coalesce(batch) }
    case .encode(let records): if let batch = book[records.batch] { keeper.encode(records, of: batch) }
    case .deliver(let id, let seq, let last): loop.execute { [self] in deliver(id, after: seq, through: last) }
    case .expand(let expansion): loop.execute { [self] in expand(expansion) }
    case .conclude(let id, let progress): if let batch = book[id] { keeper.conclude(batch, progress) }
    case .intakeStopped(let id): book[id]?.intake?.onStopped()
    case .publish(let id, .tasks(let tasks)): if let batch = book[id] { publish(tasks, of: batch) }
    case .publish(let id, .results(let results)): if let batch = book[id] { keeper.publish(results, of: batch) }
    case .publish(let id, .end(let outcome)): if let batch = book[id] { keeper.publish(outcome, of: batch) }
    case .create, .append, .commit, .truncate, .drop, .acknowledge, .publish:
      preconditionFailure("\(effect) is for the journal's writer")
    }
  }

  /// In a turn of its own, so that a large backlog does not hold up the loop.
  private func deliver(_ id: UUIDv7, after seq: Int, through last: Int) {
    guard let delivery = book[id]?.delivery else { return writer.feed(.delivered(id, through: last)) }
    delivery.deliver(after: seq, through: last)
  }

  /// The children wait for as long as the journal cannot be read.
  private func expand(_ expansion: Expansion) {
    guard let batch = book[expansion.batch] else { return }
    batch.journal.readOffer(of: expansion, on: loop) { [weak self] read in
      guard let self else { return }
      guard case .success(let offer) = read else {
        loop.schedule(after: CoordinatorLimits.readRetry) { [weak self] in self?.expand(expansion) }
        return
      }
      writer.feed(.expanded(batch.id, offer, at: batch.timestamp(of: loop.now)))
    }
  }

  private func publish(_ tasks: JournalMachine.PublishedTasks, of batch: BatchRecord) {
    if tasks.hasIDs { batch.manifest.hasIDs = true }
    batch.intake?.accepted(tasks.receipt, under: tasks.addition)
    batch.feeder?.made(tasks.taken, first: tasks.indexes.lowerBound)
    batch.grow(by: tasks.indexes.count)
    batch.hide(tasks.refused)
    batch.tellFollowers()
  }
}
