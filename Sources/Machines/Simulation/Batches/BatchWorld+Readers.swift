import Batch
import Clockwork
import Messages

/// Passes task results to the journal machine, and shows what it publishes (makes visible once durable) to the
/// simulated clients that read results.
///
/// `checkers` verify invariants. A `life` is the number of one coordinator process. A pool is a named list of items
/// from which a batch can create tasks. `fault` is a bug planted on purpose to test a checker.
extension BatchWorld {
  /// Reports the final results of tasks to the checkers, and passes them to the journal machine.
  mutating func store(_ ends: [TaskEnd], of id: UUIDv7) {
    guard let number = coordinator?.batches[id]?.number, let life = coordinator?.life else { return }
    for end in ends {
      checkers.attempts.ended(end, of: number, at: now)
      checkers.defects.ended(end, of: batches[number], at: now)
      checkers.throughput.ended(end, of: number, at: now)
      checkers.losses.ended(end, of: number, at: now)
      checkers.takeovers.ended(end, of: number, during: life, isStillRunning: isStillRunning(end, of: number), at: now)
      if end.status == .unknown, case .failure(.deadline, _) = end.detail { statistics.overdue += 1 }
    }
    record(.results(id, ResultGroup(fault == .storesTwice ? ends + ends.filter { $0.index % 10 == 9 } : ends)))
  }

  /// Whether the task ended as `unknown` although the node of its last attempt is reachable, and is still running an
  /// attempt that arrived before this coordinator process started.
  private func isStillRunning(_ end: TaskEnd, of batch: Int) -> Bool {
    guard end.status == .unknown, let began = coordinator?.beganAt,
      let node = workers.first(where: { $0.name == end.node }), node.isReachable
    else { return false }
    return node.runs.values.contains { $0.batch == batch && $0.index == end.index && $0.arrivedAt < began }
  }

  mutating func publish(_ publication: JournalMachine.Publication, of id: UUIDv7) {
    switch publication {
    case .batch(let manifest, let total):
      coordinator?.adopt(
        VirtualCoordinator.Batch(
          manifest: manifest, number: number(of: manifest), total: total, isClosed: !manifest.isOpen))
      trace.line(now, "batch \(number(of: manifest)) is accepted with \(total) tasks")
    case .tasks(let tasks):
      noteTaken(tasks, by: id)
      coordinator?.batches[id]?.grow(by: tasks.indexes.count)
    case .results(let results):
      show(results.lines, of: id)
      if !results.itemOutcomes.isEmpty { feedPools(.ended(id, results.itemOutcomes)) }
    case .end(let outcome):
      coordinator?.batches[id]?.growth = outcome.growth
      finished(id, outcome.progress)
    case .items(let count, _): feedPools(.itemsAdded(id, count))
    case .poolClosed: feedPools(.poolClosed(id))
    }
  }

  /// Makes result lines visible to clients.
  mutating func show(_ lines: [ResultLine], of id: UUIDv7) {
    for line in lines { coordinator?.batches[id]?.add(line) }
    if let batch = coordinator?.batches[id] { read(batch) }
  }

  /// Reads the batch's newly published results. Simulated clients read them without delay.
  mutating func read(_ batch: VirtualCoordinator.Batch) {
    let lines = checkers.readers.read(batch, at: now)
    statistics.results += lines.count
    // Mix the results into the digest that identifies the run.
    for line in lines { trace.fold(line) }
  }

  // MARK: The end of a batch

  /// Called when the scheduler has produced the batch's last result.
  mutating func end(_ id: UUIDv7, _ progress: BatchProgress) {
    guard let retried = coordinator?.batches[id]?.retriedBefore else { return }
    coordinator?.batches[id]?.ended = progress
    record(.batchEnded(id, progress.adding(retried: retried)))
  }

  /// Passes the batch's final outcome to the journal machine, which stores it and then publishes it.
  mutating func conclude(_ id: UUIDv7, _ progress: BatchProgress) {
    guard let batch = coordinator?.batches[id] else { return }
    let outcome = BatchOutcome(
      progress: progress, finishedAt: wallClock, resultCount: batch.published, nodeCounts: [:], durations: Histogram(),
      pauses: fault == .forgetsRetryAfter ? StoredPauses() : batch.pauses)
    record(.concluded(id, outcome))
  }

  /// Called when the batch's outcome is durable and visible to clients.
  private mutating func finished(_ id: UUIDv7, _ progress: BatchProgress) {
    guard let batch = coordinator?.batches[id] else { return }
    coordinator?.batches[id]?.outcome = progress
    if batch.manifest.poolJoin != nil { feedPools(.batchEnded(id)) }
    checkers.readers.ended(id)
    let counts = progress.counts
    trace.line(
      now,
      "batch \(batch.number) has ended: \(counts.ok) ok, \(counts.error) error, \(counts.cancelled) cancelled, "
        + "\(counts.unknown) unknown")
    finishIfDone()
  }
}
