import Batch
import Clockwork

/// The simulated shell of `JournalMachine`. It performs the machine's effects, and writes appended bytes to the virtual
/// disk in group commits (one write and sync for everything that is pending).
///
/// A `life` is the number of one coordinator process. `fault` is a bug planted on purpose to test an invariant checker.
extension BatchWorld {
  /// The maximum time that results are held back to be coalesced with later ones.
  private static let commitInterval = Duration.milliseconds(20)

  /// Passes an input to the machine and performs the effects. In a reentrant call, the new effects are queued after the
  /// earlier ones.
  mutating func feedJournal(_ input: JournalMachine.Input) {
    guard let coordinator else { return }
    let isPerforming = !coordinator.journalEffects.isEmpty
    coordinator.journal.handle(input, at: wallClock, into: &coordinator.journalEffects)
    guard !isPerforming else { return }
    var next = 0
    while next < coordinator.journalEffects.count {
      perform(journaled: coordinator.journalEffects[next], coordinator)
      next += 1
    }
    coordinator.journalEffects = []
  }

  /// Passes an input to the machine after a delay, unless the coordinator process has stopped by then.
  mutating func feedJournal(_ input: JournalMachine.Input, after delay: Duration) {
    if let coordinator { eventQueue.plan(.journal(life: coordinator.life, input), at: now + delay) }
  }

  private mutating func perform(journaled effect: JournalMachine.Effect, _ coordinator: VirtualCoordinator) {
    switch effect {
    case .create(let log): coordinator.store.open(log)
    case .append(let chunk):
      // In a crawl, the chunk may hold new child tasks.
      learnChildren(in: chunk)
      coordinator.store.append(chunk)
    case .commit(let commit): if coordinator.store.commit(commit) { feedJournal(.committed(commit)) }
    // The disk failed, so requests that were not durable have been rejected. Their records are now erased, either by
    // truncating a log or (`.drop`) by removing all logs of a batch or pool.
    case .truncate(let log, let bytes, _, let erasure):
      trace.line(now, "refused offers are cut off a log of \(log.kind)")
      disk.truncate(log, at: coordinator.store.truncate(log, bytes: bytes))
      feedJournal(.erased(erasure), after: delay())
    case .drop(let id, let erasure):
      coordinator.store.drop(id)
      disk.remove(id)
      feedJournal(.erased(erasure), after: delay())
    // The machine has paused long work, to be continued in a later event loop iteration.
    case .yield(let id): feedJournal(.resume(id), after: delay())
    case .coalesce(let id):
      feedJournal(.flush(id), after: generator.happens(0.5) ? .zero : generator.jitter(upTo: Self.commitInterval))
    case .encode(let records):
      let encoded = records.encode([])
      if fault == .showsAtOnce { publishLines(encoded.lines, of: records.batch) }
      // In production, encoding may happen off the event loop, so the response is sometimes delayed.
      if generator.happens(0.25) {
        feedJournal(.encoded(encoded), after: delay())
      } else {
        feedJournal(.encoded(encoded))
      }
    // `.deliver` would add a batch's results to a pool (a named list of task inputs).
    case .deliver: preconditionFailure("no simulated batch has a pool for its results")
    // `.expand` adds the child tasks that results have reported, and `.conclude` builds a batch's final outcome.
    case .expand(let expansion): expand(expansion)
    case .conclude(let id, let progress): conclude(id, progress)
    case .intakeStopped(let id): stopTaking(for: id)
    case .publish(let id, let publication): publish(publication, of: id)
    case .schedule(.tasksAdded) where fault == .losesAddition: break
    case .schedule(.grouping(false)) where fault == .neverEndsGroup: break
    case .schedule(.pause) where fault == .ignoresPauses: break
    case .schedule(let input): feedDispatcher(input)
    case .acknowledge(let request, let refusal):
      if let client = coordinator.clients.removeValue(forKey: request) { respond(to: client, refusal) }
    }
  }

  // MARK: Group commits

  /// Starts a group commit if one was requested. Called after each event, so that all of the event's writes go into one
  /// group.
  mutating func commitIfRequested() {
    guard let store = coordinator?.store, store.needsCommit, !store.isFailing else { return }
    commit()
  }

  private mutating func commit() {
    guard let coordinator, !coordinator.store.isCommitting, coordinator.store.beginGroup() else { return }
    checkers.idleness.recordActivity("the journal writes", at: now)
    eventQueue.plan(.committed(life: coordinator.life), at: now + generator.duration(in: syncLatency))
  }

  /// Retries a failed write. If the unwritten records have been rejected and removed in the meantime, nothing is left
  /// to test the disk with, so the failure is cleared.
  mutating func retryDisk() {
    commit()
    guard let coordinator, !coordinator.store.isCommitting, coordinator.store.isFailing else { return }
    _ = coordinator.store.endGroup(failed: false)
    trace.line(now, "the journal has nothing to write and takes more")
    feedDispatcher(.full(false))
  }

  /// Completes the group commit in progress. It fails, possibly with torn writes, if the disk is full.
  mutating func committed() {
    guard let coordinator else { return }
    let wasFailing = coordinator.store.isFailing
    let isFull = disk.isFull
    if isFull {
      seats[currentSeat].disk.writePartially(coordinator.store.group, using: &generator)
      eventQueue.plan(.retryDisk(life: coordinator.life), at: now + VirtualStore.retryInterval)
    } else {
      for write in coordinator.store.group {
        disk.write(write)
        disk.sync(write.log)
        trace.fold(write.bytes)
      }
    }
    for commit in coordinator.store.endGroup(failed: isFull) { feedJournal(.committed(commit)) }
    // When the disk starts or stops failing, notify the dispatch machine, which sends no new tasks during a failure.
    guard isFull != wasFailing else { return }
    trace.line(now, isFull ? "the journal is in trouble" : "the journal is well")
    feedDispatcher(.full(isFull))
    if isFull { feedJournal(.storeFailed) }
  }
}
