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
  mutating func storeResults(_ results: [TaskEnd], of id: UUIDv7) {
    guard let number = coordinator?.batches[id]?.number, let life = coordinator?.life else { return }
    for result in results {
      checkers.attempts.ended(result, of: number, at: now)
      checkers.defects.ended(result, of: batches[number], at: now)
      checkers.throughput.ended(result, of: number, at: now)
      checkers.losses.ended(result, of: number, at: now)
      checkers.takeovers.ended(
        result, of: number, during: life, isStillRunning: isStillRunning(result, of: number), at: now)
      if result.status == .unknown, case .failure(.deadline, _) = result.detail { statistics.overdue += 1 }
    }
    feedJournal(
      .results(id, ResultGroup(fault == .storesTwice ? results + results.filter { $0.index % 10 == 9 } : results)))
  }

  /// Whether the task ended as `unknown` although the node of its last attempt is reachable, and is still running an
  /// attempt that arrived before this coordinator process started.
  private func isStillRunning(_ result: TaskEnd, of batch: Int) -> Bool {
    guard result.status == .unknown, let began = coordinator?.beganAt,
      let node = nodes.first(where: { $0.name == result.node }), node.isReachable
    else { return false }
    return node.runs.values.contains { $0.batch == batch && $0.index == result.index && $0.arrivedAt < began }
  }

  mutating func publish(_ publication: JournalMachine.Publication, of id: UUIDv7) {
    switch publication {
    case .batch(let manifest, let total):
      coordinator?.adopt(
        VirtualCoordinator.Batch(
          manifest: manifest, number: number(of: manifest), total: total, isClosed: !manifest.isOpen))
      trace.line(now, "batch \(number(of: manifest)) is accepted with \(total) tasks")
    case .tasks(let tasks):
      recordTakenItems(tasks, by: id)
      coordinator?.batches[id]?.grow(by: tasks.indexes.count)
    case .results(let results):
      publishLines(results.lines, of: id)
      if !results.itemOutcomes.isEmpty { feedPools(.ended(id, results.itemOutcomes)) }
    case .end(let outcome):
      coordinator?.batches[id]?.growth = outcome.growth
      outcomePublished(id, outcome.progress)
    case .items(let count): feedPools(.itemsAdded(id, count))
    case .poolClosed: feedPools(.poolClosed(id))
    }
  }

  /// Makes result lines visible to clients.
  mutating func publishLines(_ lines: [ResultLine], of id: UUIDv7) {
    for line in lines { coordinator?.batches[id]?.add(line) }
    if let batch = coordinator?.batches[id] { readResults(batch) }
  }

  /// Reads the batch's newly published results. Simulated clients read them without delay.
  mutating func readResults(_ batch: VirtualCoordinator.Batch) {
    let lines = checkers.readers.read(batch, at: now)
    statistics.results += lines.count
    // Mix the results into the digest that identifies the run.
    for line in lines { trace.fold(line) }
  }

  // MARK: The end of a batch

  /// Called when the scheduler has produced the batch's last result.
  mutating func schedulerFinished(_ id: UUIDv7, _ progress: BatchProgress) {
    guard let retried = coordinator?.batches[id]?.retriedBefore else { return }
    coordinator?.batches[id]?.finalProgress = progress
    feedJournal(.batchEnded(id, progress.adding(retried: retried)))
  }

  /// Passes the batch's final outcome to the journal machine, which stores it and then publishes it.
  mutating func conclude(_ id: UUIDv7, _ progress: BatchProgress) {
    guard let batch = coordinator?.batches[id] else { return }
    let outcome = BatchOutcome(
      progress: progress, finishedAt: wallClock, resultCount: batch.lastPublishedSeq, nodeCounts: [:],
      durations: Histogram(),
      pauses: fault == .forgetsRetryAfter ? StoredPauses() : batch.pauses)
    feedJournal(.concluded(id, outcome))
  }

  /// Called when the batch's outcome is durable and visible to clients.
  private mutating func outcomePublished(_ id: UUIDv7, _ progress: BatchProgress) {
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
